/**
 * Builds the two descriptions that `Replica` gives of itself. The state is a summary that proxies get ten times a
 * second, and use for routing. The status adds timers, peers and log entries, for the dashboard. Both are protobuf
 * messages, so 0 or an empty string means "none".
 */
import { FAILOVER_PROBE_KEY } from '#core/api/reserved.js';
import type { Store } from '#core/kv/index.js';
import { logIndex, type Entry, type RaftView, type Role, allMembers } from '#core/raft/index.js';
import { NodeRole, type LeaderTimeout, type NodeState } from '#core/envelope/frames.js';
import { PROGRAM } from '#core/identity/versions.js';
import { withoutVerifiers } from '#core/text/hidden-verifiers.js';
import type { LogCell, NodeStatus, TimerStatus } from '#proto/generated/relevo/v1/status.js';
import type { NodeHealth } from '../health/node-health.js';
import { describeDifference, type Difference } from '../health/state-check.js';
import type { Members } from '../members.js';
import type { ReplicaConfig } from '#services/replica/replica-config.js';

/** Limits for the description of a command in the dashboard's view of the log. */
const PARSED_CHARS_MAX = 400;
const KEY_CHARS_MAX = 100;
const VALUE_CHARS_MAX = 24;
const TEXT_CHARS_MAX = 60;

const ROLES: Readonly<Record<Role, NodeRole>> = {
  follower: NodeRole.follower,
  'pre-candidate': NodeRole.preCandidate,
  candidate: NodeRole.candidate,
  leader: NodeRole.leader,
};

/** The sources of the state and the status. This file only reads these sources. */
export interface StatusView {
  readonly config: ReplicaConfig;
  readonly raft: RaftView;
  readonly store: Store;
  readonly health: Pick<NodeHealth, 'problem' | 'failure' | 'completeness'>;
  readonly members: Pick<Members, 'addressesOf'>;
  readonly difference: Difference | null;
  readonly isThrottling?: boolean;
}

export function buildState(view: StatusView): NodeState {
  const { config, raft, store, health, difference } = view;
  const { nodeId, name, incarnation, address, dataDirectory, processId } = config;
  const { voters, learners } = raft.membership;
  const { problem } = health;
  return {
    nodeId,
    name,
    role: learners.includes(nodeId) ? NodeRole.learner : ROLES[raft.role],
    term: raft.term,
    leader: raft.leader ?? 0,
    lastIndex: raft.lastIndex,
    commitIndex: raft.commitIndex,
    incarnation,
    address,
    dataDirectory,
    processId,
    voters: voters.length,
    members: formatMembers(view),
    membersWithoutAddress: formatMembersWithoutAddress(view),
    release: PROGRAM.release,
    problem: problem?.code ?? '',
    problemText: problem?.message ?? '',
    appliedIndex: store.appliedIndex,
    snapshotIndex: raft.snapshot?.index ?? 0,
    revision: store.revision,
    origin: store.epochs.origin,
    dataBytes: store.memory,
    fillingLeases: store.fillingLeases || undefined,
    historyBytes: store.sizes.historyBytes + store.sizes.compactedBytes,
    historyStartMs: store.compactedTimeMs ?? undefined,
    keys: store.keyCount,
    lastWriteMs: store.lastWriteMs ?? undefined,
    authEnabled: health.completeness.isAuthEnabled,
    dataLimitBytes: Number.isFinite(store.quota) ? store.quota : 0,
    timeout: describeTimeout(view),
    electionTimeoutMs: Math.ceil(estimateElectionMs(view)),
    ...(view.isThrottling === true && { isThrottling: true }),
    ...(store.isReadOnly && { isReadOnly: true }),
    ...(difference && { stateDifference: describeDifference(difference) }),
  };
}

