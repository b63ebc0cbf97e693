import { once } from 'node:events';
import { performance } from 'node:perf_hooks';
import { setImmediate as turn } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { ErrorCode, Flag, FrameType } from './frames.js';
import { encodeRequest } from './headers.js';
import { StreamingCall, type Method } from './server-call.js';
import { frame, prefixed, serveInMemory, uint32 } from './testing/memory-socket.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { CALL_BYTES } from '../limits/port-memory.js';

const SETTINGS = frame(FrameType.settings, 0, 0);
const BLOCK = encodeRequest('/unary', 'test', false);
const call = (id: number, block = BLOCK) =>
  Buffer.concat([
    frame(FrameType.headers, Flag.endHeaders, id, block),
    frame(FrameType.data, Flag.endStream, id, prefixed('a')),
  ]);
const ids = (count: number, first = 1) => Array.from({ length: count }, (_, at) => first + 2 * at);
const cancel = (id: number) => frame(FrameType.reset, 0, id, uint32(ErrorCode.cancel));
const echo: Method['handle'] = ({ request }, respond) => respond(null, request);

const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const cleanup of cleanups.splice(0)) cleanup();
  jest.useRealTimers();
});

function serve(...given: Parameters<typeof serveInMemory>) {
  const { socket, connection } = serveInMemory(...given);
  cleanups.push(() => connection.destroy('the test is over'));
  socket.push(SETTINGS);
  const send = async (...frames: Buffer[]): Promise<void> => {
    socket.push(Buffer.concat(frames));
    do await turn();
    while (socket.readableLength > 0 && !connection.isClosed);
  };
  const resets = () =>
    socket.frames(FrameType.reset).map(({ stream, content }) => [stream, content.readUInt32BE()]);
  return { socket, connection, send, resets };
}

test('an answer of the same turn is sent before a forced shutdown', async () => {
  const { socket, connection, send } = serve((open, respond) => {
    echo(open, respond);
    connection.destroy('the server stops');
  });
  await send(call(1));
  expect(socket.frames(FrameType.data)).toHaveLength(1);
});

test('a handler that has taken its stream gets no message after the end of the call', async () => {
  const received: string[] = [];
  const { send } = serve((open) => {
    if (!(open instanceof StreamingCall)) throw new Error('the call has no stream');
    const stream = open.takeStream({
      received: (message) => {
        received.push(String(message));
        // More than the client's window, so the end has to wait behind it.
        stream.write(Buffer.alloc(200_000), null);
        open.end();
      },
      halfClosed: () => received.push('half closed'),
    });
  });
  const headers = frame(
    FrameType.headers,
    Flag.endHeaders,
    1,
    encodeRequest('/stream', 'test', false),
  );
  await send(headers, frame(FrameType.data, 0, 1, prefixed('a')));
  await send(frame(FrameType.data, 0, 1, prefixed('b')));
  expect(received).toEqual(['a']);
});

test('a client may open 5,000 calls, and cancel all of them', async () => {
  let calls = 0;
  const { connection, send, resets } = serve(() => (calls += 1));
  await send(...ids(5_000).map((id) => call(id)));
  await send(...ids(5_000).map(cancel), call(10_001));
  expect([calls, resets(), connection.isClosed]).toEqual([5_001, [], false]);
});

test('when open calls fill the memory of the port, the connection with the most is closed', async () => {
  const memory = new ClientMemory(100 * CALL_BYTES);
  const [small, large] = [1, 2].map(() => serve(() => undefined, {}, { memory }));
  await small?.send(...ids(10).map((id) => call(id)));
  await large?.send(...ids(85).map((id) => call(id)));
  await small?.send(...ids(10, 21).map((id) => call(id)));
  expect([small?.connection.isClosed, large?.connection.isClosed]).toEqual([false, true]);
  small?.connection.destroy('the client is gone');
  expect(memory.bytes).toBe(0);
});

