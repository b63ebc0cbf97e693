/** An unexpected error while a node reads or answers a request ends only that request. */
import { METHODS } from '#core/api/methods.js';
import { Outcome, RequestKind, type Reply } from '#core/envelope/frames.js';
import { StoredPair } from '#core/kv/data/stored-pair.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { copies, useCopies } from '#core/protobuf/index.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import type { EncodedRequest } from '#library/index.js';
import { LoneLeader } from '../testing/leader.js';

const PUT = encodeRequest('Put', { key: 'a', value: '2', prevKv: true });
const GET = encodeRequest('Range', { key: 'a' });
const STALE_GET = encodeRequest('Range', { key: 'a', serializable: true });
const LONG_RANGE = encodeRequest('Range', { key: '\0', rangeEnd: '\0' });
const WATCH = encodeRequest('Watch', { createRequest: { key: 'a' } });

function leaderWithKeys(): LoneLeader {
  const leader = new LoneLeader();
  for (const key of 'abcde') leader.ask(PUT.kind, encodeRequest('Put', { key, value: '1' }));
  return leader;
}

/**
 * Where a bug throws: when a key is decoded (`read`) or encoded (`write`), or when a stored pair goes into
 * a response (`copy`).
 */
type Step = 'read' | 'write' | 'copy';

function askWithBug(leader: LoneLeader, request: EncodedRequest, step: Step): Reply[] {
  const sound = copies;
  const encoded = Object.getOwnPropertyDescriptor(StoredPair.prototype, 'encoded') ?? {};
  const bug = (): never => {
    throw new RangeError('a bug that quotes a secret');
  };
  if (step === 'copy') Object.defineProperty(StoredPair.prototype, 'encoded', { get: bug });
  else useCopies({ ...sound, [step]: bug });
  try {
    return leader.askAll(request.kind, request);
  } finally {
    useCopies(sound);
    Object.defineProperty(StoredPair.prototype, 'encoded', encoded);
  }
}

test.each([
  ['a write', 'read', PUT],
  ['a write', 'copy', PUT],
  ['a read', 'read', GET],
  ['a read', 'copy', GET],
  ['a stale read', 'copy', STALE_GET],
  ['a long range', 'copy', LONG_RANGE],
  ['the position of a long range', 'write', LONG_RANGE],
  ['a watch', 'read', WATCH],
] as const)('%s, if the codec fails to %s', (_, step, request) => {
  const leader = leaderWithKeys();
  const replies = askWithBug(leader, request, step);
  expect(replies).toMatchObject([{ outcome: Outcome.unknown, code: 'internal', more: false }]);
  expect(replies[0]?.message).not.toContain('secret');
  expect(leader.reports.filter(({ type }) => type === 'request-error')).toHaveLength(1);
  expect(leader.ask(GET.kind, GET).outcome).toBe(Outcome.ok);
  const { waiting, reads } = leader.handler;
  expect([waiting, reads.openRanges, reads.watches.size]).toEqual([0, 0, 0]);
});

test('an open watch whose next message can not be encoded ends', () => {
  const leader = leaderWithKeys();
  const { id } = leader.ask(WATCH.kind, WATCH);
  const replies = askWithBug(leader, encodeRequest('Put', { key: 'a' }), 'copy');
  expect(replies).toMatchObject([{ outcome: Outcome.ok }, { id, code: 'internal' }]);
  expect(leader.handler.reads.watches.size).toBe(0);
});

test('a long read that cannot begin ends, and holds no memory', () => {
  const memory = new ClientMemory(1 << 20);
  let isBroken = false;
  const wallClockMs = (): number => {
    if (isBroken) throw new RangeError('a bug');
    return 0;
  };
  const leader = new LoneLeader(100, { clientMemory: memory, wallClockMs });
  isBroken = true;
  // A stale snapshot has no time from the leader, and reads this clock.
  const reply = leader.ask(RequestKind.staleRead, { method: METHODS.Snapshot.number });
  expect(reply).toMatchObject({ code: 'internal', more: false });
  expect([memory.bytes, leader.handler.waiting]).toEqual([0, 0]);
});

test('a transaction that is cut off is refused, and does not stop the node', () => {
  const txn = encodeRequest('Txn', { success: [{ requestPut: { key: 'a', value: '1' } }] });
  const reply = new LoneLeader().ask(txn.kind, { ...txn, payload: txn.payload.subarray(0, -1) });
  expect(reply).toMatchObject({ outcome: Outcome.refused, code: 'malformed' });
});
