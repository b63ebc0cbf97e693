/** The test plays etcd, and the owner of a stream. The watchers are named by their keys. */
import { failure, Outcome } from '#core/envelope/frames.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { decode, encode } from '#core/protobuf/index.js';
import { WatchRequest, WatchResponse } from '#proto/generated/messages.js';
import type { WatchCallEvents, WatchPorts } from './ports.js';
import { SharedStream } from './shared-stream.js';

const BROKEN = failure(0, Outcome.notDone, 'closed', 'the connection broke');

/** etcd has confirmed the watchers `a` and `b`, with the ids 0 and 1. */
function openStream() {
  const pool = new ClientMemory(1_000_000);
  const calls: WatchCallEvents[] = [];
  const log: string[] = [];
  const note = (...words: unknown[]) => void log.push(words.join(' '));
  const send = (request: Uint8Array): void => {
    const { createRequest: create, cancelRequest: cancel } = decode(WatchRequest, request);
    if (create) note(create.fragment ? 'split' : 'create', create.key);
    else note(cancel ? `cancel ${cancel.watchId}` : 'ask');
  };
  const openCall: WatchPorts['openCall'] = (_, events) => {
    calls.push(events);
    return { send, read: () => undefined, cancel: () => note('close') };
  };
  const ports: Partial<WatchPorts> = { pool, openCall, recordHeader: () => undefined };
  const stream = new SharedStream<string>(ports as WatchPorts, {
    token: '',
    address: 'client',
    outbox: { isFull: false },
    prepare: (key) => ({ key }),
    created: (key) => note(key, 'created'),
    received: (key, events, revision) => note(key, `${events.length} up to ${revision}`),
    progressed: (key) => note(key, 'progressed'),
    canceled: (key) => note(key, 'canceled'),
    failed: (key, { code }) => note(key, code),
    canResume: () => true,
    overflowed: () => note('overflow'),
  });
  const respond = (response: object) => calls.at(-1)?.received(encode(WatchResponse, response));
  /** Sends a large event for each of the revisions. */
  const events = (watchId: number, revisions: number[], fragment = false): void => {
    const kvs = revisions.map((modRevision) => ({
      kv: { modRevision, value: 'v'.repeat(40_000) },
    }));
    respond({ watchId, header: { revision: 9 }, events: kvs, fragment });
  };
  for (const key of 'ab') stream.add(key);
  for (const watchId of [0, 1]) respond({ watchId, created: true });
  log.length = 0;
  return { pool, stream, calls, respond, events, take: () => log.splice(0).join(', ') };
}

test('a removed watcher is cancelled at etcd, also before its confirmation, and the last one closes the call', () => {
  const { stream, respond, events, take } = openStream();
  stream.add('c');
  for (const key of 'ac') stream.remove(key);
  respond({ watchId: 2, created: true });
  for (const id of [0, 2]) events(id, [5]);
  stream.remove('b');
  expect(take()).toBe('create c, cancel 0, cancel 2, close');
});

test('fragments are passed on as whole revisions, and only to their own watcher', () => {
  const { pool, stream, events, take } = openStream();
  events(0, [5, 6], true);
  events(0, [6]);
  events(1, [7], true);
  stream.remove('b');
  events(0, [8]);
  expect([take(), pool.bytes]).toEqual(['a 1 up to 5, a 2 up to 9, cancel 1, a 1 up to 9', 0]);
});

test('after a large response, a new call inherits only the watchers, and its end reaches them all', () => {
  const { pool, stream, calls, respond, take } = openStream();
  stream.add('c');
  calls[0]?.buffered(200_000);
  expect(take()).toBe('create c, close, overflow, split a, split b, split c');
  calls[0]?.buffered(200_000);
  calls[0]?.ended(BROKEN);
  respond({ watchId: 0, created: true });
  respond({ watchId: -1 });
  stream.remove('b');
  expect([take(), pool.bytes]).toEqual(['a created, a progressed', 0]);
  calls[1]?.ended(BROKEN);
  expect(take()).toBe('close, a closed, c closed');
});

test('awaited memory stays reserved while its response arrives slowly', () => {
  const { pool, stream, calls } = openStream();
  const others = pool.open({ address: 'others' }, 'prefetched');
  others.resize(950_000);
  calls[0]?.buffered(100_000);
  others.release();
  calls[1]?.buffered(10);
  for (const nowMs of [0, 60_000]) stream.releaseUnusedMemory(nowMs);
  expect(pool.bytes).toBe(100_000);
});

test('one progress request is open at a time', () => {
  const { stream, respond, take } = openStream();
  const askTwice = () => [1, 2].forEach(() => stream.requestProgress());
  askTwice();
  respond({ watchId: -1 });
  askTwice();
  stream.forgetProgressRequest();
  askTwice();
  expect(take()).toBe('ask, a progressed, b progressed, ask, ask');
});
