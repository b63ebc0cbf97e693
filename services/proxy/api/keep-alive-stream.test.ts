import { MalformedMessage } from '#core/protobuf/index.js';
import {
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  RenewLeasesResponse,
} from '#proto/generated/messages.js';
import { RecordedCall } from '../testing/recorded-call.js';
import { KeepAliveStream } from './keep-alive-stream.js';

function streamWith(requests: number, hasBatches = false): RecordedCall {
  const call = new RecordedCall((ports) => new KeepAliveStream(ports, hasBatches));
  for (let ID = 1; ID <= requests; ID++) call.request(LeaseKeepAliveRequest, { ID });
  return call;
}

test('in front of etcd, requests wait while 64 are in flight, or the client does not read', () => {
  const call = streamWith(65);
  expect(call.machine.acceptsRequests).toBe(false);
  call.hasRoom = false;
  call.respond(LeaseKeepAliveResponse, { ID: 1 }, 1);
  expect(call.machine.acceptsRequests).toBe(false);
  call.tell('drained');
  expect(call.machine.acceptsRequests).toBe(true);
});

test('the stream ends after the response to its last request', () => {
  const call = streamWith(1);
  call.tell('requests-ended');
  expect(call.ended).toBeUndefined();
  call.respond(LeaseKeepAliveResponse, { ID: 1, TTL: 5 });
  expect([call.responses(LeaseKeepAliveResponse), call.ended]).toMatchObject([[{ TTL: 5 }], null]);
});

test('an error ends the stream, and no response follows it', () => {
  const call = streamWith(2);
  call.fail(1, 'no-leader');
  call.respond(LeaseKeepAliveResponse, { ID: 2 });
  expect([call.ended?.code, call.written]).toEqual(['leader-required', []]);
});

test('a response waits for those before it', () => {
  const call = streamWith(3);
  call.fail(3, 'permission-denied');
  call.respond(LeaseKeepAliveResponse, { ID: 2 }, 2);
  expect([call.written, call.ended]).toEqual([[], undefined]);
  call.respond(LeaseKeepAliveResponse, { ID: 1 }, 1);
  expect(call.responses(LeaseKeepAliveResponse)).toMatchObject([{ ID: 1 }, { ID: 2 }]);
  expect(call.ended?.code).toBe('permission-denied');
});

const sentOf = ({ sent }: RecordedCall) => sent.map(({ method, request }) => [method, request]);

test('requests that come while one is in flight follow in one batch, and each gets its response in order', () => {
  const call = streamWith(3, true);
  call.tell('requests-ended');
  call.respond(LeaseKeepAliveResponse, { header: { revision: 6 }, ID: 1, TTL: 5 });
  expect(sentOf(call)).toEqual([
    ['LeaseKeepAlive', { ID: 1 }],
    ['RenewLeases', { leases: [{ ID: 2 }, { ID: 3 }] }],
  ]);
  expect(call.ended).toBeUndefined();
  const leases = [{ ID: 2 }, { ID: 3, TTL: 9 }];
  call.respond(RenewLeasesResponse, { header: { revision: 7 }, leases });
  expect(call.responses(LeaseKeepAliveResponse)).toMatchObject([
    { header: { revision: 6 }, ID: 1, TTL: 5 },
    { header: { revision: 7 }, ID: 2, TTL: 0 },
    { header: { revision: 7 }, ID: 3, TTL: 9 },
  ]);
  expect(call.ended).toBeNull();
});

test('requests wait while the next batch is full', () => {
  expect(streamWith(500, true).machine.acceptsRequests).toBe(true);
  expect(streamWith(501, true).machine.acceptsRequests).toBe(false);
});

test('if a batch is refused, the leases before the forbidden one are renewed', () => {
  const call = streamWith(4, true);
  call.respond(LeaseKeepAliveResponse, { ID: 1 });
  call.fail(2, 'permission-denied');
  call.respond(LeaseKeepAliveResponse, { ID: 2 });
  call.fail(4, 'permission-denied');
  expect(sentOf(call).slice(2)).toEqual([2, 3].map((ID) => ['LeaseKeepAlive', { ID }]));
  expect([call.written.length, call.ended?.code]).toEqual([2, 'permission-denied']);
});

test('batches go on if the leases of a refused one are accepted one by one', () => {
  const call = streamWith(3, true);
  call.respond(LeaseKeepAliveResponse, { ID: 1 });
  call.fail(2, 'permission-denied');
  for (const ID of [4, 5]) call.request(LeaseKeepAliveRequest, { ID });
  for (const ID of [2, 3]) call.respond(LeaseKeepAliveResponse, { ID });
  expect(sentOf(call).at(-1)).toEqual(['RenewLeases', { leases: [{ ID: 4 }, { ID: 5 }] }]);
});

test('a malformed request ends the stream after the responses to earlier ones', () => {
  const call = streamWith(1, true);
  call.machine.handle({ type: 'request', message: Uint8Array.of(0x08, 0xff) }, 0);
  expect(call.machine.acceptsRequests).toBe(false);
  expect(() => call.respond(LeaseKeepAliveResponse, { ID: 1 })).toThrow(MalformedMessage);
  expect(call.written).toHaveLength(1);
});
