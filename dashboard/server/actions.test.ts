import { parseAction } from './actions.js';

test('a set with a condition is refused, and not carried out without it', () => {
  const action = { type: 'set', key: 'a', value: 'b' };
  expect(parseAction(JSON.stringify(action))).toMatchObject(action);
  expect(() => parseAction(JSON.stringify({ ...action, expected: 'c' }))).toThrow('expected');
});
