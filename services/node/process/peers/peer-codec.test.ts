/** Compares the codec with the one that is generated from peer.proto. Each field of a message has another value. */
import { logIndex, nodeId, term, type Message } from '../../../../core/raft/index.js';
import { emptyReply, emptyRequest } from '../../../../core/session/frames.js';
import { encodeEntries } from '../../../../core/storage/log/entry-line.js';
import { PeerMessage as Generated } from '../../../../proto/generated/relevo/v1/peer.js';
import { decodeEnvelope, encodeEnvelope } from '../../../../runtime/rpc/peer/envelope.js';
import { encodeReply, encodeRequest } from '../../../../runtime/rpc/session/codec.js';
import { MalformedMessage } from '../../../../runtime/rpc/transport/wire.js';
import type { PeerMessage } from '../../core/ports.js';
import { fromWire, toWire } from './peer-codec.js';

type Kind = NonNullable<Generated['kind']>;
type WithoutTerm<Each> = Each extends unknown ? Omit<Each, 'term'> : never;
type Case = readonly [PeerMessage, Generated];

const timing = { intervalMs: 25, sentAtUs: 2 ** 45, roundTripUs: 400 };
const index = logIndex(2 ** 53 - 1);
const position = { index, term: term(300) };
const entries = [{ index: logIndex(5), term: term(2), body: { kind: 'empty' } }] as const;
const lines = encodeEntries('0a1b2c3d', entries).bytes;
const LOG = { chainAt: () => '0a1b2c3d', linesBetween: () => lines };
const data = Uint8Array.of(1, 2, 3);
const membership = { voters: [nodeId(1), nodeId(200)], learners: [nodeId(3)] };
const [request, reply] = [emptyRequest(8, 1), emptyReply(9, 1)];
const refusal = { refusedIndex: logIndex(4), success: false, lost: true } as const;
const noRefusal = { refusedIndex: 0, hintIndex: 0, hintTerm: 0, lost: false, awaitsCommit: false };

const read = (bytes: Uint8Array): PeerMessage => fromWire(decodeEnvelope(bytes));

const raft = (message: WithoutTerm<Message>, $case: Kind['$case'], value: Kind['value']): Case => [
  { type: 'raft', message: { ...message, term: term(7) } },
  { term: 7, kind: { $case, value } as Kind },
];

