import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import { cluster, identityIn } from '../../tls/testing/certificates.js';
import { clientTlsOptions } from '../transport/client-tls.js';
import { ClientConnection } from './client-connection.js';
import { Flag, FrameType, INT31_MAX } from './frames.js';
import { encodeTrailers, OK, RESPONSE_HEADERS } from './headers.js';
import type { CallStatus } from './stream.js';
import { serveEchoWithGrpcJs, serveEcho } from './testing/echo.js';
import { frame, MemorySocket, prefixed } from './testing/memory-socket.js';

const TEXT = Buffer.from('één 100%');
const directory = mkdtempSync(join(tmpdir(), 'relevo-http2-'));
const cleanups: (() => void)[] = [];
beforeAll(() => cluster(directory));
afterAll(() => rmSync(directory, { recursive: true }));
afterEach(() => {
  for (const cleanup of cleanups.splice(0)) cleanup();
});

function open(client: ClientConnection, path: string) {
  const messages: Buffer[] = [];
  let resolve: (end: CallStatus) => void;
  const ended = new Promise<CallStatus>((given) => (resolve = given));
  const stream = client.open(path, {
    received: (message) => messages.push(message),
    ended: (end) => resolve(end),
  });
  return { stream, messages, ended };
}

describe.each([
  ['grpc-js', serveEchoWithGrpcJs, false],
  ['grpc-js with TLS', serveEchoWithGrpcJs, true],
  ['our own HTTP/2', serveEcho, false],
  ['our own HTTP/2 with TLS', serveEcho, true],
])('calls to %s', (_name, serve, isSecure) => {
  async function connect() {
    const identity = isSecure ? identityIn(join(directory, 'proxies/p1'), 'server') : null;
    const caller = isSecure ? identityIn(join(directory, 'proxies/p1'), 'client') : null;
    const echo = await serve({ identity });
    const client = new ClientConnection(echo.address, {
      tls: clientTlsOptions(caller, echo.address),
    });
    cleanups.push(() => {
      client.destroy('the test is over');
      echo.server.forceShutdown();
      identity?.close();
      caller?.close();
    });
    return { ...echo, client };
  }

  test('more calls than streams, each with its own token', async () => {
    const { client } = await connect();
    const tokens = Array.from({ length: 150 }, (_, at) => String((at % 11) % 5));
    const answers = await Promise.all(
      tokens.map((token) => client.call('/metadata', TEXT, [['token', token]])),
    );
    const seen = answers.map((answer): unknown => JSON.parse(String(answer)));
    expect(seen).toMatchObject(tokens.map((token) => ({ token: [token] })));
  });

  test('a paused stream stops no other call, and loses no byte', async () => {
    const { client } = await connect();
    const { stream, messages, ended } = open(client, '/chat');
    const sent = [0, 1, 16_379, 16_380, 2_500_000, 7, 0].map((size) => randomBytes(size));
    stream.pause();
    for (const message of sent) stream.write(message, null, message === sent.at(-1));
    const large = randomBytes(3_000_000);
    expect(large.equals(await client.call('/echo', large))).toBe(true);
    stream.resume();
    expect(await ended).toBe(OK);
    expect(messages.map((message, at) => sent[at]?.equals(message))).toEqual(sent.map(() => true));
  });

  test('errors, a deadline and a lost server', async () => {
    const { client, held, server } = await connect();
    await expect(client.call('/fail', TEXT)).rejects.toMatchObject({
      code: status.ABORTED,
      details: String(TEXT),
    });
    await expect(client.call('/unknown', TEXT)).rejects.toMatchObject({
      code: status.UNIMPLEMENTED,
    });
    await expect(client.call('/hold', TEXT, [], 5)).rejects.toMatchObject({
      code: status.DEADLINE_EXCEEDED,
    });
    held.once('call', () => setImmediate(() => server.forceShutdown()));
    await expect(client.call('/hold', TEXT)).rejects.toHaveProperty('code');
    await expect(client.call('/echo', TEXT)).rejects.toMatchObject({ code: status.UNAVAILABLE });
  });

  test('an open call is answered during a graceful shutdown', async () => {
    const { client, held, server } = await connect();
    const { stream, ended } = open(client, '/hold');
    stream.write(TEXT, null, true);
    const [answer] = (await once(held, 'call')) as [() => void];
    const stopped = new Promise<void>((resolve) => server.tryShutdown(resolve));
    while (client.refusal === null) await turn();
    answer();
    expect(await ended).toBe(OK);
    await stopped;
  });
});

test.each([true, false])(
  'a complete answer is delivered after the server has hung up (paused: %s)',
  async (isPaused) => {
    const socket = new MemorySocket();
    const { stream, messages, ended } = open(
      new ClientConnection('test:1', { socket: socket.asSocket }),
      '/chat',
    );
    if (isPaused) stream.pause();
    socket.push(frame(FrameType.settings, 0, 0));
    socket.push(frame(FrameType.headers, Flag.endHeaders, 1, RESPONSE_HEADERS));
    socket.push(frame(FrameType.data, 0, 1, Buffer.alloc(6 * 1_000, prefixed('a'))));
    socket.push(frame(FrameType.headers, Flag.endHeaders | Flag.endStream, 1, encodeTrailers(OK)));
    socket.push(null);
    await once(socket, 'close');
    stream.resume();
    expect([await ended, messages.length]).toEqual([OK, 1_000]);
  },
);

// At 1,000 calls a second, this happens after 12 days.
test('the call with the last stream id is answered, and then the connection refuses calls', async () => {
  class OldConnection extends ClientConnection {
    protected override lastStreamId = INT31_MAX - 2;
  }
  const { address, server } = await serveEcho({ identity: null });
  cleanups.push(() => server.forceShutdown());
  const client = new OldConnection(address);
  expect(await client.call('/echo', TEXT)).toEqual(TEXT);
  await expect(client.call('/echo', TEXT)).rejects.toMatchObject({
    code: status.UNAVAILABLE,
    details: 'the connection has used all its stream ids',
  });
});
