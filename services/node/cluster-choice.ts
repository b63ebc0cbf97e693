/**
 * Decides which cluster a node without data belongs to, from the answers of the other nodes in NODES. This module never
 * chooses between two clusters. See docs/decisions.md#restore-once.
 */
import { nodeId, type Raft } from '#core/raft/index.js';
import { RESTORED_INDEX, type Identity } from '#core/storage/index.js';

/** What a node says about its cluster. `MemberList` in admin.proto describes the fields. */
export interface ClusterAnswer {
  readonly clusterId: string;
  readonly firstVoters: readonly number[];
  readonly lastIndex: number;
  readonly needsFounders?: boolean | undefined;
}

/** The part of identity.json that a joining node takes from the other nodes. */
export type FoundCluster = Pick<Identity, 'clusterId' | 'voters' | 'restore'>;

export type ClusterChoice =
  | { readonly kind: 'one'; readonly cluster: FoundCluster }
  /** Only an operator knows which of these clusters should stay. */
  | { readonly kind: 'several'; readonly clusterIds: readonly string[] }
  /** No answer shows data, but some nodes have not answered. */
  | { readonly kind: 'unknown' };

/** Returns the answer of a running node. */
export function describeOwnCluster(
  { clusterId, voters, restore }: FoundCluster,
  { lastIndex, commitIndex }: Pick<Raft, 'lastIndex' | 'commitIndex'>,
): ClusterAnswer {
  const needsFounders = restore === 'source' && commitIndex <= RESTORED_INDEX;
  return { clusterId, firstVoters: voters, lastIndex, needsFounders };
}

/**
 * Returns the one cluster that has data. If all nodes are empty, it returns `configured`, the cluster that the settings
 * describe. `answers` has null for each node that has not answered.
 */
export function chooseCluster(
  configured: FoundCluster,
  answers: readonly (ClusterAnswer | null)[],
): ClusterChoice {
  const withData = answers.filter((answer) => answer !== null).filter((each) => each.lastIndex > 0);
  const [first] = withData;
  if (first === undefined)
    return answers.includes(null) ? { kind: 'unknown' } : { kind: 'one', cluster: configured };
  const clusterIds = [...new Set(withData.map(({ clusterId }) => clusterId))];
  if (clusterIds.length > 1) return { kind: 'several', clusterIds };
  const cluster = { clusterId: first.clusterId, voters: first.firstVoters.map(nodeId) };
  // If a second node has the data, writes may be committed, and this node may have lost these writes with an earlier
  // disk.
  const isFounder = withData.every(({ needsFounders }) => needsFounders);
  return { kind: 'one', cluster: isFounder ? { ...cluster, restore: 'founder' } : cluster };
}

/**
 * Returns the cluster with which a node without data must start anew, or null if the node stays in its cluster. `own`
 * is null for a blank directory. A blank node that has found no cluster waits in the configured cluster, where it
 * neither votes nor campaigns.
 */
export function clusterToEnter(
  own: FoundCluster | null,
  configured: FoundCluster,
  choice: ClusterChoice,
): FoundCluster | null {
  if (choice.kind !== 'one') return own === null ? configured : null;
  return choice.cluster.clusterId === own?.clusterId ? null : choice.cluster;
}
