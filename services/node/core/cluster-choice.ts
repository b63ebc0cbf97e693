/**
 * Decides which cluster a node without data joins, from the answers of the other nodes in NODES. After a restore, these
 * may belong to several clusters. See docs/decisions/restore-once.md.
 */
import { nodeId, type Raft } from '../../../core/raft/index.js';
import { RESTORED_INDEX, type Identity } from '../../../core/storage/index.js';

/** What a node says about its cluster. `MemberList` in admin.proto describes the fields. */
export interface ClusterAnswer {
  readonly clusterId: string;
  readonly firstVoters: readonly number[];
  readonly lastIndex: number;
  readonly restoredAtMs?: number | undefined;
  readonly needsFounders?: boolean | undefined;
}

/** The part of identity.json that a joining node takes from the others. */
export type FoundCluster = Pick<Identity, 'clusterId' | 'voters' | 'restore'>;

/** Returns the answer of a running node. */
export function describeOwnCluster(
  { clusterId, voters, restore }: FoundCluster,
  { lastIndex, commitIndex }: Pick<Raft, 'lastIndex' | 'commitIndex'>,
): ClusterAnswer {
  const answer = { clusterId, firstVoters: voters, lastIndex };
  if (restore === undefined) return answer;
  const needsFounders = restore.role === 'source' && commitIndex <= RESTORED_INDEX;
  return { ...answer, restoredAtMs: restore.atMs, needsFounders };
}

/** Returns the cluster of the latest restore, or else that with the longest log. Returns null if no node has data. */
export function chooseCluster(answers: readonly ClusterAnswer[]): FoundCluster | null {
  const withData = answers
    .filter(({ lastIndex }) => lastIndex > 0)
    .sort((a, b) => (b.restoredAtMs ?? 0) - (a.restoredAtMs ?? 0) || b.lastIndex - a.lastIndex);
  const [best] = withData;
  if (best === undefined) return null;
  const { clusterId, restoredAtMs: atMs } = best;
  const voters = best.firstVoters.map(nodeId);
  if (atMs === undefined) return { clusterId, voters };
  // If a second node has the data, writes may be committed, and this node may have lost them with an earlier disk.
  const isFounder = withData.every((each) => each.clusterId !== clusterId || each.needsFounders);
  return { clusterId, voters, restore: { atMs, role: isFounder ? 'founder' : 'joiner' } };
}

/** Whether a restore has made the first cluster, and the second one is older. */
export function isLaterRestore(first: FoundCluster, second: FoundCluster): boolean {
  return (first.restore?.atMs ?? 0) > (second.restore?.atMs ?? 0);
}
