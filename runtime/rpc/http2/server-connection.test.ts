import { once } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { ErrorCode, Flag, FrameType } from './frames.js';
import { encodeRequest } from './headers.js';
import { StreamingCall, type Method } from './server-call.js';
import { frame, prefixed, serveInMemory, uint32 } from './testing/memory-socket.js';

const SETTINGS = frame(FrameType.settings, 0, 0);
const BLOCK = encodeRequest('/unary', 'test', false);
const call = (id: number, block = BLOCK) =>
  Buffer.concat([
    frame(FrameType.headers, Flag.endHeaders, id, block),
    frame(FrameType.data, Flag.endStream, id, prefixed('a')),
  ]);
const ids = (count: number, first = 1) => Array.from({ length: count }, (_, at) => first + 2 * at);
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
    await turn();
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

test('new calls are refused while too many bytes wait for the client', async () => {
  const { send, resets } = serve((_call, respond) => respond(null, Buffer.alloc(200_000)), {
    unsentBytesMax: 100_000,
  });
  await send(call(1), call(3));
  await send(frame(FrameType.reset, 0, 1, uint32(ErrorCode.cancel)), call(5), call(7));
  await send(...[0, 5].map((id) => frame(FrameType.windowUpdate, 0, id, uint32(200_005))));
  await send(call(9));
  expect(resets()).toEqual([3, 7].map((id) => [id, ErrorCode.refusedStream]));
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

test('resets that the client provokes are limited (CVE-2025-8671), and the GOAWAY names each call that ran', async () => {
  let calls = 0;
  const { socket, send } = serve(() => (calls += 1));
  await send(
    ...ids(1_000).flatMap((id) => [call(id), frame(FrameType.windowUpdate, 0, id, uint32(0))]),
  );
  expect(calls).toBeLessThan(1_000);
  expect(socket.frames(FrameType.goAway)[0]?.content.readUInt32BE()).toBe(2 * calls - 1);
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
  const { connection, send } = serve(() => undefined);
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

test('a client that causes frames and reads nothing is cut (CVE-2019-9517)', async () => {
  const { socket, connection, send } = serve((_, respond) =>
    respond({ details: '€'.repeat(600), code: 2 }),
  );
  socket.isRead = false;
  for (const id of ids(450)) await send(call(id));
  expect(connection.isClosed).toBe(true);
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
