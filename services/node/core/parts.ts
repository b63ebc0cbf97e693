/** Creates the parts of a replica from a recovered data directory. */
import {
  formatRaisedBy,
  productionRules,
  RAISE_FORMAT,
  SnapshotRestorer,
  Store,
} from '../../../core/kv/index.js';
import {
  Raft,
  type Membership,
  type NodeId,
  type SnapshotMeta,
  type Term,
} from '../../../core/raft/index.js';
import { Storage, type Identity, type Recovered } from '../../../core/storage/index.js';
import type { LeaderDuties } from '../../leader/core/index.js';
import { Applier } from './applier.js';
import { healthy, type NodeHealth } from './node-health.js';
import { eventWork, type EventWork } from './event-work.js';
import { addRecords, newMembers, type Members } from './members.js';
import type { Ports } from './ports.js';
import { sliceUnitsOf, type ReplicaConfig, ReplicaCounters } from './replica-config.js';
import { RequestHandler } from './request-handler.js';
import { StateCheck } from './state-check.js';

/**
 * How long the leader may delay a new commit index for idle followers. A client that writes again after each answer
 * does so sooner, and then its next entry carries the index. Reads use ReadIndex, so they never wait for this.
 */
const COMMIT_DELAY_MS = 2;

/** The contents of the data directory, with the state of its snapshot. */
export interface RecoveredReplica extends Recovered {
  readonly state: SnapshotRestorer;
}

/** An entry whose commit time is measured: from its append until a majority has it on disk. */
export interface TimedEntry {
  readonly index: number;
  /** When it was appended, ms. */
  readonly at: number;
}

/** A part of a snapshot that is being read from disk, to be sent to a follower. */
interface Chunk {
  readonly to: NodeId;
  readonly term: Term;
  readonly snapshot: SnapshotMeta;
}

/** The parts of a replica, and the facts that several of them share. */
export interface Parts {
  readonly config: ReplicaConfig;
  readonly ports: Ports;
  readonly raft: Raft;
  readonly storage: Storage;
  /** The state of the snapshot that another node is sending, as far as it has arrived. */
  readonly incoming: SnapshotRestorer;
  readonly applier: Applier;
  readonly requests: RequestHandler;
  readonly members: Members;
  readonly health: NodeHealth;
  readonly stateCheck: StateCheck;
  readonly counters: ReplicaCounters;
  readonly work: EventWork;
  /** By the token of the read request. */
  readonly chunks: Map<number, Chunk>;
  nextToken: number;
  /** The newest snapshot, if it was on disk before the entries that it covers. The log keeps them until they are durable. */
  earlySnapshot: SnapshotMeta | null;
  /** Exists only while this node leads. */
  duties: LeaderDuties | null;
  /** Null if none is measured. Only one is at a time, so that the cost does not depend on their number. */
  timedEntry: TimedEntry | null;
  /** The identity of a node that has yet to ask for its first leadership; null for all others. */
  askingToLead: Identity | null;
}

export function recoveredParts(
  config: ReplicaConfig,
  recovered: RecoveredReplica,
  ports: Ports,
): Parts {
  const { identity, snapshot, state } = recovered;
  const { rules } = config;
  const { work } = state;
  const incoming = new SnapshotRestorer(work, restoredAtOnce(config));
  const storage = new Storage(ports.disk, recovered, optionsOf(config, incoming));
  const store =
    snapshot === null
      ? new Store(rules?.state, undefined, 0, work)
      : Store.restored(state, snapshot.index, rules?.state);
  const membership = membershipOf(recovered);
  const members = newMembers(identity.storeId);
  addRecords(members, recovered.entries, store.appliedIndex);
  const counters = new ReplicaCounters();
  return {
    config,
    ports,
    raft: new Raft(coreConfig(config), startOf(config, recovered)),
    storage,
    incoming,
    applier: new Applier(config, storage, store, membership),
    requests: new RequestHandler(config, ports, counters),
    members,
    health: healthy(),
    stateCheck: new StateCheck(config.nodeId, recovered.snapshotHash),
    counters,
    work: eventWork(work),
    chunks: new Map(),
    nextToken: 1,
    earlySnapshot: null,
    duties: null,
    timedEntry: null,
    askingToLead: config.asksToLead && !identity.askedToLead ? identity : null,
  };
}

/** The highest format level in a data directory: the level of its snapshot, or a higher one from its log. */
export function formatOfDirectory({ state, entries }: RecoveredReplica): number {
  let level = state.formatLevel;
  for (const { body } of entries) {
    if (body.kind !== 'command' || body.startsWith?.(RAISE_FORMAT) === false) continue;
    level = Math.max(level, formatRaisedBy(body.text));
  }
  return level;
}

/** The maximum work on a received snapshot in one event, in units. */
function restoredAtOnce(config: ReplicaConfig): number {
  return (config.rules?.state ?? productionRules).sliceOf(sliceUnitsOf(config));
}

function optionsOf(
  { rules }: ReplicaConfig,
  reader: SnapshotRestorer,
): ConstructorParameters<typeof Storage>[2] {
  return rules?.storage === undefined ? { reader } : { reader, rules: rules.storage };
}

/** The membership in the snapshot, or the initial one. Later changes come from the log. */
function membershipOf({ snapshot, identity }: Recovered): Membership {
  return snapshot?.membership ?? { voters: identity.voters, learners: [] };
}

function coreConfig(config: ReplicaConfig): ConstructorParameters<typeof Raft>[0] {
  return {
    id: config.nodeId,
    electionTimeoutMsMin: config.electionTimeoutMsMin,
    electionTimeoutMsMax: config.electionTimeoutMsMax,
    heartbeatMs: config.heartbeatMs,
    seed: config.seed,
    // Scenarios use a fixed election timeout, and must run as written. Without hints, a lost connection starts no
    // election.
    hints: config.electionTimeoutMsMin !== config.electionTimeoutMsMax,
    commitDelayMs: COMMIT_DELAY_MS,
    ...(config.hintPauses === undefined ? {} : { hintPauses: config.hintPauses }),
    ...(config.batchBytesMax === undefined ? {} : { maxBatchBytes: config.batchBytesMax }),
    ...(config.rules?.raft === undefined ? {} : { rules: config.rules.raft }),
  };
}

function startOf(
  config: ReplicaConfig,
  recovered: Recovered,
): ConstructorParameters<typeof Raft>[1] {
  const { vote, base, entries, commitIndex, snapshot } = recovered;
  const isEmpty = entries.length === 0 && snapshot === null;
  // An empty node with a term above 0 may have taken part in the first election, without a winner, so it may campaign.
  // Only a node that was muted stays muted.
  const isBlank = vote.muted === true || (vote.term === 0 && !config.clusterIsNew);
  return {
    vote,
    base,
    entries,
    commitIndex,
    snapshot,
    membership: membershipOf(recovered),
    mayCampaign: !isEmpty || !isBlank,
  };
}
