import { Flow } from './requests/fair-share.js';
import { ClientLink, PendingRequest } from './requests/pending-request.js';
import { ElectionQueue } from './election-queue.js';
import { ROUTER_DEFAULTS } from './types.js';
import { write } from '../testing/bench.js';

const one = new Flow(true);
const other = new Flow(true);
const client = new ClientLink(1);
let queue: ElectionQueue;

const add = (flow: Flow, order: number): void => {
  queue.add(new PendingRequest(client, flow, write(order), 'write', order, 0, Infinity), 0);
};

/** The orders of the requests, as they leave the queue. */
function taken(isReady: (pending: PendingRequest) => boolean = () => true): number[] {
  const orders: number[] = [];
  queue.drain((pending) => {
    if (!isReady(pending)) return 'flow-waits';
    orders.push(pending.order);
    return 'sent';
  });
  return orders;
}

beforeEach(() => {
  queue = new ElectionQueue({ ...ROUTER_DEFAULTS, nodes: [1] });
  for (const order of [3, 4, 1, 2]) add(one, order);
  for (const order of [5, 6]) add(other, order);
});

test('clients take turns, and the requests of each go in the order of their arrival', () => {
  expect(taken()).toEqual([1, 5, 2, 6, 3, 4]);
  expect([queue.length, queue.bytes, queue.has('write')]).toEqual([0, 0, false]);
});

test('a client whose request may not go does not hold up the others', () => {
  expect(taken(({ flow }) => flow === other)).toEqual([5, 6]);
  expect(taken()).toEqual([1, 2, 3, 4]);
});

test('requests are removed wherever they wait', () => {
  const removed = queue.removeUnless(({ order }) => order % 2 === 0);
  expect(removed.map(({ order }) => order)).toEqual([1, 3, 5]);
  expect([queue.length, queue.bytes]).toEqual([3, 3]);
  expect(taken()).toEqual([2, 6, 4]);
});

test('requests stay while no node takes them', () => {
  expect(queue.drain(() => 'all-wait')).toBe(false);
  expect(taken()).toEqual([1, 5, 2, 6, 3, 4]);
});

test('a request times out at its deadline or after QUEUE_TIMEOUT, and a watch never', () => {
  const expiry = (type: 'write' | 'watch', deadline: number): number =>
    queue.add(new PendingRequest(client, one, write(7), type, 7, 0, deadline), 100);
  expect(expiry('write', 500)).toBe(500);
  expect(expiry('write', 60_000)).toBe(100 + ROUTER_DEFAULTS.queueTimeoutMs);
  expect(expiry('watch', Infinity)).toBe(Infinity);
});