/** Describes the timeout for a silent leader. The values are integers, which keeps the frequent message small. */
function describeTimeout({ config, raft: { detection } }: StatusView): LeaderTimeout {
  // `detection` has the measurements of the adaptive failure detector. Without that detector, the fixed timeout
  // applies.
  if (detection !== null) {
    return {
      ms: Math.round(detection.timeoutMs),
      fixedMsMin: 0,
      heartbeatMs: Math.round(detection.intervalMs),
      roundTripUs: Math.round(detection.roundTripMs * 1_000),
      longestDelayMs: Math.round(detection.longestDelayMs),
      wrongSuspicions: detection.wrongSuspicions,
    };
  }
  return {
    ms: Math.ceil(config.electionTimeoutMsMax),
    fixedMsMin: Math.ceil(config.electionTimeoutMsMin),
    heartbeatMs: 0,
    roundTripUs: 0,
    longestDelayMs: 0,
    wrongSuspicions: 0,
  };
}

/** An adaptive timeout fires long before the fixed timeout, so the estimate is then scaled down to the lower bound. */
function estimateElectionMs({ config, raft }: StatusView): number {
  const { adaptive, electionTimeoutMsMin, electionTimeoutMsMax } = config;
  return (
    raft.electionTimeoutMs * (adaptive === true ? electionTimeoutMsMin / electionTimeoutMsMax : 1)
  );
}

/** Returns the members and their addresses as `id=address,...`, like the setting NODES. */
function formatMembers({ raft, members, store }: StatusView): string {
  return allMembers(raft.membership)
    .flatMap((node) => {
      const [address] = members.addressesOf(store, node);
      return address === undefined ? [] : [`${node}=${address}`];
    })
    .join(',');
}

/** Only a learner can lack an address, because a node reports its address before it can be promoted. */
function formatMembersWithoutAddress({ raft, members, store }: StatusView): string | undefined {
  const { learners } = raft.membership;
  return (
    learners.filter((node) => members.addressesOf(store, node).length === 0).join() || undefined
  );
}

/** Returns the status with at most `entriesMax` of the newest log entries. `now` is the clock of the replica, in ms. */
export function buildStatus(view: StatusView, now: number, entriesMax: number): NodeStatus {
  const { config, raft, store, health } = view;
  const { role, election, snapshot } = raft;
  const { voters, learners } = raft.membership;
  return {
    node: config.nodeId,
    name: config.name,
    incarnation: config.incarnation,
    role: learners.includes(config.nodeId) ? 'learner' : role,
    term: raft.term,
    votedFor: raft.votedFor ?? 0,
    leader: raft.leader ?? 0,
    election: election ? { preVote: role === 'pre-candidate', granted: [...election] } : undefined,
    firstIndex: raft.firstIndex,
    lastIndex: raft.lastIndex,
    lastTerm: raft.lastTerm,
    durableIndex: raft.durableIndex,
    commitIndex: raft.commitIndex,
    appliedIndex: store.appliedIndex,
    snapshot: snapshot
      ? { index: snapshot.index, term: snapshot.term, bytes: snapshot.size }
      : undefined,
    timers: describeTimers(config, raft, now),
    log: describeLog(raft, entriesMax),
    peers: raft.progress().map(({ node, matchIndex, nextIndex, state, lastContactAt }) => {
      return { node, matchIndex, nextIndex, state, silentMs: Math.max(0, now - lastContactAt) };
    }),
    voters: [...voters],
    learners: [...learners],
    store: {
      revision: store.revision,
      compactedRevision: store.compactedRevision,
      keys: store.keyCount,
    },
    failure: health.failure?.message ?? '',
    transferTo: raft.transferTarget ?? 0,
    timeout: describeTimeout(view),
  };
}

