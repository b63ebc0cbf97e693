import { RequestKind, type Request } from '#core/envelope/frames.js';
import { ClientLink, PendingRequest } from './requests/pending-request.js';
import type { RequestType } from './requests/request-type.js';
import { ElectionQueue } from './election-queue.js';
import { ROUTER_DEFAULTS } from './types.js';
import { write } from './testing/bench.js';

const client = new ClientLink({ kind: 'stream', id: 1 });
let queue: ElectionQueue;

const add = (order: number, type: RequestType = 'write', fields: Partial<Request> = {}): void => {
  queue.add(new PendingRequest(client, write(order, order, fields), type, order, 0, Infinity), 0);
};

/** The orders of the requests, as they leave the queue. */
function taken(isReady: (pending: PendingRequest) => boolean = () => true): number[] {
  const orders: number[] = [];
  queue.drain((pending) => isReady(pending) && orders.push(pending.order) > 0);
  return orders;
}

beforeEach(() => {
  queue = new ElectionQueue({ ...ROUTER_DEFAULTS, nodes: [1] });
  for (const order of [3, 4, 1, 2, 5, 6]) add(order);
});

test('requests leave in the order of their arrival, and stay while no node takes the first', () => {
  expect(taken(({ order }) => order !== 3)).toEqual([1, 2]);
  expect(taken()).toEqual([3, 4, 5, 6]);
  expect([queue.length, queue.bytes, queue.hasWrites]).toEqual([0, 0, false]);
});

test('reads and keep-alives pass writes that wait, and the end of a session does not', () => {
  add(7, 'write', { kind: RequestKind.closeSession });
  add(8, 'write', { kind: RequestKind.keepAlive });
  add(9, 'stale', { kind: RequestKind.staleRead });
  expect(taken(({ request }) => request.kind !== RequestKind.write)).toEqual([8, 9]);
});

test('a watch that needs a leader does not hold up one that needs none', () => {
  add(7, 'watch', { kind: RequestKind.watch });
  add(8, 'watch', { kind: RequestKind.watch, minRevision: 5 });
  expect(taken(({ request }) => request.minRevision > 0)).toEqual([8]);
});

test('requests are removed wherever they wait', () => {
  const removed = queue.removeUnless(({ order }) => order % 2 === 0);
  expect(removed.map(({ order }) => order).sort()).toEqual([1, 3, 5]);
  expect([queue.length, queue.bytes]).toEqual([3, 3]);
  expect(taken()).toEqual([2, 4, 6]);
});

test('a request times out at its deadline or after QUEUE_TIMEOUT, and a watch never', () => {
  const expiry = (type: 'write' | 'watch', deadline: number): number =>
    queue.add(new PendingRequest(client, write(7), type, 7, 0, deadline), 100);
  expect(expiry('write', 500)).toBe(500);
  expect(expiry('write', 60_000)).toBe(100 + ROUTER_DEFAULTS.queueTimeoutMs);
  expect(expiry('watch', Infinity)).toBe(Infinity);
});
