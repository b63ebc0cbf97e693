import { LeaderLacksEntries, logIndex, nodeId, term, type Entry } from './index.js';
import { entriesOf, Solo, startWith } from './testing/solo.js';

const membership = { voters: [1, 2, 3].map(nodeId), learners: [] };
const snapshotAt = (index: number, lastTerm: number) => {
  return { index: logIndex(index), term: term(lastTerm), membership, size: 9 };
};

/** Its log has the terms 1, 2, 2, 2, 2, and is committed up to entry 4. */
function follower(compactedTo: number): Solo {
  const node = new Solo({}, { ...startWith(1, 2, 2, 2, 2), commitIndex: logIndex(4) });
  node.step({
    type: 'snapshot-saved',
    snapshot: snapshotAt(4, 2),
    keepAfter: logIndex(compactedTo),
  });
  return node;
}

describe.each([0, 4])('a follower whose log begins after entry %i', (base) => {
  test('stops at an entry that contradicts a committed one', () => {
    expect(() => follower(base).append(2, 5, [2, 2], entriesOf([3], 3))).toThrow(
      LeaderLacksEntries,
    );
  });

  test.each([
    [3, 3],
    [4, 3],
    [4, 1],
    [9, 1],
  ])('stops if the leader has entry %i in term %i', (index, lastTerm) => {
    expect(() => follower(base).append(2, 5, [index, lastTerm], [])).toThrow(LeaderLacksEntries);
    const snapshot = snapshotAt(index, lastTerm);
    const data = new Uint8Array(1);
    const message = { type: 'snapshot-chunk', term: term(5), snapshot, offset: 0, data } as const;
    expect(() => follower(base).step({ type: 'message', from: nodeId(2), message })).toThrow(
      LeaderLacksEntries,
    );
  });

  test('follows a leader that lacks only an uncommitted entry', () => {
    const node = follower(base);
    node.append(2, 5, [1, 1], entriesOf([2, 2, 2, 3], 2));
    expect(node.raft.lastTerm).toBe(3);
  });
});

test('a follower stops if another leader has used the same term', () => {
  const beginning = (text: string): Entry[] => [
    { index: logIndex(1), term: term(1), body: { kind: 'no-op' } },
    { index: logIndex(2), term: term(1), body: { kind: 'command', text } },
  ];
  const start = { ...startWith(1, 1), entries: beginning('one'), commitIndex: logIndex(2) };
  expect(() => new Solo({}, start).append(2, 1, [0, 0], beginning('one'))).not.toThrow();
  expect(() => new Solo({}, start).append(2, 1, [0, 0], beginning('other'))).toThrow(
    LeaderLacksEntries,
  );
});
