/** The parts of a `Leader`, and how they are connected. They live for one term, and only that leader has them. */
import { setsDeadline, type ClusterContext, type Member, type Store } from '#core/kv/index.js';
import type { NodeId, RaftEvent, RaftView } from '#core/raft/index.js';
import type { LeaderClock } from '#services/replica/clock.js';
import type { Ports } from '#services/replica/ports.js';
import type { ReplicaConfig } from '#services/replica/replica-config.js';
import type { ReplicaCounters } from '#services/replica/replica-counters.js';
import type { Replies } from '#services/replica/replies.js';
import { CatchUp, type CatchUpDependencies } from './catch-up.js';
import { LeaderDuties } from './duties.js';
import { Handover, type HandoverDependencies } from './handover.js';
import { findInherited } from './inherited-entries.js';
import { KeyExpiry } from './key-expiry.js';
import { MemberChanges } from './member-changes.js';
import { MemberRecords } from './member-records.js';
import { PasswordChecks } from './password-checks.js';
import type { PasswordJobs } from './password-jobs.js';
import { Proposals } from './proposals.js';
import { ReadOnly } from './read-only.js';
import { Sessions } from './sessions.js';
import type { LogGrowth } from './snapshot-schedule.js';
import { Transfers } from './transfers.js';
import { WriteChecks } from './write-checks.js';
import { Writes } from './writes.js';

/** The parts of the node that a leader uses. They outlive it. */
export interface LeaderDependencies {
  readonly config: ReplicaConfig;
  readonly ports: Ports;
  readonly counters: ReplicaCounters;
  readonly replies: Replies;
  readonly passwordJobs: PasswordJobs;
  readonly raft: RaftView;
  readonly clock: LeaderClock;
  readonly storage: CatchUpDependencies['storage'];
  readonly health: HandoverDependencies['health'];
  readonly cluster: Pick<ClusterContext, 'list' | 'describe'>;
  /** The id of this node's data directory. */
  readonly storeId: string;
  readonly members: { readonly connected: ReadonlyMap<NodeId, Member> };
  readonly applier: {
    readonly store: Store;
    readonly hasEntries: boolean;
    readonly entriesAllowed: number;
    readonly memory: { writeRate(store: Store): number };
    growth(snapshotBytes: number): LogGrowth;
  };
}

export type LeaderParts = ReturnType<typeof createParts>;

export function createParts(node: LeaderDependencies, now: number) {
  const { config, ports, counters, replies, raft, applier, storeId, members } = node;
  const { store } = applier;
  /** The events for Raft, in their order. `Leader.takeEvent` empties it. */
  const outbox: RaftEvent[] = [];
  const keys = new KeyExpiry(findInherited(raft, store.appliedIndex, setsDeadline));
  const duties = new LeaderDuties(config.leader, now, keys);
  const proposals = new Proposals(ports, counters, replies, config.longCommandBytes);
  const transfers = new Transfers({ config, raft, outbox });
  const writes = new Writes({ ...node, proposals, duties });
  const sessions = new Sessions({ config, ports, replies, proposals, duties });
  const checks = new WriteChecks({ ...node, proposals, sessions });
  return {
    outbox,
    duties,
    proposals,
    transfers,
    writes,
    sessions,
    checks,
    readOnly: new ReadOnly({ ...node, proposals, writes }),
    passwords: new PasswordChecks({ ...node, proposals, checks }),
    memberChanges: new MemberChanges({ ...node, proposals, transfers, outbox }),
    memberRecords: new MemberRecords(config, storeId, members.connected),
    handover: new Handover({ ...node, proposals, transfers, outbox }),
    catchUp: new CatchUp(node),
  } as const;
}
