/** Each field of a message has another value, so a field that is lost or swapped on the way shows. */
import { logIndex, nodeId, term, type Message } from '#core/raft/index.js';
import { emptyReply, emptyRequest } from '#core/envelope/frames.js';
import { encodeEntries } from '#core/storage/log/entry-line.js';
import { PeerMessage as Generated } from '#proto/generated/relevo/v1/peer.js';
import { decodePeerFrame, encodePeerFrame } from '#runtime/rpc/peer/codec.js';
import { MalformedMessage } from '#core/protobuf/index.js';
import type { ClockNote } from '#services/replica/clock.js';
import type { PeerMessage } from '#services/replica/ports.js';
import { fromWire, toWire } from './peer-codec.js';

type WithoutTerm<Each> = Each extends unknown ? Omit<Each, 'term'> : never;

const timing = { intervalMs: 25, sentAtUs: 2 ** 45, roundTripUs: 400 };
const index = logIndex(2 ** 53 - 1);
const position = { index, term: term(300) };
const entries = [{ index: logIndex(5), term: term(2), body: { kind: 'no-op' } }] as const;
const lines = encodeEntries('0a1b2c3d', entries).bytes;
const LOG = { chainAt: () => '0a1b2c3d', linesBetween: () => lines };
const data = Uint8Array.of(1, 2, 3);
const membership = { voters: [nodeId(1), nodeId(200)], learners: [nodeId(3)] };
const [request, reply] = [emptyRequest(8, 1), emptyReply(9, 1)];
const refusal = { refusedIndex: logIndex(4), success: false, lost: true } as const;

const read = (bytes: Uint8Array): PeerMessage => fromWire(decodePeerFrame(bytes));

const RAFT: readonly WithoutTerm<Message>[] = [
  { type: 'pre-vote-request', last: position, hinted: true },
  { type: 'pre-vote-reply', granted: true, proposedTerm: term(8) },
  { type: 'vote-request', last: position, transfer: true },
  { type: 'vote-reply', granted: true },
  { type: 'vote-reply', granted: false },
  {
    type: 'append-request',
    previous: position,
    entries,
    commitIndex: logIndex(3),
    confirmed: true,
  },
  { type: 'append-request', previous: position, entries: [], commitIndex: logIndex(3) },
  { type: 'append-reply', success: true, matchIndex: index },
  { type: 'append-reply', success: true, matchIndex: index, awaitsCommit: true },
  { type: 'append-reply', ...refusal, hint: position },
  { type: 'heartbeat-request', commitIndex: index, round: 4 },
  { type: 'heartbeat-request', commitIndex: index, round: 4, timing },
  { type: 'heartbeat-reply', round: 4, matchIndex: index },
  { type: 'heartbeat-reply', round: 4, matchIndex: index, sentAtUs: 9 },
  { type: 'heartbeat-reply', round: 4, matchIndex: index, unready: true },
  { type: 'read-index-request', id: 4 },
  { type: 'read-index-request', id: 4, dueKeys: ['token', '\0\xff'] },
  { type: 'read-index-reply', id: 4, index, timeMs: 1.8e12 },
  { type: 'read-index-reply', id: 4, index: logIndex(0), timeMs: 0 },
  { type: 'read-index-reply', id: 4, index: null, timeMs: 1.8e12 },
  { type: 'snapshot-chunk', snapshot: { ...position, size: 9, membership }, offset: 6, data },
  { type: 'snapshot-reply', index, offset: 6, installed: true },
  { type: 'timeout-now' },
];

const report = { type: 'report', wallClockMs: 1.8e12, offsetMs: 1.7e12 } as const;
const CLOCK_NOTES: readonly ClockNote[] = [
  { type: 'question', askedAtUs: 5 },
  { type: 'question', askedAtUs: 5, verdict: { isRight: true, offsetMs: 6 } },
  { type: 'question', askedAtUs: 5, verdict: { isRight: false, offsetMs: 0 } },
  { ...report, standing: 'unknown' },
  { ...report, standing: 'right', askedAtUs: 0 },
  { ...report, standing: 'wrong', askedAtUs: 5 },
];
const heartbeat = { type: 'heartbeat-reply', term: term(7), round: 4, matchIndex: index } as const;

const MESSAGES: readonly PeerMessage[] = [
  ...CLOCK_NOTES.map((clock): PeerMessage => ({ type: 'raft', message: heartbeat, clock })),
  ...RAFT.map((each): PeerMessage => ({ type: 'raft', message: { ...each, term: term(7) } })),
  { type: 'forward-request', id: 4, request },
  { type: 'forward-reply', id: 4, reply },
  { type: 'leadership-request' },
  {
    type: 'state-hashes',
    hashes: [
      { index: 2 ** 40, hash: 2 ** 32 - 1 },
      { index: 7, hash: 0 },
    ],
  },
];

test.each(MESSAGES.map((message) => [toWire(message, LOG).kind?.$case, message] as const))(
  '%s has the bytes that the default writer of ts-proto makes, and is read from them',
  (_kind, message) => {
    const bytes = Generated.encode(toWire(message, LOG)).finish();
    expect([...encodePeerFrame(toWire(message, LOG))]).toEqual([...bytes]);
    expect(read(bytes)).toEqual(message);
  },
);

test('a field with the wrong wire type is skipped, so it grants no vote', () => {
  expect(read(Uint8Array.of(0x2a, 3, 0x0a, 1, 1))).toHaveProperty('message.granted', false);
});

test('fields of a later release are skipped', () => {
  const inner = [0x08, 1, 0x48, 5, 0xa2, 1, 1, 9];
  const bytes = Uint8Array.of(0x08, 7, 0x2a, inner.length, ...inner, 0xa2, 6, 1, 9);
  expect(read(bytes)).toEqual({
    type: 'raft',
    message: { type: 'vote-reply', term: 7, granted: true },
  });
});

test.each([
  ['no kind', [0x08, 7]],
  ['a term of 2^53', [0x08, ...Array<number>(7).fill(0x80), 0x10, 0x2a, 0]],
  ['a list that ends within a number', [0x62, 5, 0x1a, 1, 0x80, 0x10, 0]],
  ['a number instead of bytes', [0x7a, 2, 0x10, 1]],
  ['a field that ends after its message', [0x2a, 1, 0x08, 1]],
])('a message with %s is malformed', (_what, bytes) => {
  expect(() => read(Uint8Array.from(bytes))).toThrow(MalformedMessage);
});
