import { undoCommand } from './changes.js';

test.each([
  ['app/', 'app/'],
  ['a $(b)', "'a $(b)'"],
  ["a'b", 'YSdi --key64'],
  ['a\nb', 'YQpi --key64'],
  ['\xff', '/w== --key64'],
])('the prefix %j is safe in a shell', (prefix, words) => {
  expect(undoCommand(7, prefix)).toBe(`relevo undo --rev 7 --prefix ${words}`);
});

test('the command for all keys has no prefix', () => {
  expect(undoCommand(7, '')).toBe('relevo undo --rev 7');
});
