/** What a node tells others about itself: its state for proxies, and its complete status for display. */
import type { Store } from '../../../../core/kv/index.js';
import {
  logIndex,
  type Entry,
  type Raft,
  type Role,
  allMembers,
} from '../../../../core/raft/index.js';
import { NodeRole, type LeaderTimeout, type NodeState } from '../../../../core/session/frames.js';
import { PROGRAM } from '../../../../core/session/versions.js';
import { withoutVerifiers } from '../../../../core/text/hidden-verifiers.js';
import type {
  ElectionStatus,
  LogCell,
  NodeStatus,
  TimerStatus,
} from '../../../../proto/generated/relevo/v1/status.js';
import type { NodeHealth } from '../health/node-health.js';
import { differenceText, type Difference } from '../health/state-check.js';
import type { Members } from '../members.js';
import type { ReplicaConfig } from '../replica-config.js';

/** How many characters of a command are parsed, and how many are shown: of its key, of its value, and of other commands. */
const TEXT_READ = 400;
const KEY_MAX = 100;
const VALUE_MAX = 24;
const TEXT_MAX = 60;

const ROLES: Readonly<Record<Role, NodeRole>> = {
  follower: NodeRole.follower,
  'pre-candidate': NodeRole.preCandidate,
  candidate: NodeRole.candidate,
  leader: NodeRole.leader,
};

/** What the state and the status are made from. Nothing here changes it. */
export interface StatusView {
  readonly config: ReplicaConfig;
  readonly raft: Raft;
  readonly store: Store;
  readonly health: Pick<NodeHealth, 'problem' | 'failure' | 'completeness'>;
  readonly members: Pick<Members, 'addressesOf'>;
  readonly difference: Difference | null;
}

/** The state that a node publishes to proxies. */
export function stateOf(view: StatusView): NodeState {
  const { config, raft, store, health, difference } = view;
  const { nodeId, name, incarnation, address, dataDirectory, processId } = config;
  const { release, protocolMin, protocolMax, formatMax } = config.program ?? PROGRAM;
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
    members: memberList(view),
    release,
    protocolMin,
    protocolMax,
    formatMax,
    problem: problem?.code ?? '',
    problemText: problem?.message ?? '',
    appliedIndex: store.appliedIndex,
    snapshotIndex: raft.snapshot?.index ?? 0,
    revision: store.revision,
    origin: store.epochs.origin,
    formatLevel: store.formatLevel,
    dataBytes: store.memory,
    authEnabled: health.completeness.knowsRights ? store.auth.enabled : undefined,
    dataLimitBytes: Number.isFinite(store.quota) ? store.quota : 0,
    timeout: leaderTimeoutOf(view),
    electionTimeoutMs: Math.ceil(electionMsOf(view)),
    ...(difference && { stateDifference: differenceText(difference) }),
  };
}

