/** What `dialStream` adds to grpc-js. The servers are plain sockets and `node:http2`, so that they can misbehave. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { constants, createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import process from 'node:process';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { createSecureContext } from 'node:tls';
import { status } from '@grpc/grpc-js';
import { jest } from '@jest/globals';
import { ConnectTimeout } from '#core/failure-detector/connect-timeout.js';
import { Flag, FrameType } from '../http2/frames.js';
import { RESPONSE_HEADERS } from '../http2/headers.js';
import { frame, prefixed } from '../http2/testing/memory-socket.js';
import { goAwayBytes } from '../server/protocol-detection.js';
import { dialStream } from './dial-stream.js';
import type { EndReason } from './message-stream.js';
import type { ClientTlsOptions } from './client-tls.js';
import { Journal } from './testing/journal.js';

const EMPTY_SETTINGS = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);
const PATH = '/test.Test/Connect';

const cleanups: (() => void)[] = [];
afterEach(() => {
  jest.useRealTimers();
  for (const cleanup of cleanups.splice(0)) cleanup();
});

async function dial(server: Server, tls: ClientTlsOptions = null) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  server.on('connection', (socket) => {
    socket.on('error', () => undefined);
    cleanups.push(() => socket.destroy());
  });
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const events = new Journal<EndReason | 'receiving' | null>();
  const messages = new Journal<Buffer>();
  const stream = dialStream<Buffer>(
    { address, path: PATH, tls, names: undefined, timeout: new ConnectTimeout(60_000) },
    {
      encode: (items, push) => push(Buffer.concat(items)),
      received: (message) => messages.add(message),
      receiving: () => events.add('receiving'),
      ended: (reason) => events.add(reason),
    },
  );
  cleanups.push(
    () => stream.close(),
    () => server.close(),
  );
  const [socket] = (await once(server, 'connection')) as [Socket];
  const firstEvent = async () => (await events.until((all) => all.length > 0))[0];
  return { stream, socket, firstEvent, messages };
}

async function dialHttp2() {
  const server = createHttp2Server();
  const client = await dial(server);
  const [call] = (await once(server, 'stream')) as [ServerHttp2Stream];
  call.on('error', () => undefined).respond({ 'content-type': 'application/grpc' });
  return { ...client, call };
}

const TLS = {
  secureContext: createSecureContext(),
  servername: 'test',
  closeWhenRevoked: () => undefined,
  checkServerIdentity: () => undefined,
};

test.each([
  ['HTTP/2', null],
  ['TLS', TLS],
])('close ends a connection whose %s handshake gets no answer', async (_name, tls) => {
  const { stream, socket } = await dial(createServer(), tls);
  await once(socket, 'data');
  stream.close();
  await new Promise((resolve) => socket.resume().once('close', resolve));
  expect(socket.destroyed).toBe(true);
});

test.each([
  [constants.NGHTTP2_ENHANCE_YOUR_CALM, status.UNAVAILABLE, 'the server closes the connection'],
  [constants.NGHTTP2_INADEQUATE_SECURITY, status.PERMISSION_DENIED, 'Protocol not secure enough'],
])('the text of a GOAWAY with code %i is reported', async (errorCode, code, prefix) => {
  const { socket, firstEvent } = await dial(createServer());
  socket.resume().end(goAwayBytes(errorCode, 'the reason'));
  expect(await firstEvent()).toEqual({ code, details: `${prefix}: the reason` });
});

test('a server that answers no PING loses its connection', async () => {
  jest.useFakeTimers({
    doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask', 'setTimeout', 'clearTimeout'],
  });
  const { stream, socket, firstEvent } = await dial(createServer());
  const closed = new Promise((resolve) => socket.once('close', resolve));
  socket.resume().write(EMPTY_SETTINGS);
  while (!stream.isOver) {
    jest.advanceTimersByTime(1_000);
    await nextTurn();
  }
  expect(await firstEvent()).toMatchObject({ details: 'no answer to a PING came within 3000 ms' });
  await closed;
});

test('a download keeps its connection, although the answer to a PING waits behind it', async () => {
  jest.useFakeTimers({
    doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask', 'setTimeout', 'clearTimeout'],
  });
  const { stream, socket, messages } = await dial(createServer());
  const sent = new Journal<Buffer>();
  socket.on('data', (bytes: Buffer) => sent.add(bytes)).write(EMPTY_SETTINGS);
  // Only the headers of the call make the client's bytes so many.
  await sent.until((all) => Buffer.concat(all).length > 150);
  socket.write(frame(FrameType.headers, Flag.endHeaders, 1, RESPONSE_HEADERS));
  for (let second = 1; second <= 12; second++) {
    socket.write(frame(FrameType.data, 0, 1, prefixed(Buffer.alloc(8_000))));
    await messages.until((all) => all.length === second);
    jest.advanceTimersByTime(1_000);
    expect(stream.isOver).toBe(false);
  }
  jest.advanceTimersByTime(8_000);
  expect(stream.isOver).toBe(true);
});

test('a failed attempt leaves no later connection behind', async () => {
  const server = createServer((socket) => socket.resume().end());
  await (await dial(server)).firstEvent();
  // The connection is destroyed at the end of the turn.
  await nextTurn();
  const newSocket = jest.fn();
  subscribe('net.client.socket', newSocket);
  cleanups.push(() => unsubscribe('net.client.socket', newSocket));
  // This outlasts the first backoff of grpc-js.
  await pause(300);
  expect(newSocket.mock.calls.length).toBe(0);
});

test('a stream continues after a graceful GOAWAY while data arrives', async () => {
  jest.useFakeTimers({
    doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask', 'setTimeout', 'clearTimeout'],
  });
  const { stream, call, messages } = await dialHttp2();
  call.session?.goaway();
  for (let second = 1; second <= 12; second++) {
    call.write(Buffer.from([0, 0, 0, 0, 1, 0]));
    await messages.until((all) => all.length === second);
    jest.advanceTimersByTime(1_000);
    expect(stream.isOver).toBe(false);
  }
});

test('parts of an incomplete message are reported', async () => {
  const { stream, call, firstEvent } = await dialHttp2();
  stream.greeted('node', 'ada');
  const prefixOfOneMiB = Buffer.from([0, 0, 0x10, 0, 0]);
  call.write(prefixOfOneMiB);
  const timer = setInterval(() => call.write('x'), 5);
  cleanups.push(() => clearInterval(timer));
  expect(await firstEvent()).toBe('receiving');
});

test('a batch is in the socket before the next callback of setImmediate, which may block', async () => {
  const { stream } = await dialHttp2();
  stream.sendOne(Buffer.from('heartbeat'));
  await new Promise((resolve) => process.nextTick(resolve));
  expect(stream.pendingBytes).toBe('heartbeat'.length);
  await nextTurn();
  expect(stream.pendingBytes).toBe(0);
});
