import { problemsOf, type Report } from './verdict.js';

describe('the report of a client', () => {
  const good: Report = {
    operations: 9,
    longestGapMs: 100,
    errors: [],
    increments: 3,
    puts: 3,
    events: [1, 2, 3],
  };

  test('has no problem', () => {
    expect(problemsOf(good, 3)).toEqual([]);
  });

  test.each<[string, Partial<Report>]>([
    ['2 errors: put: no leader; get: no leader', { errors: ['put: no leader', 'get: no leader'] }],
    ['the watch missed these of 3 puts: 2', { events: [1, 3] }],
    ['the watch saw these puts twice: 2', { events: [1, 2, 2, 3] }],
    ['the watch saw puts in another order', { events: [2, 1, 3] }],
    ['the counter is 3 after 2 acknowledged transactions', { increments: 2 }],
  ])('%s', (problem, change) => {
    expect(problemsOf({ ...good, ...change }, 3)).toEqual([problem]);
  });
});
