/** Valid frames of the pipelined session. */
import { Position } from '../../../proto/generated/messages.js';
import {
  NodeRole,
  Outcome,
  RequestKind,
  type NodeState,
  type Reply,
  type ErrorCode,
  type Request,
  type Welcome,
} from '../../../core/session/frames.js';
import type { Random } from '../../../simulator/cluster/random.js';
import { noise } from '../mutations/bytes.js';
import { someBytes, someEncodedRequest, someResponseBytes } from './payloads.js';

const CODES: readonly ErrorCode[] = [
  ...(['no-leader', 'not-leader', 'overloaded', 'timeout', 'stopping', 'leader-changed'] as const),
  ...(['too-large', 'malformed', 'session-expired', 'session-full', 'revision-compacted'] as const),
];

const someCount = (random: Random): number =>
  random.pick([
    0,
    1,
    random.below(20),
    random.below(1 << 20),
    2 ** 40 + random.below(99),
    2 ** 53 - 1,
  ]);

export function someRequest(random: Random, id = random.integer(1, 12)): Request {
  const { kind, method, payload } = someEncodedRequest(random);
  return {
    id,
    kind: random.chance(0.5) ? kind : random.below(Object.keys(RequestKind).length + 2),
    method: random.chance(0.9) ? method : random.below(100),
    session: random.pick([0, 3, 7, someCount(random)]),
    sequence: random.pick([0, 1, random.below(9), someCount(random)]),
    lowestAwaited: random.below(5),
    timeoutMs: random.pick([0, 0, 1, 500, 30_000]),
    minRevision: random.pick([0, 0, 0, 1, 5, someCount(random)]),
    payload: random.chance(0.9) ? payload : noise(random, 30),
    credit: random.pick([0, 0, 1, 2, 2 ** 32 - 1]),
  };
}

export function someReply(random: Random, id = random.integer(1, 12)): Reply {
  const outcome = random.pick(Object.values(Outcome));
  const ok = outcome === Outcome.ok;
  return {
    id,
    outcome,
    payload: ok ? someResponseBytes(random) : new Uint8Array(0),
    code: ok ? '' : random.pick(CODES),
    message: ok ? '' : 'it could not be done; send it again',
    session: random.pick([0, 0, 7, someCount(random)]),
    servedBy: random.integer(0, 3),
    linearizable: random.chance(0.5),
    more: random.chance(0.1),
    leader: random.integer(0, 3),
    number: random.pick([0, 0, 1, random.below(9)]),
    position: random.chance(0.9) ? new Uint8Array(0) : someBytes(random, Position),
  };
}

export function someState(random: Random, nodeId = random.integer(1, 3)): NodeState {
  const applied = random.below(50);
  return {
    nodeId,
    name: random.pick(['ada', 'bob', 'cy']),
    role: random.pick(Object.values(NodeRole)),
    term: random.below(6),
    leader: random.integer(0, 3),
    lastIndex: applied + random.below(5),
    commitIndex: applied,
    appliedIndex: applied,
    snapshotIndex: 0,
    revision: applied + 1,
    problem: random.chance(0.9) ? '' : 'disk-full',
    problemText: '',
    incarnation: 'i1',
    address: '127.0.0.1:6787',
    voters: 3,
    members: random.pick(['', '1=a:1,2=b:2']),
    dataDirectory: 'data/ada',
    processId: random.below(1 << 16),
    release: random.pick(['', '0.1.0']),
    protocolMin: 1,
    protocolMax: random.below(3),
    formatMax: random.below(3),
    formatLevel: random.below(3),
    dataBytes: random.below(3),
    dataLimitBytes: random.below(3),
    authEnabled: random.chance(0.5),
  };
}

export function someWelcome(random: Random): Welcome {
  return {
    protocol: 1,
    clusterId: 'a1b2c3d4',
    name: 'ada',
    nodeId: random.integer(0, 3),
    requestsMax: random.pick([0, 1, 4, 8_192]),
    bytesMax: random.pick([0, 1, 1 << 24]),
    sessionTimeoutMs: random.pick([0, 1, 300, 60_000]),
    release: random.pick(['', '0.1.0']),
  };
}
