/**
 * Faults of snapshots and of log repairs. Such work takes only moments, so a fault at a random time would rarely hit
 * it. These faults wait for their moment.
 */
import { snapshotPath, SNAPSHOTS } from '#core/storage/index.js';
import type { SimulatedNode } from '../node/node.js';
import type { Random } from '../random.js';
import { around } from './cuts.js';
import type { FaultContext } from './fault-context.js';

export function snapshotStrikes(context: FaultContext) {
  const { targets } = context;
  return {
    'freeze-in-snapshot': () =>
      context.whenNode(
        (node) => isFollowerInSnapshot(node) && targets.nodes.every(({ isUp }) => isUp),
        (follower) => freezeUntilBehind(context, follower),
      ),
    'damage-chunk': (random: Random) => context.leader(random).peers.damageNextChunk(random),
    'delete-old-snapshot': () =>
      context.whenNode(
        (node) => oldSnapshotsInTransfer(node).length > 0,
        (leader) => deleteOldSnapshots(context, leader),
      ),
    'damaged-snapshot': (random: Random) =>
      leaveDamagedSnapshot(context, random.pick(targets.nodes), random),
    'crash-in-repair': (random: Random) => {
      for (const node of targets.nodes) node.crashInNextRepair(random.between(0, 8));
    },
  };
}

function isFollowerInSnapshot({ replica }: SimulatedNode): boolean {
  return replica?.raft.role === 'follower' && replica.work.saved > 0;
}

/** The follower returns when it needs the leader's snapshot. That snapshot may then overtake its own. */
function freezeUntilBehind(context: FaultContext, follower: SimulatedNode): void {
  const { network, now } = context.world;
  const links = around(follower, context.targets.nodes);
  const nextIndex = (follower.replica?.raft.lastIndex ?? 0) + 1;

  context.say(`${follower.name} is cut off while it writes a snapshot`);
  follower.freeze();
  for (const [from, to] of links) network.cut(from, to);
  // Otherwise the missing entries would wait in the streams.
  for (const { id, kind, ends } of [...network.streams.values()])
    if (kind === 'peer' && ends[1] === follower.number) network.break(id, now);

  context.whenNode(
    ({ replica }) => replica?.raft.role === 'leader' && replica.raft.firstIndex > nextIndex,
    () => {
      context.add(0, { type: 'heal', links });
      context.add(0, { type: 'resume', process: follower.number });
    },
  );
}

/** The indexes of the snapshots that a leader still sends, although it has a newer one. */
function oldSnapshotsInTransfer({ replica }: SimulatedNode): number[] {
  if (replica?.raft.role !== 'leader') return [];
  const { raft } = replica;
  const indexes = raft.progress().flatMap(({ sending }) => sending?.snapshot.index ?? []);
  return indexes.filter((index) => index !== raft.snapshot?.index);
}

/** After a power failure, the newest snapshot is damaged. The node must start from the older one and its log. */
function leaveDamagedSnapshot(context: FaultContext, node: SimulatedNode, random: Random): void {
  const raft = node.replica?.raft;
  if (!raft?.snapshot) return;
  const index = Math.min(raft.commitIndex, raft.durableIndex);
  if (index <= raft.snapshot.index) return;

  node.losePower();
  context.add(random.exponential(100), { type: 'restart', process: node.number });
  const [path, bytes] = node.disk.files().findLast(([name]) => name.startsWith(SNAPSHOTS)) ?? [];
  if (bytes === undefined || path !== snapshotPath(raft.snapshot.index)) return;

  context.say(`${node.name} has a damaged snapshot at entry ${index}`);
  node.disk.setFile(snapshotPath(index), bytes.slice(0, random.below(bytes.length)));
}

/** An operator frees disk space. */
function deleteOldSnapshots({ say }: FaultContext, leader: SimulatedNode): void {
  say(`${leader.name}: an old snapshot is deleted during its transfer`);
  for (const index of oldSnapshotsInTransfer(leader))
    leader.disk.setFile(snapshotPath(index), null);
}
