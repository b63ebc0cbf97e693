/** An error or an excess in one call ends only that call. */
import { once } from 'node:events';
import { connect, type ClientHttp2Session, type OutgoingHttpHeaders } from 'node:http2';
import type { Duplex } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { status } from '@grpc/grpc-js';
import { serveEcho, UNWRITABLE } from '../http2/testing/echo.js';
import { prefixed } from '../http2/testing/memory-socket.js';
import { INTERNAL_ERROR, requestErrors } from '../request-errors.js';
import type { Handler } from './call-boundary.js';
import { answerStream, streamService, type IncomingCall } from './answer-stream.js';
import type { Shape } from '#core/admission/message-cost.js';
import { ClientMemory } from '#core/memory/client-memory.js';

const MIB = 1024 * 1024;
const GZIP = { 'grpc-encoding': 'gzip' };
const bug = (): never => {
  throw new Error('a bug that quotes a secret');
};
const failWith = (details: string): Handler => {
  return (_call, respond) =>
    setImmediate(() => respond?.({ code: status.ABORTED, details } as never));
};

const HANDLERS: readonly (readonly [path: string, type: string, handle: Handler])[] = [
  ['/rejects', 'unary', () => Promise.resolve().then(bug)],
  ['/stream-throws', 'bidi', bug],
  ['/stream-rejects', 'serverStream', () => Promise.resolve().then(bug)],
  ['/data-throws', 'bidi', (call) => (call as Duplex).on('data', bug)],
  ['/end-throws', 'clientStream', (call) => (call as Duplex).on('end', bug).resume()],
  ['/surrogate', 'unary', failWith('half of \ud83d\r\n\0')],
  ['/long-text', 'unary', failWith('€'.repeat(MIB))],
  ['/nested', 'unary', failWith('decoded')],
  [
    '/cancel-throws',
    'unary',
    (call, respond) => {
      (call as Duplex).on('cancelled', bug);
      failWith('answered')(call, respond);
    },
  ],
  [
    '/writes-after-end',
    'serverStream',
    (given) => {
      const call = given as Duplex;
      call.write(Buffer.alloc(MIB));
      call.emit('error', { code: status.ABORTED, details: 'ended' });
      call.write(Buffer.alloc(1));
    },
  ],
];

const NESTED = new Map<number, Shape>();
NESTED.set(1, NESTED);