function describeTimers(config: ReplicaConfig, raft: RaftView, now: number): TimerStatus[] {
  const { detection, electionTimeoutMs, leader } = raft;
  const durationsMs = new Map([
    ['election', electionTimeoutMs],
    ['heartbeat', detection?.intervalMs ?? config.heartbeatMs],
    ['transfer', electionTimeoutMs],
  ]);
  return raft.timers().map(({ name, due }) => {
    const leftMs = Math.max(0, due - now);
    // While a follower watches its leader, the detector's timeout replaces the election timeout.
    const usesDetector = name === 'election' && detection !== null && leader !== null;
    return usesDetector && leftMs < detection.timeoutMs + 1
      ? { name: 'suspicion', leftMs, spanMs: detection.timeoutMs }
      : { name, leftMs, spanMs: durationsMs.get(name) ?? 0 };
  });
}

function describeLog(raft: RaftView, entriesMax: number): LogCell[] {
  const { firstIndex, lastIndex } = raft;
  const after = Math.max(firstIndex - 1, lastIndex - entriesMax);
  if (after >= lastIndex) return [];
  return raft.entriesBetween(logIndex(after), lastIndex).map(describeEntry);
}

function describeEntry({ index, term, body }: Entry): LogCell {
  switch (body.kind) {
    case 'no-op':
      return { index, term, kind: body.kind, text: 'no-op' };
    case 'snapshot':
      return { index, term, kind: body.kind, text: 'snapshot' };
    case 'membership': {
      const { voters, learners } = body.membership;
      const learnersText = learners.length === 0 ? '' : `, learners ${learners.join(' ')}`;
      return { index, term, kind: body.kind, text: `voters ${voters.join(' ')}${learnersText}` };
    }
    case 'command':
      return { index, term, kind: body.kind, ...describeCommand(body.opening ?? body.text) };
  }
}

/**
 * A short description of a command. The description is cut from the command's text, without decoding: the dashboard
 * often asks for many entries, and decoding large values each time would be slow.
 */
function describeCommand(text: string): Omit<LogCell, 'index' | 'term' | 'kind'> {
  // Verifiers are password hashes, which must not be shown.
  const prefix = withoutVerifiers(text.slice(0, PARSED_CHARS_MAX));
  // A command is a JSON member, such as `"put":{"key":"a","value":"b"}`. A binary key has the name `key64`.
  const [, operation = '', rest = prefix] = /^"([^"]+)":(.*)$/s.exec(prefix) ?? [];
  const [, fullKey] = /"key(?:64)?":"((?:[^"\\]|\\.)*)/.exec(rest) ?? [];
  if (fullKey !== undefined) {
    const isRange = operation === 'delete' && rest.includes('"end');
    if (operation === 'delete' && !isRange && `"${fullKey}"` === JSON.stringify(FAILOVER_PROBE_KEY))
      return { operation: 'probe', text: 'a test write after a failover' };
    const key = shortenKey(fullKey) + (isRange ? '…' : '');
    const value = shorten(/"value":"((?:[^"\\]|\\.)*)/.exec(rest)?.[1] ?? '…', VALUE_CHARS_MAX);
    if (operation === 'put') return { operation, key, value, text: `put ${key} = ${value}` };
    if (operation === 'delete') return { operation, key, text: `delete ${key}` };
    if (operation === 'modify') {
      const [, add] = /,"add":(-?\d+)/.exec(rest) ?? [];
      return {
        operation,
        key,
        text: add === undefined ? `modify ${key}` : `increment ${key} by ${add}`,
      };
    }
    if (operation === 'txn') return { operation, key, text: `txn on ${key}` };
  }
  return { operation, text: shorten(`${operation} ${rest}`.trimStart(), TEXT_CHARS_MAX) };
}

/** Keeps the end of a long key, because such keys often share a prefix. */
function shortenKey(key: string): string {
  return key.length <= KEY_CHARS_MAX ? key : `…${key.slice(1 - KEY_CHARS_MAX)}`;
}

function shorten(text: string, lengthMax: number): string {
  return text.length <= lengthMax ? text : `${text.slice(0, lengthMax - 1)}…`;
}
