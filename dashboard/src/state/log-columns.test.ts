import type { MemberStatus } from '#proto/generated/relevo/v1/status.js';
import { findCell, foldColumns, selectColumns } from './log-columns.js';

const memberWith = (commitIndex: number, ...texts: readonly string[]) => {
  const log = texts.map((text, at) => {
    return {
      index: at + 1,
      term: 1,
      kind: text === '' ? 'no-op' : 'command',
      operation: text.split(' ')[0],
      text,
    };
  });
  return { status: { lastIndex: log.length, commitIndex, log } } as unknown as MemberStatus;
};

test('one write of a client is one entry: its session and the new leader are folded', () => {
  const ada = memberWith(4, '', 'open-session {}', 'put x = 1', 'close-session {}', 'put x = 2');
  const bob = memberWith(3, '', 'open-session {}', 'put x = 1');
  expect(selectColumns([ada, bob], 9, true)).toEqual([
    { index: 1, isFolded: true },
    { index: 2, isFolded: true },
    { index: 3, isFolded: false },
    { index: 4, isFolded: true },
    { index: 5, isFolded: false },
  ]);
  expect(selectColumns([ada], 2, false).map(({ index }) => index)).toEqual([3, 5]);
  expect([3, 5].map((index) => findCell(ada, index).state)).toEqual(['committed', 'open']);
  expect(findCell(bob, 5).state).toBe('missing');
});

test('a lesson folds each run of internal entries, and the writes that do not fit', () => {
  const ada = memberWith(0, '', 'member', 'put x = 1', '', 'begin-epoch', 'put x = 2', 'probe');
  const draw = (countMax: number, showsNoOps: boolean) =>
    foldColumns([ada, memberWith(0)], countMax, showsNoOps)
      .map(({ index, lastIndex, isFolded }) => (isFolded ? `(${index}-${lastIndex})` : index))
      .join(' ');
  expect(draw(9, false)).toBe('(1-2) 3 (4-5) 6 (7-7)');
  expect(draw(9, true)).toBe('(1-2) 3 4 (5-5) 6 (7-7)');
  expect(draw(1, true)).toBe('(1-5) 6 (7-7)');
  Object.assign(ada.status ?? {}, { snapshot: { index: 3 } });
  expect(draw(1, true)).toBe('(1-3) (4-5) 6 (7-7)');
});

test('an index is shown if any node has an entry of a user there', () => {
  const [old, newest] = [memberWith(0, 'put x = lost'), memberWith(1, '')];
  expect(selectColumns([old, newest], 9, true)).toEqual([{ index: 1, isFolded: false }]);
});