const CASES: readonly Case[] = [
  raft({ type: 'pre-vote-request', last: position, hinted: true }, 'preVoteRequest', {
    lastIndex: index,
    lastTerm: 300,
    hinted: true,
  }),
  raft({ type: 'pre-vote-reply', granted: true, proposedTerm: term(8) }, 'preVoteReply', {
    granted: true,
    proposedTerm: 8,
  }),
  raft({ type: 'vote-request', last: position, transfer: true }, 'voteRequest', {
    lastIndex: index,
    lastTerm: 300,
    transfer: true,
  }),
  raft({ type: 'vote-reply', granted: true }, 'voteReply', { granted: true }),
  raft({ type: 'vote-reply', granted: false }, 'voteReply', { granted: false }),
  raft(
    {
      type: 'append-request',
      previous: position,
      entries,
      commitIndex: logIndex(3),
      confirmed: true,
    },
    'appendRequest',
    {
      previousIndex: index,
      previousTerm: 300,
      previousChain: '0a1b2c3d',
      commitIndex: 3,
      lines,
      confirmed: true,
    },
  ),
  raft({ type: 'append-reply', success: true, matchIndex: index }, 'appendReply', {
    success: true,
    matchIndex: index,
    ...noRefusal,
  }),
  raft(
    { type: 'append-reply', success: true, matchIndex: index, awaitsCommit: true },
    'appendReply',
    {
      success: true,
      matchIndex: index,
      ...noRefusal,
      awaitsCommit: true,
    },
  ),
  raft({ type: 'append-reply', ...refusal, hint: position }, 'appendReply', {
    awaitsCommit: false,
    ...refusal,
    matchIndex: 0,
    hintIndex: index,
    hintTerm: 300,
  }),
  raft({ type: 'heartbeat-request', commitIndex: index, round: 4 }, 'heartbeatRequest', {
    commitIndex: index,
    round: 4,
    intervalMs: 0,
    sentAtUs: 0,
    roundTripUs: 0,
  }),
  raft({ type: 'heartbeat-request', commitIndex: index, round: 4, timing }, 'heartbeatRequest', {
    commitIndex: index,
    round: 4,
    ...timing,
  }),
  raft({ type: 'heartbeat-reply', round: 4, matchIndex: index }, 'heartbeatReply', {
    round: 4,
    matchIndex: index,
    sentAtUs: 0,
  }),
  raft({ type: 'heartbeat-reply', round: 4, matchIndex: index, sentAtUs: 9 }, 'heartbeatReply', {
    round: 4,
    matchIndex: index,
    sentAtUs: 9,
  }),
  raft({ type: 'read-index-request', id: 4 }, 'readIndexRequest', { id: 4 }),
  raft({ type: 'read-index-reply', id: 4, index }, 'readIndexReply', {
    id: 4,
    confirmed: true,
    index,
  }),
  raft({ type: 'read-index-reply', id: 4, index: null }, 'readIndexReply', {
    id: 4,
    confirmed: false,
    index: 0,
  }),
  raft(
    { type: 'snapshot-chunk', snapshot: { ...position, size: 9, membership }, offset: 6, data },
    'snapshotChunk',
    { index, snapshotTerm: 300, size: 9, offset: 6, data, ...membership },
  ),
  raft({ type: 'snapshot-reply', index, offset: 6, installed: true }, 'snapshotReply', {
    index,
    offset: 6,
    installed: true,
  }),
  raft({ type: 'timeout-now' }, 'timeoutNow', {}),
  [
    { type: 'forward-request', id: 4, request },
    {
      term: 0,
      kind: { $case: 'forwardRequest', value: { id: 4, request: encodeRequest(request) } },
    },
  ],
  [
    { type: 'forward-reply', id: 4, reply },
    { term: 0, kind: { $case: 'forwardReply', value: { id: 4, reply: encodeReply(reply) } } },
  ],
  [{ type: 'leadership-request' }, { term: 0, kind: { $case: 'leadershipRequest', value: {} } }],
  [
    {
      type: 'state-hashes',
      hashes: [
        { index: 2 ** 40, hash: 2 ** 32 - 1 },
        { index: 7, hash: 0 },
      ],
    },
    {
      term: 0,
      kind: { $case: 'stateHashes', value: { indexes: [2 ** 40, 7], hashes: [2 ** 32 - 1, 0] } },
    },
  ],
];

test.each(CASES.map(([ours, theirs]) => [theirs.kind?.$case, ours, theirs] as const))(
  '%s has the bytes of the generated codec, and is read from them',
  (_kind, ours, theirs) => {
    const bytes = Generated.encode(theirs).finish();
    expect([...encodeEnvelope(toWire(ours, LOG))]).toEqual([...bytes]);
    expect(read(bytes)).toEqual(ours);
  },
);

test('fields of a later release are skipped', () => {
  const inner = [0x08, 1, 0x48, 5, 0xa2, 1, 1, 9];
  const bytes = Uint8Array.of(0x08, 7, 0x2a, inner.length, ...inner, 0xa2, 1, 1, 9);
  expect(read(bytes)).toEqual({
    type: 'raft',
    message: { type: 'vote-reply', term: 7, granted: true },
  });
});

test.each([
  ['no kind', [0x08, 7]],
  ['bytes instead of a number', [0x2a, 3, 0x0a, 1, 1]],
  ['a number instead of bytes', [0x7a, 2, 0x10, 1]],
  ['a field that ends after its message', [0x2a, 1, 0x08, 1]],
])('a message with %s is malformed', (_what, bytes) => {
  expect(() => read(Uint8Array.from(bytes))).toThrow(MalformedMessage);
});