describe('large requests', () => {
  const MIB = 1024 * 1024;
  const part = Buffer.alloc(16_384);
  const begin = (id: number) => [
    frame(FrameType.headers, Flag.endHeaders, id, BLOCK),
    frame(FrameType.data, 0, id, Buffer.concat([Buffer.of(0), uint32(MIB)], part.length)),
  ];

  /** The share of one connection is two such requests. */
  function serveUploads() {
    const memory = new ClientMemory(4 * MIB);
    const served = serve(echo, { keepaliveMs: Infinity }, { memory });
    const streamsOf = (type: number) =>
      served.socket.frames(type).flatMap(({ stream }) => stream || []);
    return { ...served, memory, streamsOf };
  }

  test('get their windows one group after the other, and small ones pass them', async () => {
    const { send, streamsOf, memory, connection } = serveUploads();
    await send(...ids(4).flatMap(begin), call(9));
    expect([streamsOf(FrameType.windowUpdate), streamsOf(FrameType.data)]).toEqual([[1, 3], [9]]);
    expect(memory.bytesOf('requests')).toBe(2 * MIB + 2 * part.length);
    await send(cancel(3));
    expect(streamsOf(FrameType.windowUpdate)).toEqual([1, 3, 5]);
    connection.destroy('the client is gone');
    expect(memory.bytes).toBe(0);
  });

  test('may use the default window, as before the SETTINGS arrive, but no more', async () => {
    const { send, resets, memory } = serveUploads();
    const more = frame(FrameType.data, 0, 5, part);
    await send(...ids(3).flatMap(begin), more, more);
    expect(memory.bytesOf('requests')).toBe(2 * MIB + 65_535);
    expect(resets()).toEqual([]);
    await send(more);
    expect(resets()).toEqual([[5, ErrorCode.flowControl]]);
  });

  test('lose their memory only if their connection makes no progress while another one waits', async () => {
    jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
    const { send, streamsOf } = serveUploads();
    await send(...ids(2).flatMap(begin));
    jest.advanceTimersByTime(600_000);
    await send(...begin(5), ...ids(4).map(() => frame(FrameType.data, 0, 1, part)));
    jest.advanceTimersByTime(15_000);
    await turn();
    expect(streamsOf(FrameType.headers)).toEqual([]);
    jest.advanceTimersByTime(15_000);
    await turn();
    expect(streamsOf(FrameType.headers)).toEqual([1, 3]);
    expect(streamsOf(FrameType.windowUpdate)).toEqual([1, 3, 5]);
  });
});

test('a stream is not charged for the requests that its handler has taken', async () => {
  const memory = new ClientMemory(2 ** 30);
  const { send } = serve((open) => (open as StreamingCall).resume(), {}, { memory });
  await send(frame(FrameType.headers, Flag.endHeaders, 1, encodeRequest('/stream', 'test', false)));
  for (let count = 0; count < 5; count += 1)
    await send(frame(FrameType.data, 0, 1, prefixed(Buffer.alloc(10_000))));
  expect(memory.bytesOf('requests')).toBe(10_000);
});

test('a reader that has stalled keeps its stream until the memory is needed', async () => {
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
  const memory = new ClientMemory(2 ** 30);
  const { send, resets } = serve(
    (_call, respond) => respond(null, Buffer.alloc(200_000)),
    { keepaliveMs: Infinity, keepsStalledReaders: true },
    { memory },
  );
  await send(call(1));
  jest.advanceTimersByTime(600_000);
  await turn();
  expect(resets()).toEqual([]);
  memory.open({ address: 'other' }, 'responses').tryGrow(memory.bytesMax);
  jest.advanceTimersByTime(1_000);
  await turn();
  expect(resets()).toEqual([[1, ErrorCode.enhanceYourCalm]]);
});

