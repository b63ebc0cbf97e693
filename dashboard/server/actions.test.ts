import { parseAct } from './actions.js';

test('a set with a condition is refused, and not carried out without it', () => {
  const act = { key: 'a', value: 'b', expected: 'c' };
  expect(parseAct(JSON.stringify({ type: 'cas', ...act }))).toMatchObject(act);
  expect(() => parseAct(JSON.stringify({ type: 'set', ...act }))).toThrow('expected');
});
