import { encode, MalformedMessage } from '#core/protobuf/index.js';
import {
  EventType,
  LeaderRequest,
  LeaderResponse,
  LeaseGrantResponse,
  LockRequest,
  LockResponse,
  RangeResponse,
  ResignRequest,
  TxnResponse,
  WatchResponse,
} from '#proto/generated/messages.js';
import { RecordedCall } from '../testing/recorded-call.js';
import { LOCKS_AND_ELECTIONS } from './locks-and-elections.js';
import { ProcedureCall } from './procedure.js';

const openCall = (method: keyof typeof LOCKS_AND_ELECTIONS): RecordedCall =>
  new RecordedCall(
    (ports) => new ProcedureCall(ports, (request) => LOCKS_AND_ELECTIONS[method](request)),
  );

function lock(lease: number): RecordedCall {
  const call = openCall('Lock');
  call.request(LockRequest, { name: 'a', lease });
  return call;
}

test('a candidate without a lease gets one, and reads again when its watch is compacted', () => {
  const call = lock(0);
  expect(call.sent).toMatchObject([{ method: 'LeaseGrant', request: { TTL: 60 } }]);
  call.respond(LeaseGrantResponse, { ID: 2n ** 63n - 1n });
  call.respond(TxnResponse, { header: { revision: 5 }, succeeded: true });
  const key = 'a/7fffffffffffffff';
  expect(call.sent.at(-1)?.request).toMatchObject({ maxCreateRevision: 5, limit: 2 });
  call.respond(RangeResponse, { kvs: [{ key }, { key: 'a/1' }] });
  expect(call.watches).toEqual(['watch 4']);
  call.respond(WatchResponse, { canceled: true, compactRevision: 9 }, 4);
  call.respond(RangeResponse, { header: { revision: 9 }, kvs: [{ key }] });
  expect(call.responses(LockResponse)).toMatchObject([{ header: { revision: 9 }, key }]);
  expect(call.ended).toBeNull();
});

test('a call that is cancelled while its key is put waits for that, and deletes only what it has put', () => {
  const call = lock(7);
  call.tell('cancelled');
  call.respond(TxnResponse, { header: { revision: 5 }, succeeded: true });
  const request = {
    compare: [{ key: 'a/7', modRevision: 5 }],
    success: [{ requestDeleteRange: { key: 'a/7' } }],
  };
  expect(call.sent).toMatchObject([{ isDetached: true }, { isDetached: true, request }]);
  call.fail(call.sent[1]?.id ?? 0, 'timeout');
  expect(call.ended?.code).toBe('cancelled');
});

test('a cancelled call leaves the key of an earlier call with the same lease', () => {
  const call = lock(7);
  call.respond(TxnResponse, { succeeded: false });
  call.tell('cancelled');
  expect(call.sent.map(({ method }) => method)).toEqual(['Txn', 'Range']);
  expect(call.ended?.code).toBe('cancelled');
});

test('a candidate that cannot read a response deletes its key, and only then throws', () => {
  const call = lock(7);
  call.respond(TxnResponse, { header: { revision: 5 }, succeeded: true });
  const result = { outcome: 'ok', payload: Uint8Array.of(0xff) } as const;
  call.machine.handle({ type: 'result', id: call.sent.at(-1)?.id ?? 0, result }, 0);
  expect(call.sent.at(-1)?.request).toMatchObject({
    success: [{ requestDeleteRange: { key: 'a/7' } }],
  });
  expect(() => call.respond(TxnResponse, {})).toThrow(MalformedMessage);
});

test("the errors have etcd's texts", () => {
  const expired = lock(7);
  expired.respond(TxnResponse, { header: { revision: 5 }, succeeded: true });
  expired.respond(RangeResponse, {});
  expired.respond(TxnResponse, {});
  const resign = openCall('Resign');
  resign.request(ResignRequest, {});
  expect([expired.ended?.message, resign.ended?.message]).toEqual([
    'mutex: session is expired',
    '"leader" field must be provided',
  ]);
});

test('an observer gets each value of the leader once, also if it reads again after a compaction', () => {
  const call = openCall('Observe');
  const leader = (value: string, modRevision: number) => ({
    header: { revision: 9 },
    kvs: [{ key: 'a/1', value, modRevision }],
  });
  const compact = (): void => {
    const watch = Number(call.watches.at(-1)?.replace('watch ', ''));
    call.respond(WatchResponse, { canceled: true, compactRevision: 9 }, watch);
  };
  call.request(LeaderRequest, { name: 'a' });
  call.respond(RangeResponse, leader('first', 5));
  compact();
  call.respond(RangeResponse, leader('first', 5));
  compact();
  call.respond(RangeResponse, leader('second', 8));
  expect(call.responses(LeaderResponse).map(({ kv }) => kv?.value)).toEqual(['first', 'second']);
});

test('an observer follows the first candidate until its key is deleted, as fast as its client reads', () => {
  const call = openCall('Observe');
  const notify = (id: number, ...events: object[]): void =>
    call.machine.handle({ type: 'message', id, payload: encode(WatchResponse, { events }) }, 0);
  const put = (key: string, modRevision: number) => ({ kv: { key, modRevision } });
  const observed = () => call.responses(LeaderResponse).map(({ kv }) => kv?.modRevision);
  call.request(LeaderRequest, { name: 'a' });
  call.respond(RangeResponse, { header: { revision: 9 } });
  notify(2);
  call.hasRoom = false;
  notify(2, put('a/1', 10), put('a/2', 11), put('a/1', 12));
  expect(observed()).toEqual([10]);
  call.hasRoom = true;
  call.tell('drained');
  // This is a late message of the cancelled watch.
  notify(2, put('a/1', 13));
  notify(5, put('a/1', 13), { ...put('a/1', 14), type: EventType.DELETE });
  expect([observed(), call.startRevisions]).toEqual([
    [10, 12, 13],
    [10, 13],
  ]);
  expect(call.watches).toEqual(['watch 2', 'taken 2', 'cancel 2', 'watch 5', 'cancel 5']);
  expect(call.sent.map(({ method }) => method)).toEqual(['Range', 'Range']);
});

test('a candidate keeps the place of an earlier call with the same lease', () => {
  const call = lock(7);
  call.respond(TxnResponse, { succeeded: false });
  call.respond(RangeResponse, { kvs: [{ lease: 7, createRevision: 3 }] });
  call.respond(TxnResponse, { header: { revision: 9 }, succeeded: true });
  expect(call.sent.at(-1)?.request).toMatchObject({ maxCreateRevision: 3 });
});
