import { addEvents, findUndoable, undoCommand, type RevisionSummary } from './changes.js';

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

test('only a revision whose undo would write something has a command', () => {
  const pair = { key: 'a', value: '1', createRevision: 2, modRevision: 2, version: 1, lease: '0' };
  const summaries: RevisionSummary[] = [];
  addEvents(summaries, [
    pair,
    { ...pair, modRevision: 3, version: 2, value: '2', previous: pair },
    { ...pair, modRevision: 4, version: 3, value: '2', previous: { ...pair, value: '2' } },
    { ...pair, key: 'b', modRevision: 5, version: 0, previous: { ...pair, lease: '7' } },
    { ...pair, key: 'c', modRevision: 6, lease: '7' },
    { ...pair, key: 'd', modRevision: 7, version: 0, previous: pair },
  ]);
  expect([...findUndoable(summaries)]).toEqual([7, 3]);
});
