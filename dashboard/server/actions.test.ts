import { parseAction } from './actions.js';

test('a set with a condition is refused, and not carried out without it', () => {
  const action = { key: 'a', value: 'b', expected: 'c' };
  expect(parseAction(JSON.stringify({ type: 'cas', ...action }))).toMatchObject(action);
  expect(() => parseAction(JSON.stringify({ type: 'set', ...action }))).toThrow('expected');
});