/** Whole numbers, because a node sends them ten times a second. */
function leaderTimeoutOf({ config, raft: { detection } }: StatusView): LeaderTimeout {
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

/** A timeout that adapts begins an election long before the timers do, so their shortest time is enough. */
function electionMsOf({ config, raft }: StatusView): number {
  const { adaptive, electionTimeoutMsMin, electionTimeoutMsMax } = config;
  return (
    raft.electionTimeoutMs * (adaptive === true ? electionTimeoutMsMin / electionTimeoutMsMax : 1)
  );
}

function memberList({ raft, members, store }: StatusView): string {
  return allMembers(raft.membership)
    .flatMap((node) => {
      const [address] = members.addressesOf(store, node);
      return address === undefined ? [] : [`${node}=${address}`];
    })
    .join(',');
}

/** `now`: the clock of the replica, ms. `cells`: the maximum number of log entries; the newest are shown. */
export function statusOf(view: StatusView, now: number, cells: number): NodeStatus {
  const { config, raft, store, health } = view;
  const { voters, learners } = raft.membership;
  return {
    node: config.nodeId,
    name: config.name,
    incarnation: config.incarnation,
    role: learners.includes(config.nodeId) ? 'learner' : raft.role,
    term: raft.term,
    votedFor: raft.votedFor ?? 0,
    leader: raft.leader ?? 0,
    election: electionStatus(raft),
    firstIndex: raft.firstIndex,
    lastIndex: raft.lastIndex,
    lastTerm: raft.lastTerm,
    durableIndex: raft.durableIndex,
    commitIndex: raft.commitIndex,
    appliedIndex: store.appliedIndex,
    snapshot: snapshotStatus(raft),
    timers: timerStatuses(config, raft, now),
    log: logCells(raft, cells),
    peers: raft.progress().map(({ node, matchIndex, nextIndex, state, lastHeard }) => {
      return { node, matchIndex, nextIndex, state, silentMs: Math.max(0, now - lastHeard) };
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
    timeout: leaderTimeoutOf(view),
  };
}

function electionStatus({ election, role }: Raft): ElectionStatus | undefined {
  if (election === null) return undefined;
  return { preVote: role === 'pre-candidate', granted: [...election] };
}

function snapshotStatus({ snapshot }: Raft): NodeStatus['snapshot'] {
  if (snapshot === null) return undefined;
  const { index, term, size } = snapshot;
  return { index, term, bytes: size };
}

function timerStatuses(config: ReplicaConfig, raft: Raft, now: number): TimerStatus[] {
  const { detection, electionTimeoutMs, leader } = raft;
  const spans = new Map([
    ['election', electionTimeoutMs],
    ['heartbeat', detection?.intervalMs ?? config.heartbeatMs],
    ['transfer', electionTimeoutMs],
  ]);
  return raft.timers().map(({ name, due }) => {
    const leftMs = Math.max(0, due - now);
    // While a follower watches its leader, the detector's timeout replaces the election timeout.
    const isWatching = name === 'election' && detection !== null && leader !== null;
    return isWatching && leftMs < detection.timeoutMs + 1
      ? { name: 'suspicion', leftMs, spanMs: detection.timeoutMs }
      : { name, leftMs, spanMs: spans.get(name) ?? 0 };
  });
}

function logCells(raft: Raft, cells: number): LogCell[] {
  const { firstIndex, lastIndex } = raft;
  const after = Math.max(firstIndex - 1, lastIndex - cells);
  if (after >= lastIndex) return [];
  return raft.entriesBetween(logIndex(after), lastIndex).map(cellOf);
}

function cellOf({ index, term, body }: Entry): LogCell {
  switch (body.kind) {
    case 'empty':
      return { index, term, kind: body.kind, text: "a new leader's first" };
    case 'snapshot':
      return { index, term, kind: body.kind, text: 'snapshot' };
    case 'membership': {
      const { voters, learners } = body.membership;
      const others = learners.length === 0 ? '' : `, learners ${learners.join(' ')}`;
      return { index, term, kind: body.kind, text: `voters ${voters.join(' ')}${others}` };
    }
    case 'command':
      return { index, term, kind: body.kind, ...describeCommand(body.opening ?? body.text) };
  }
}

/**
 * A short description of a command. It is taken from the text without decoding it: the dashboard often asks for many
 * entries, and decoding large values each time would be slow.
 */
function describeCommand(text: string): Omit<LogCell, 'index' | 'term' | 'kind'> {
  const start = withoutVerifiers(text.slice(0, TEXT_READ));
  const [, operation = '', rest = start] = /^"([^"]+)":(.*)$/s.exec(start) ?? [];
  const [, fullKey] = /"key(?:64)?":"((?:[^"\\]|\\.)*)/.exec(rest) ?? [];
  if (fullKey !== undefined) {
    const isRange = operation === 'delete' && rest.includes('"end');
    const key = shortKey(fullKey) + (isRange ? '…' : '');
    const value = shortened(/"value":"((?:[^"\\]|\\.)*)/.exec(rest)?.[1] ?? '…', VALUE_MAX);
    if (operation === 'put') return { operation, key, value, text: `put ${key} = ${value}` };
    if (operation === 'delete') return { operation, key, text: `delete ${key}` };
    if (operation === 'txn') return { operation, key, text: `txn on ${key}` };
  }
  return { operation, text: shortened(`${operation} ${rest}`.trimStart(), TEXT_MAX) };
}

/** Long keys differ at their ends. */
function shortKey(key: string): string {
  return key.length <= KEY_MAX ? key : `…${key.slice(1 - KEY_MAX)}`;
}

function shortened(text: string, most: number): string {
  return text.length <= most ? text : `${text.slice(0, most - 1)}…`;
}
