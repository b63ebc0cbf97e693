/** A hasty operator restarts a follower, and ends the leader while that follower still replays its log. */
import { isReplaying } from '../invariants/ready-leader.js';
import type { SimulatedNode } from '../node/node.js';
import type { Random } from '../random.js';
import { across } from './cuts.js';
import type { FaultContext } from './fault-context.js';

/** A log is long enough with this share of the entries between two snapshots, or with `LONG_LOG_ENTRIES`. */
const LONG_LOG_SHARE = 0.7;
const LONG_LOG_ENTRIES = 350;
/** How long the leader still writes before it is killed. */
const LAST_ENTRIES_MS = 60;

export function endLeaderInReplay(context: FaultContext, random: Random): void {
  const { world, targets } = context;
  const entriesMin = Math.min(LONG_LOG_ENTRIES, LONG_LOG_SHARE * world.plan.snapshotEntries);
  const hasLongLog = ({ replica }: SimulatedNode): boolean =>
    replica?.raft.role === 'follower' &&
    replica.raft.commitIndex - (replica.raft.snapshot?.index ?? 0) >= entriesMin;
  const isClusterWhole = (): boolean =>
    targets.nodes.every(({ replica }) => replica?.completeness.reason === null);

  context.whenNode(
    (node) => hasLongLog(node) && isClusterWhole(),
    (follower) => {
      // After the longer absence, the follower may need a snapshot.
      context.crash(follower, random, random.pick([20, 20, 20, 2_000]));
      context.whenNode(
        (node) => node === follower && (node.replica?.raft.verifiedIndex ?? 0) > 0,
        () => endLeader(context, follower, random),
      );
    },
  );
}

function endLeader(context: FaultContext, follower: SimulatedNode, random: Random): void {
  if (follower.replica === null || !isReplaying(follower.replica)) return;
  context.world.count('leader ends during a replay');

  const leader = context.leader(random);
  if (random.chance(0.2)) {
    leader.requestStop();
    return;
  }

  // The last entries reach only the replaying follower, so that it usually has the longest log, and wins.
  const others = context.targets.nodes.filter((node) => node !== leader && node !== follower);
  const links = across([leader], others);
  for (const [from, to] of links) context.world.network.cut(from, to);
  context.add(LAST_ENTRIES_MS, { type: 'poll', run: () => context.crash(leader, random, 3_000) });
  context.add(5 * LAST_ENTRIES_MS, { type: 'heal', links });
}