test.each([
  [20_000, 1],
  [200_000, 0],
])(
  'while others wait, reading %i bytes of 4 MB in each second causes %i resets',
  async (bytes, count) => {
    jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
    const memory = new ClientMemory(2 ** 30);
    const { send, resets } = serve(
      (_call, respond) => respond(null, Buffer.alloc(4e6)),
      { keepaliveMs: Infinity, keepsStalledReaders: true, stallTimeoutMs: 5_000 },
      { memory },
    );
    memory.open({ address: 'other' }, 'responses').tryGrow(memory.bytesMax);
    await send(call(1));
    for (let second = 0; second < 12; second += 1) {
      await send(...[0, 1].map((id) => frame(FrameType.windowUpdate, 0, id, uint32(bytes))));
      jest.advanceTimersByTime(1_000);
      await turn();
    }
    expect(resets()).toHaveLength(count);
  },
);

test('when unread responses fill the memory, their connection is closed', async () => {
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] });
  const { send, connection } = serve(
    (_call, respond) => respond(null, Buffer.alloc(200_000)),
    { keepaliveMs: Infinity, keepsStalledReaders: true },
    { memory: new ClientMemory(500_000) },
  );
  const isClosedAfter = async (...calls: Buffer[]) => {
    await send(...calls);
    jest.advanceTimersByTime(60_000);
    await turn();
    return connection.isClosed;
  };
  expect(await isClosedAfter(call(1), call(3))).toBe(false);
  expect(await isClosedAfter(call(5))).toBe(true);
});

test('short blocks that expand to long headers do not hold the event loop (CVE-2016-6581)', async () => {
  let calls = 0;
  const { socket, send } = serve((open, respond) => {
    calls += 1;
    echo(open, respond);
  });
  const stored = Buffer.concat([Buffer.from('4001787f801e', 'hex'), Buffer.alloc(3_967, 'a')]);
  await send(call(1, Buffer.concat([BLOCK, stored])));
  // The last field differs, so that no block is in the cache.
  const bomb = (id: number) =>
    Buffer.concat([BLOCK, Buffer.from(`bebebebe000179013${id % 7}`, 'hex')]);
  socket.push(Buffer.concat(ids(800, 3).map((id) => call(id, bomb(id)))));
  expect(calls).toBeLessThan(200);
  socket.push(null);
  await once(socket, 'close');
  expect(calls).toBe(801);
});

test.each([
  ['resets (CVE-2023-44487)', cancel],
  [
    'makes the server reset (CVE-2025-8671)',
    (id: number) => frame(FrameType.windowUpdate, 0, id, uint32(0)),
  ],
])('a client that opens calls and %s them is read slowly', async (_, end) => {
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
  const now = jest.spyOn(performance, 'now').mockReturnValue(0);
  cleanups.push(() => now.mockRestore());
  let calls = 0;
  const { socket, connection } = serve(() => (calls += 1));
  const turns = async (): Promise<void> => {
    for (let count = 0; count < 100; count += 1) await turn();
  };
  socket.push(Buffer.concat(ids(6_000).flatMap((id) => [call(id), end(id)])));
  await turns();
  expect(calls).toBe(5_001);
  now.mockReturnValue(100);
  jest.advanceTimersByTime(100);
  await turns();
  expect([calls, connection.isClosed]).toEqual([5_202, false]);
});

test('a client that cancels its streams after their first response is not slowed down', async () => {
  const now = jest.spyOn(performance, 'now').mockReturnValue(0);
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'performance'] });
  cleanups.push(() => now.mockRestore());
  let calls = 0;
  const { socket } = serve((open) => {
    calls += 1;
    (open as StreamingCall).write(Buffer.of());
  });
  const block = encodeRequest('/stream', 'test', false);
  const open = (id: number) => frame(FrameType.headers, Flag.endHeaders, id, block);
  socket.push(Buffer.concat(ids(6_000).flatMap((id) => [open(id), cancel(id)])));
  for (let count = 0; count < 100; count += 1) await turn();
  expect(calls).toBe(6_000);
});

