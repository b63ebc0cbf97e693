/**
 * A node restarts with an older copy of its directory: a restored snapshot of its volume, or a drive that lost
 * confirmed writes. Until a leader has updated the node, it may vote for a candidate that lacks the lost entries. So
 * this fault needs a majority of other nodes that have all of them. `simulator/model-checker/` tests the time after the
 * update.
 */
import { logIndex } from '#core/raft/index.js';
import type { SimulatedNode } from '../node/node.js';
import type { Random } from '../random.js';
import type { FaultContext } from './fault-context.js';

const LOOK_MS = 100;

export function copyDisk({ targets, add }: FaultContext, random: Random): void {
  const node = random.pick(targets.nodes);
  const files = node.disk.files();
  if (node.wiped || node.spoiled || !files.some(([path]) => path === 'vote.json')) return;
  add(random.exponential(1_000), { type: 'older-disk', process: node.number, files });
}

export function giveOlderDisk(
  context: FaultContext,
  process: number,
  files: readonly (readonly [string, Uint8Array])[],
): void {
  const { targets, world, add } = context;
  const node = targets.nodes.find(({ number }) => number === process);
  if (node === undefined || node.wiped || node.spoiled || node.lost > 0) return;
  // The disk was replaced since the copy. The node would rightly refuse a mix of two directories.
  if (identityIn(files) !== identityIn(node.disk.files())) return;
  if (!targets.losses.mayLose(node) || !isHeldByOthers(context, node)) return;
  const held = node.replica?.raft.lastIndex ?? 0;
  node.losePower();
  node.restoreOlder(files, held);
  targets.losses.add(node);
  world.count('older disk put back');
  add(LOOK_MS, { type: 'restart', process });
  add(LOOK_MS, { type: 'regained', process });
}

function identityIn(files: readonly (readonly [string, Uint8Array])[]): string | undefined {
  return files.find(([path]) => path === 'identity.json')?.[1].join();
}

/** Checks whether the node has all entries again. If so, it no longer counts as lost. */
export function lookWhetherRegained({ targets, add }: FaultContext, process: number): void {
  const node = targets.nodes.find(({ number }) => number === process);
  if (node === undefined) return;
  const raft = node.isUp ? node.replica?.raft : undefined;
  if (raft === undefined || raft.durableIndex < node.lost || raft.verifiedIndex < node.lost) {
    add(LOOK_MS, { type: 'regained', process });
    return;
  }
  node.lost = 0;
  targets.losses.forgive(node);
}

function isHeldByOthers({ targets }: FaultContext, node: SimulatedNode): boolean {
  const raft = node.isUp ? node.replica?.raft : undefined;
  if (raft === undefined) return false;
  const { lastIndex, lastTerm } = raft;
  const { memberships } = targets.losses;
  const holders = targets.nodes.filter((other) => {
    if (other === node || other.replica === null || targets.losses.has(other)) return false;
    const theirs = other.replica.raft;
    if (theirs.durableIndex < lastIndex) return false;
    return theirs.firstIndex > lastIndex || theirs.entryTerm(logIndex(lastIndex)) === lastTerm;
  });
  return [memberships.committed, ...memberships.inLogs()].every(
    ({ voters }) => holders.filter(({ id }) => voters.includes(id)).length * 2 > voters.length,
  );
}
