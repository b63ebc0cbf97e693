import { jest } from '@jest/globals';
import { ClientMemory } from '../../../../core/memory/client-memory.js';
import { decode, encode } from '../../../../core/protobuf/index.js';
import { emptyRequest, RequestKind, type Reply } from '../../../../core/session/frames.js';
import { WatchRequest, WatchResponse } from '../../../../proto/generated/messages.js';
import type { WatchCallEvents } from './watch-calls.js';
import { WatchReader } from './watch-reader.js';

const MB = 1_000_000;

/** A reader whose watch etcd has created at revision 10. */
function startReader(pool: ClientMemory, credit = 8) {
  const calls: {
    events: WatchCallEvents;
    request?: WatchRequest['createRequest'];
    isOpen: boolean;
  }[] = [];
  const replies: Reply[] = [];
  const payload = encode(WatchRequest, { createRequest: { key: 'a' } });
  const reader = new WatchReader(
    { ...emptyRequest(1, RequestKind.watch), payload, credit },
    { epoch: 1, newest: 0, isOrdered: true },
    {
      pool,
      recordHeader: () => undefined,
      reply: (reply) => void replies.push(reply),
      openCall: (events) => {
        const call: (typeof calls)[number] = { events, isOpen: true };
        calls.push(call);
        return {
          reportsMemory: true,
          send: (request) => void (call.request = decode(WatchRequest, request).createRequest),
          read: () => undefined,
          cancel: () => {
            call.isOpen = false;
            events.ended(new Error('cancelled'));
          },
        };
      },
    },
  );
  reader.open();
  calls[0]?.events.received(encode(WatchResponse, { header: { revision: 10 }, created: true }));
  const buffer = (bytes: number) => calls.at(-1)?.events.buffered(bytes);
  return { watch: reader.watch, calls, replies, buffer };
}

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

test('only a huge response is requested in fragments', () => {
  const { calls, buffer } = startReader(new ClientMemory(200 * MB));
  buffer(5 * MB);
  expect(calls).toMatchObject([{ isOpen: true, request: { fragment: false } }]);
  buffer(50 * MB);
  expect(calls).toMatchObject([
    { isOpen: false },
    { request: { fragment: true, startRevision: 11 } },
  ]);
});

test('watches take turns if their responses do not fit together', () => {
  const pool = new ClientMemory(20 * MB);
  const readers = Array.from({ length: 30 }, () => startReader(pool));
  for (const { buffer } of readers) buffer(2 * MB);
  expect(readers.at(-1)?.calls).toMatchObject([{ isOpen: false }]);
  for (const { watch, calls } of readers) {
    expect(pool.bytes).toBeLessThanOrEqual(10 * MB);
    expect(calls.at(-1)?.isOpen).toBe(true);
    watch.cancel();
  }
  expect(pool.bytes).toBe(0);
});

test('a watch that is not read frees its memory, and resumes where it was', () => {
  const pool = new ClientMemory(20 * MB);
  const { watch, calls, buffer, replies } = startReader(pool, 1);
  buffer(MB);
  expect(pool.bytes).toBe(MB);
  jest.runAllTimers();
  expect(pool.bytes).toBe(0);
  watch.grant(4);
  expect(calls).toMatchObject([
    { isOpen: false },
    { isOpen: true, request: { startRevision: 11 } },
  ]);
  expect(replies).toMatchObject([{ more: true }]);
});

test('a watch ends if even a fragment can never fit', () => {
  const { buffer, replies } = startReader(new ClientMemory(MB));
  buffer(MB);
  buffer(MB);
  expect(replies.at(-1)?.code).toBe('response-too-large');
});