describe('a client port', () => {
  const memory = new ClientMemory(24 * MIB);
  let echo: Awaited<ReturnType<typeof serveEcho>>;
  let session: ClientHttp2Session;

  beforeAll(async () => {
    const shapeOf = (path: string) => (path === '/nested' ? NESTED : undefined);
    echo = await serveEcho({ memory, shapeOf });
    for (const [path, type, handle] of HANDLERS) add(path, type, handle);
    for (const step of ['received', 'encode'] as const) {
      echo.server.addService(streamService(`/raw-${step}`), {
        connect(call: IncomingCall): void {
          const stream = answerStream<number>(call, 60_000, {
            received: () => (step === 'received' ? bug() : stream.sendOne(1)),
            encode: bug,
            ended: () => undefined,
          });
        },
      });
    }
    session = connect(`http://${echo.address}`, { maxSessionMemory: 100 });
  });

  afterAll(() => {
    session.destroy();
    echo.server.forceShutdown();
  });

  function add(path: string, type: string, handle: Handler): void {
    const same = (message: Buffer): Buffer => message;
    echo.server.register(path, handle, same, same, type);
  }

  function begin(path: string, body: Buffer, headers: OutgoingHttpHeaders = {}, from = session) {
    const head = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' };
    const stream = from.request({ ...head, ...headers }).on('error', () => undefined);
    const ended = new Promise<{ code: number; text: string }>((resolve) => {
      const note = (fields: Record<string, string | undefined>): void => {
        const { 'grpc-status': code, 'grpc-message': text = '' } = fields;
        if (code !== undefined) resolve({ code: Number(code), text: decodeURI(text) });
      };
      stream.on('response', note).on('trailers', note);
    });
    stream.write(body);
    return { stream, ended };
  }

  function call(path: string, body = prefixed('a'), headers?: OutgoingHttpHeaders) {
    const { stream, ended } = begin(path, body, headers);
    stream.end().resume();
    return ended;
  }

  async function until(holds: () => boolean): Promise<void> {
    while (!holds()) await call('/echo');
  }

  test.each([
    '/throw',
    '/rejects',
    '/stream-throws',
    '/stream-rejects',
    '/data-throws',
    '/end-throws',
    '/raw-received',
    '/raw-encode',
  ])('%s: the caller gets an error without its text, and it is counted', async (path) => {
    const before = requestErrors.counts.grpc;
    const { stream, ended } = begin(path, prefixed('a'));
    if (!path.startsWith('/raw')) stream.end();
    stream.resume();
    expect(await ended).toEqual({ code: status.UNKNOWN, text: INTERNAL_ERROR });
    expect(requestErrors.counts.grpc).toBe(before + 1);
    expect((await call('/echo')).code).toBe(status.OK);
  });

  test.each([
    ['a response that has no encoding', '/echo', status.INTERNAL],
    ['an error at the end of a call', '/cancel-throws', status.ABORTED],
  ])('%s is counted', async (_, path, code) => {
    const before = requestErrors.counts.grpc;
    expect((await call(path, prefixed(UNWRITABLE))).code).toBe(code);
    await until(() => requestErrors.counts.grpc > before);
  });

  test('any text can be that of an error', async () => {
    expect((await call('/surrogate')).text).toBe('half of \ufffd\r\n\0');
    expect((await call('/long-text')).text).toMatch(/^€{666}\ufffd$/);
  });

  test('a write after the end of a stream does not lose its status', async () => {
    expect(await call('/writes-after-end')).toEqual({ code: status.ABORTED, text: 'ended' });
  });

  test('a stream whose responses are not read takes no more requests', async () => {
    let served: Duplex | undefined;
    add('/unread', 'bidi', (given) => {
      const stream = (served = given as Duplex);
      stream.on('data', () => stream.write(Buffer.alloc(1_000))).on('end', () => stream.end());
    });
    const { stream, ended } = begin('/unread', Buffer.alloc(5 * 2_000));
    await until(() => served?.isPaused() === true);
    expect(served?.writableLength).toBeLessThanOrEqual(256);
    stream.end().resume();
    expect((await ended).code).toBe(status.OK);
  });

  test('a message of a million empty objects is refused before it is decoded', async () => {
    const bomb = prefixed(gzipSync(Buffer.alloc(2 * MIB, Buffer.of(0x0a, 0))), true);
    const { code, text } = await call('/nested', bomb, GZIP);
    expect(code).toBe(status.INVALID_ARGUMENT);
    expect(text).toMatch(/more than 131072 fields/);
    expect((await call('/nested', prefixed(Buffer.alloc(500, '\n\0')))).text).toBe('decoded');
  });

  test.each([
    ['compressed messages', prefixed(gzipSync(Buffer.alloc(3 * MIB)), true)],
    ['incomplete messages', prefixed(Buffer.alloc(3 * MIB)).subarray(0, -1)],
  ])('unfinished calls with %s take only the share of their address', async (_, body) => {
    const unfinished = Array.from({ length: 7 }, () => begin('/echo', body, GZIP));
    await until(() => memory.bytesOf('requests') >= 9 * MIB && memory.isShortOf('requests'));
    expect((await call('/echo', prefixed(Buffer.from('small')))).code).toBe(status.OK);
    expect(memory.bytesOf('requests')).toBeLessThan(16 * MIB);
    for (const { stream } of unfinished) stream.destroy();
    await until(() => memory.bytesOf('requests') === 0);
  });

  test('concurrent requests that are larger than the memory together all succeed', async () => {
    const body = prefixed(Buffer.alloc(MIB));
    const ends = await Promise.all(Array.from({ length: 40 }, () => call('/metadata', body)));
    expect(ends.map(({ code }) => code)).toEqual(ends.map(() => status.OK));
  });

  test('a stream with its own codec takes no compressed messages', async () => {
    const { stream, ended } = begin('/raw-received', prefixed(gzipSync('a'), true), GZIP);
    stream.resume();
    expect((await ended).code).toBe(status.UNIMPLEMENTED);
    await once(stream.end(), 'close');
  });

  test('a message in frames of one byte counts at the memory that it takes', async () => {
    await until(() => memory.bytesOf('requests') === 0);
    const bytes = 200;
    const { stream, ended } = begin('/echo', prefixed('a'.repeat(bytes + 1)).subarray(0, 5));
    for (let sent = 0; sent < bytes; sent++) await new Promise((next) => stream.write('a', next));
    await call('/echo');
    expect(memory.bytesOf('requests')).toBeGreaterThan(bytes);
    stream.end('a').resume();
    expect((await ended).code).toBe(status.OK);
  });
});
