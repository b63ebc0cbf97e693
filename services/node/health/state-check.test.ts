import { nodeId, type Membership } from '#core/raft/index.js';
import { StateCheck } from './state-check.js';

const membersOf = (voters: number[], learners: number[] = []): Membership => ({
  voters: voters.map(nodeId),
  learners: learners.map(nodeId),
});

const THREE = membersOf([1, 2, 3]);

/** One character for each snapshot, the oldest first: its hash, or `-` if the node has none of that index. */
const hashesOf = (text: string) =>
  Array.from(text, (each, at) => ({ index: at + 1, hash: each.charCodeAt(0) }))
    .filter((_, at) => text[at] !== '-')
    .reverse();

/** The check of node 1, after it has heard from the nodes 2, 3, and so on. */
function compared(membership: Membership, own: string, ...others: string[]): StateCheck {
  const check = new StateCheck(nodeId(1), null);
  for (const hash of hashesOf(own).reverse()) check.onSaved(hash);
  for (const [at, text] of others.entries()) check.receiveHashes(nodeId(at + 2), hashesOf(text));
  check.compare(membership);
  return check;
}

const outvoted = (index: number, others: number[]) => ({ index, isOutvoted: true, others });
const undecided = (index: number, others: number[]) => ({ index, isOutvoted: false, others });

test.each([
  ['all agree', ['ab', 'ab', 'ab'], null],
  ['only another node differs', ['ab', 'ab', 'ax'], null],
  ['no snapshot has the same index', ['a--', '-b-', '--c'], null],
  ['the majority differs', ['ax', 'ab', 'ab'], outvoted(2, [2, 3])],
  ['the majority differs, and is ahead', ['x', 'abc', 'abc'], outvoted(1, [2, 3])],
  ['the majority differs, and is behind', ['xyz', 'a', 'ab'], outvoted(1, [2, 3])],
  ['one node differs, and the other is away', ['ab', 'ax', 'a'], undecided(2, [2])],
  ['all three differ', ['a', 'b', 'c'], undecided(1, [2, 3])],
  ['a difference has ended', ['xb', 'ab', 'a'], null],
])('%s', (_, [own = '', ...others], difference) => {
  expect(compared(THREE, own, ...others).difference).toEqual(difference);
});

test('learners are judged, but make no majority', () => {
  expect(compared(membersOf([2], [1, 3]), 'x', 'a', 'x').difference).toEqual(outvoted(1, [2]));
  expect(compared(membersOf([1], [2, 3]), 'a', 'x', 'x').difference).toBeNull();
});

test('a node stays outvoted without a newer comparison, until it gets the state of another node', () => {
  const check = compared(THREE, 'x', 'a', 'a');
  for (const peer of [2, 3]) check.receiveHashes(nodeId(peer), hashesOf('--c'));
  check.compare(THREE);
  expect(check.difference).toEqual(outvoted(1, [2, 3]));
  check.onInstalled({ index: 4, hash: 7 });
  check.compare(THREE);
  expect(check.difference).toBeNull();
});

test('a difference from a node ends when that node is removed', () => {
  const check = compared(THREE, 'a', '', 'x');
  expect(check.difference).toEqual(undecided(1, [3]));
  check.compare(membersOf([1, 2]));
  expect(check.difference).toBeNull();
});

test('each member gets the hashes once, and again after a new snapshot or connection', () => {
  const check = new StateCheck(nodeId(1), null);
  const informed = (reachable: number[]): number[] => {
    const sent: number[] = [];
    check.sendHashes(THREE, (to) => reachable.includes(to) && sent.push(to) > 0);
    return sent;
  };
  expect(informed([2, 3])).toEqual([]);
  check.onSaved({ index: 1, hash: 1 });
  expect([informed([2]), informed([2, 3]), informed([2, 3])]).toEqual([[2], [3], []]);
  check.resendTo(nodeId(3));
  expect(informed([2, 3])).toEqual([3]);
  check.onSaved({ index: 2, hash: 1 });
  expect(informed([2, 3])).toEqual([2, 3]);
});
