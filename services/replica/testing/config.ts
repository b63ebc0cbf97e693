import { nodeId } from '#core/raft/index.js';
import type { LeaderConfig } from '../leader-config.js';
import type { ReplicaConfig } from '../replica-config.js';

const HOUR_MS = 3_600_000;

type Changes = Partial<Omit<ReplicaConfig, 'leader'>> & { readonly leader?: Partial<LeaderConfig> };

/** The configuration of a replica for tests. Without changes, it reaches no limit, and only elections are due soon. */
export function replicaConfig(changes: Changes = {}): ReplicaConfig {
  return {
    nodeId: nodeId(1),
    name: 'ada',
    address: 'ada:1',
    dataDirectory: 'memory',
    processId: 1,
    incarnation: 'first',
    nodes: new Map(),
    capacity: 0,
    electionTimeoutMsMin: 1_000,
    electionTimeoutMsMax: 2_000,
    heartbeatMs: 100,
    omitsEpochs: true,
    seed: 1,
    mustJoin: false,
    asksToLead: false,
    readTimeoutMs: HOUR_MS,
    trailingEntries: 1_000,
    trailingBytes: 1 << 24,
    diskStallMs: HOUR_MS,
    limits: { requestBytesMax: 1.5 * (1 << 20), txnOperationsMax: 128 },
    ...changes,
    leader: {
      snapshot: { entriesMax: 100_000, bytesMax: 1 << 28, quietMs: HOUR_MS },
      history: { revisions: 100_000, bytesMax: 1 << 28, exemptFromCountMs: 0, exemptFromSizeMs: 0 },
      sessionTimeoutMs: HOUR_MS,
      ...changes.leader,
    },
  };
}

/** A port `secret` for tests. Its numbers differ from each other, and are the same in each run. */
export function createSecrets(): () => number {
  let last = 1_000_000;
  return () => ++last;
}