test('a refused call does not run', async () => {
  let calls = 0;
  const { connection, send, resets } = serve(() => (calls += 1), { streamsMax: 2 });
  await send(call(1), call(3), call(5), frame(FrameType.reset, 0, 1, uint32(ErrorCode.cancel)));
  connection.drain();
  await send(call(7));
  expect(resets()).toEqual([5, 7].map((id) => [id, ErrorCode.refusedStream]));
  expect(calls).toBe(2);
});

test('a client may open too many streams at its start, but not without end', async () => {
  const { connection, send } = serve(() => undefined, { streamsMax: 128 });
  await send(...ids(1_000).map((id) => call(id)));
  expect(connection.isClosed).toBe(false);
  await send(...ids(1_500, 2_001).map((id) => call(id)));
  expect(connection.isClosed).toBe(true);
});

test('a line break in a pseudo-header is malformed', async () => {
  const { send, resets } = serve(echo);
  await send(call(1, encodeRequest('/unary', 'a\r\nb', false)));
  expect(resets()).toEqual([[1, ErrorCode.protocol]]);
});

test('a client that causes frames is not read until it reads them (CVE-2019-9517)', async () => {
  let calls = 0;
  const { socket, send } = serve((_, respond) => {
    calls += 1;
    respond({ details: '€'.repeat(600), code: 2 });
  });
  socket.isRead = false;
  for (const id of ids(450)) {
    socket.push(call(id));
    await turn();
  }
  expect(calls).toBeLessThan(400);
  socket.readOn();
  await send();
  expect(calls).toBe(450);
});

test('keepalive closes a connection only if a PING gets no answer', async () => {
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
  const { connection, send } = serve(echo, { keepaliveMs: 5_000, keepaliveTimeoutMs: 3_000 });
  await send(call(1));
  jest.advanceTimersByTime(7_000);
  await send(frame(FrameType.ping, Flag.ack, 0, Buffer.alloc(8)));
  jest.advanceTimersByTime(5_000);
  expect(connection.isClosed).toBe(false);
  jest.advanceTimersByTime(3_000);
  expect(connection.isClosed).toBe(true);
});

describe('the answer to a PING may wait behind a transfer', () => {
  const LIMITS = { keepaliveMs: 5_000, keepaliveTimeoutMs: 3_000 };
  beforeEach(() => {
    jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
  });

  test.each([
    ['an upload', frame(FrameType.data, 0, 1, Buffer.alloc(8_000)), false],
    ["the client's PINGs", frame(FrameType.ping, 0, 0, Buffer.alloc(8)), false],
    ['a trickle', frame(FrameType.data, 0, 1, Buffer.alloc(2_000)), true],
  ])('%s', async (_, bytes, isClosed) => {
    const { connection, send } = serve(() => undefined, LIMITS);
    await send(
      frame(FrameType.headers, Flag.endHeaders, 1, BLOCK),
      frame(FrameType.data, 0, 1, Buffer.of(0, 0, 0x10, 0, 0)),
    );
    for (let second = 0; second < 12; second += 1) {
      await send(bytes);
      jest.advanceTimersByTime(1_000);
    }
    expect(connection.isClosed).toBe(isClosed);
    jest.advanceTimersByTime(8_000);
    expect(connection.isClosed).toBe(true);
  });

  test('a download', async () => {
    const { socket, connection, send } = serve(
      (_call, respond) => respond(null, Buffer.alloc(8 * 2 ** 20)),
      { ...LIMITS, stallTimeoutMs: 60_000 },
    );
    socket.isRead = false;
    const window = (id: number) => frame(FrameType.windowUpdate, 0, id, uint32(2 ** 24));
    await send(call(1), window(0), window(1));
    for (let second = 0; second < 12; second += 2) {
      jest.advanceTimersByTime(2_000);
      socket.completeWrite();
      await turn();
    }
    expect(connection.isClosed).toBe(false);
    jest.advanceTimersByTime(8_000);
    expect(connection.isClosed).toBe(true);
  });
});
