/**
 * Frames of the session, as a decoder may return them. Most fields have a usual value, and a few have an extreme one.
 */
import fc, { type Arbitrary } from 'fast-check';
import { ALL_METHODS, type NodeMethodName } from '#core/api/methods.js';
import { encode, type MessageType } from '#core/protobuf/index.js';
import { anyMessage } from '#core/protobuf/testing/arbitraries.js';
import {
  NO_BYTES,
  NodeRole,
  Outcome,
  RequestKind,
  type NodeState,
  type Reply,
  type Request,
  type Welcome,
} from '#core/envelope/frames.js';
import { Position } from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { SECRET } from '../../attacker/inputs/hostile.js';
import { hostileTexts, weighted } from './mutations.js';

const EXTREMES = [0, 1, 255, 65_536, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1, 2 ** 40, 2 ** 53 - 1];

/** Mostly one of the usual values, and sometimes an extreme one of this many bits. */
function numbers(bits: number): (...usual: number[]) => Arbitrary<number> {
  const extremes = fc.constantFrom(...EXTREMES.filter((each) => each < 2 ** bits));
  return (...usual) => weighted([20, fc.constantFrom(...usual)], [1, extremes]);
}

export const count = numbers(53);
const uint32 = numbers(32);
const enumValue = numbers(31);
const text = (...usual: string[]) => weighted([20, fc.constantFrom(...usual)], [1, hostileTexts]);
const rarely = fc.nat(9).map((draw) => draw === 9);

export const upTo = (max: number): number[] => Array.from({ length: max + 1 }, (_, at) => at);

/** Few keys and small numbers, so that most requests are valid. */
const SCALARS = {
  bytes: fc.constantFrom('', '', 'a', 'a', 'b\xff', 'c', 'k\xe2\x82\xacy', '\0', SECRET),
  string: fc.constantFrom('', 'root', 'ada', 'status', 'é'),
  bool: rarely,
  enum: fc.constantFrom(0, 0, 0, 1, 2),
  int64: fc.constantFrom(0, 0, 0, 0, 1, 2, 29),
  uint64: fc.nat(2),
  id: fc.constantFrom(0, 0, 0, 7, -1, 2n ** 63n - 1n, -(2n ** 63n)),
};

const encoded = (type: MessageType): Arbitrary<Uint8Array> =>
  anyMessage(type, SCALARS).map((message) => encode(type, message as object).slice());

const NODE_METHODS = ALL_METHODS.filter(({ route }) => route !== 'proxy');

/**
 * Draws from the table of methods, so a new method is fuzzed without an edit here. Half of the draws are about keys.
 */
function ofAnyMethod<Value>(
  make: (method: (typeof NODE_METHODS)[number]) => Arbitrary<Value>,
): Arbitrary<Value> {
  const ofKeys = NODE_METHODS.filter(({ path }) => path.startsWith('/etcdserverpb.KV/'));
  return fc.oneof(fc.oneof(...ofKeys.map(make)), fc.oneof(...NODE_METHODS.map(make)));
}

export const encodedRequests = ofAnyMethod(({ name, request }) =>
  fc.tuple(anyMessage(request, SCALARS), rarely).map(([message, acceptsStale]) => {
    const made = encodeRequest(name as NodeMethodName, message as object, acceptsStale);
    return { ...made, payload: made.payload.slice() };
  }),
);

export const encodedResponses = ofAnyMethod(({ response }) => encoded(response));

const ids = count(...upTo(12).slice(1));

const anyContents = fc.record({
  kind: enumValue(...upTo(Object.keys(RequestKind).length + 1)),
  method: uint32(...upTo(99)),
  payload: fc.uint8Array({ maxLength: 30 }),
});

/** Half of them have a kind that may not fit their method. */
const contents = weighted(
  [5, encodedRequests],
  [4, fc.tuple(encodedRequests, anyContents).map(([valid, { kind }]) => ({ ...valid, kind }))],
  [1, anyContents],
);

export const requests: Arbitrary<Request> = fc
  .tuple(
    contents,
    fc.record({
      id: ids,
      session: count(0, 0, 3, 7),
      sequence: count(0, 0, 1, 1, 2, 8),
      lowestAwaited: count(0, 0, 1, 4),
      timeoutMs: uint32(0, 0, 1, 500, 30_000),
      minRevision: count(0, 0, 0, 1, 5),
      credit: uint32(0, 0, 1, 2, 2 ** 32 - 1),
    }),
  )
  .map(([content, envelope]) => ({ ...envelope, ...content }));

const CODES = [
  ...['no-leader', 'not-leader', 'overloaded', 'timeout', 'stopping', 'leader-changed'],
  ...['too-large', 'malformed', 'session-expired', 'session-full', 'revision-compacted'],
];

const results = weighted<Pick<Reply, 'outcome' | 'payload' | 'code' | 'message'>>(
  [1, encodedResponses.map((payload) => ({ outcome: Outcome.ok, payload, code: '', message: '' }))],
  [
    2,
    fc.record({
      outcome: enumValue(Outcome.notDone, Outcome.refused, Outcome.unknown),
      payload: fc.constant(NO_BYTES),
      code: text(...CODES),
      message: text('it could not be done; send it again'),
    }),
  ],
);

export const replies: Arbitrary<Reply> = fc
  .tuple(
    results,
    fc.record({
      id: count(1, 1, 1, 2, 2, 3, 4, 5, 12),
      session: count(0, 0, 7),
      servedBy: uint32(0, 1, 2, 3),
      linearizable: fc.boolean(),
      more: rarely,
      leader: uint32(0, 1, 2, 3),
      number: uint32(0, 0, 1, 2, 8),
      position: weighted([9, fc.constant(NO_BYTES)], [1, encoded(Position)]),
    }),
  )
  .map(([result, envelope]) => ({ ...envelope, ...result }));

const indexes = count(0, 1, 20, 49);

export const statesOf = (nodeId: number): Arbitrary<NodeState> =>
  fc.record({
    nodeId: uint32(nodeId),
    name: text('ada', 'bob', 'cy'),
    role: enumValue(...Object.values(NodeRole), NodeRole.leader),
    term: count(...upTo(5)),
    leader: uint32(0, 1, 2, 3, nodeId),
    lastIndex: indexes,
    commitIndex: indexes,
    appliedIndex: indexes,
    snapshotIndex: count(0),
    revision: indexes,
    problem: weighted([9, text('')], [1, text('disk-full')]),
    problemText: text(''),
    incarnation: text('i1'),
    address: text('127.0.0.1:6787'),
    voters: uint32(3),
    members: text('', '1=a:1,2=b:2'),
    dataDirectory: text('data/ada'),
    processId: uint32(4_711),
    release: text('', '0.1.0'),
    dataBytes: count(0, 1, 2),
    dataLimitBytes: count(0, 1, 2),
    authEnabled: fc.boolean(),
  });

export const WELCOME: Welcome = {
  protocol: 1,
  clusterId: 'c',
  name: 'n',
  nodeId: 1,
  requestsMax: 0,
  bytesMax: 0,
  sessionTimeoutMs: 60_000,
  release: '',
};

export const welcomes: Arbitrary<Welcome> = fc.record({
  protocol: uint32(1),
  clusterId: text('a1b2c3d4'),
  name: text('ada'),
  nodeId: uint32(0, 1, 2, 3),
  requestsMax: uint32(0, 1, 4, 8_192),
  bytesMax: uint32(0, 1, 1 << 24),
  sessionTimeoutMs: uint32(0, 1, 300, 60_000),
  release: text('', '0.1.0'),
});
