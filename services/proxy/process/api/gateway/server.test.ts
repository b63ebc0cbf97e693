import { EventEmitter, once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { getDefaultHighWaterMark, setDefaultHighWaterMark } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { asAdmitted } from '#core/admission/admission.js';
import { METHODS } from '#core/api/methods.js';
import { encode } from '#core/protobuf/index.js';
import { GrpcServer } from '#runtime/rpc/server/grpc-server.js';
import { FLOOD_LIMITS, SERVER_OPTIONS } from '#runtime/rpc/server/port-options.js';
import { HTTP_VERSIONS, openRequest } from '#runtime/rpc/server/testing/http-client.js';
import { joined } from '#runtime/rpc/transport/encoded-message.js';
import type { Endpoint } from '../dispatch.js';
import type { UnaryHandler as Handler } from '../handler.js';
import { createJsonGateway } from './server.js';
import { ClientMemory } from '#core/memory/client-memory.js';

const silent: Handler = () => new Promise(() => undefined);

let accepted: Socket;
let memory: ClientMemory;
beforeEach(() => {
  memory = new ClientMemory(2 ** 30);
});

const usualBufferBytes = getDefaultHighWaterMark(false);
const cleanups: (() => unknown)[] = [];
afterEach(() => {
  setDefaultHighWaterMark(false, usualBufferBytes);
  for (const cleanup of cleanups.splice(0)) cleanup();
});

/** Opens a port whose puts and watches go to `handler`. Returns its number. */
function serve(handler: Handler): Promise<number> {
  const endpoints: Endpoint[] = [
    { method: METHODS.Put, kind: 'unary', handle: handler },
    {
      method: METHODS.Watch,
      kind: 'duplex',
      handle: async (requests, call, responses) => {
        for await (const request of requests) responses.write(joined(await handler(request, call)));
      },
    },
  ];
  const server: GrpcServer = new GrpcServer(
    { ...SERVER_OPTIONS, messageBytesMax: 1_000_000 },
    {
      limits: { ...FLOOD_LIMITS, connectionsMax: 8, stallTimeoutMs: 100 },
      memory,
      http1: (socket) => {
        gateway.http1.emit('connection', (accepted = socket));
        socket.resume();
      },
      http2: (...exchange) => gateway.http2(...exchange),
    },
  );
  const gateway = createJsonGateway(
    asAdmitted(endpoints),
    server,
    (request, response) => {
      if (request.url === '/bug') throw new Error('a bug');
      // The answer comes after the client's half-close.
      request.socket.once('end', () => setImmediate(() => response.end('healthy')));
      return true;
    },
    ['http://allowed'],
  );
  cleanups.push(
    () => gateway.http1.close(),
    () => server.forceShutdown(),
  );
  return server.listen('127.0.0.1', 0);
}

/** Sends the text on a new connection. */
async function afterSending<Result>(
  text: string,
  handler: Handler,
  then: (client: Socket) => Promise<Result>,
): Promise<Result> {
  const client = connect(await serve(handler), '127.0.0.1');
  cleanups.push(() => client.destroy());
  client.write(text);
  return then(client);
}

/** The first bytes of the answer. */
function answerTo(text: string, handler: Handler = silent): Promise<string> {
  return afterSending(text, handler, async (client) => String(await once(client, 'data')));
}

const PUT = 'POST /v3/kv/put HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\n{}';
const empty: Handler = () => Promise.resolve(new Uint8Array(0));
const bug: Handler = () => Promise.reject(new Error('a bug'));
const unreadable: Handler = () => Promise.resolve(Uint8Array.of(0xff));

describe.each(HTTP_VERSIONS)('over %s', (version) => {
  /** Begins a POST, and leaves its body open. */
  async function post(path: string, text: string, handler = silent, headers = {}) {
    const origin = `http://127.0.0.1:${await serve(handler)}`;
    const request = openRequest(version, origin, { method: 'POST', path, headers });
    cleanups.push(() => request.sent.destroy());
    request.sent.write(text);
    return request;
  }

  test('a stream of lines that form no object is refused, and not parsed again with each line', async () => {
    const { response } = await post('/v3/watch', '}\n'.repeat(100));
    expect((await response).status).toBe(400);
  });

  test('malformed JSON after the first request of a stream does not fail the call', async () => {
    const { response } = await post('/v3/watch', '{}\n{malformed}\n', empty);
    expect((await response).status).toBe(200);
  });

  test.each([
    ['/v3/kv/put', bug],
    ['/v3/kv/put', unreadable],
    ['/v3/watch', bug],
    ['/v3/watch', unreadable],
    ['/bug', silent],
  ])('an error in a handler or a response of %s ends only that request', async (path, handler) => {
    const { sent, response } = await post(path, '{}', handler);
    sent.end();
    expect((await response).status).toBe(500);
  });

  test.each(['/v3/kv/put', '/v3/watch'])(
    'an unfinished body of %s counts for the memory of the port',
    async (path) => {
      memory = new ClientMemory(56_000);
      const { response } = await post(path, `{${' '.repeat(29_000)}`);
      expect((await response).status).toBe(429);
    },
  );

  test('a body above the limit is refused', async () => {
    const { response } = await post('/v3/kv/put', ' '.repeat(1_000_001));
    expect((await response).status).toBe(413);
  });

  test('a stream answers while its body is open, and ends when the client leaves', async () => {
    const events = new EventEmitter();
    const handler: Handler = (request, call) => {
      call.signal.addEventListener('abort', () => events.emit('ended'));
      return empty(request, call);
    };
    const { sent, response } = await post('/v3/watch', '{}', handler, { origin: 'http://allowed' });
    const { headers, body } = await response;
    expect(headers['access-control-allow-origin']).toBe('http://allowed');
    expect(String(await once(body, 'data'))).toBe('{"result":{}}\n');
    body.on('error', () => undefined);
    sent.destroy();
    await once(events, 'ended');
  });

  test('a client that waits before its body is asked for it', async () => {
    const { sent, response } = await post('/v3/kv/put', '', empty, { expect: '100-continue' });
    await once(sent, 'continue');
    sent.end('{}');
    expect((await response).status).toBe(200);
  });

  test('a client that does not read its answer loses it', async () => {
    memory.open({ address: 'other' }, 'responses').tryGrow(memory.bytesMax);
    const value = Buffer.alloc(8 * 1024 * 1024);
    const events = new EventEmitter();
    const handler: Handler = (_request, { signal }) => {
      signal.addEventListener('abort', () => events.emit('ended'));
      return Promise.resolve(encode(METHODS.Put.response, { prevKv: { key: value, value } }));
    };
    const { sent, response } = await post('/v3/kv/put', '{}', handler);
    sent.end();
    const [{ status, body }] = await Promise.all([response, once(events, 'ended')]);
    expect(status).toBe(200);
    await expect(body.toArray()).rejects.toThrow(/aborted|NGHTTP2/);
  });
});

// Node.js 20 and Windows give a stream 16 KiB, and the others 64 KiB.
test.each([1, 16, 64, 256])(
  'a large body waits for its memory, with buffers of %d KiB',
  async (kib) => {
    setDefaultHighWaterMark(false, kib * 1024);
    const countedBytes = Math.max(kib, 64) * 1024;
    memory = new ClientMemory(10_000_000);
    const other = memory.open({ address: 'other' }, 'requests');
    other.tryGrow(memory.grantBytesMax);
    const text = PUT.replace('length: 2', 'length: 900002') + ' '.repeat(900_000);
    const answer = answerTo(text, empty);
    while (!memory.isShortOf('requests')) await turn();
    expect(memory.bytesOf('requests')).toBe(other.bytes + countedBytes);
    for (let count = 0; count < 100; count += 1) await turn();
    // The last read may begin just below the limit.
    expect(accepted.bytesRead).toBeLessThan(countedBytes + 65 * 1024);
    other.release();
    // Two ticks end the shortage, so that a slow host does not make the body count as stalled.
    memory.tick();
    memory.tick();
    expect(await answer).toMatch(/^HTTP\/1.1 200/);
  },
);

describe('a message of a stream', () => {
  const watch = (version: string): string =>
    `POST /v3/watch HTTP/${version}\r\nhost: a\r\nconnection: close\r\ncontent-length: 4\r\n\r\n{}{}`;

  /** Returns the body of a stream that has this message twice. */
  function bodyOf(version: string, message: object): Promise<Buffer> {
    const handler: Handler = () => Promise.resolve(encode(METHODS.Watch.response, message));
    return afterSending(watch(version), handler, async (client) => {
      const answer = Buffer.concat((await client.toArray()) as Buffer[]);
      return answer.subarray(answer.indexOf('\r\n\r\n') + 4);
    });
  }

  const eventsOf = (count: number, bytes: number) => ({
    events: Array.from({ length: count }, () => ({ kv: { value: Buffer.alloc(bytes) } })),
  });

  test.each([
    ['a short one', eventsOf(1, 10)],
    ['a value of 50 kB', eventsOf(1, 50_000)],
    ['many events', eventsOf(3_000, 400)],
    ['more bytes than characters', { cancelReason: 'é'.repeat(40_000) }],
  ])('is one HTTP chunk: %s', async (_, message) => {
    const [line = ''] = String(await bodyOf('1.0', message)).split(/(?<=\n)/);
    expect(JSON.parse(line)).toHaveProperty('result');
    const chunk = `${Buffer.byteLength(line).toString(16)}\r\n${line}\r\n`;
    expect(String(await bodyOf('1.1', message))).toBe(`${chunk}${chunk}0\r\n\r\n`);
  });
});

describe('after a half-close', () => {
  test('a health check gets its answer', async () => {
    const request = 'GET /health HTTP/1.1\r\nhost: a\r\n\r\n';
    const answer = await afterSending(request, silent, (client) => client.end().toArray());
    expect(answer.join('')).toMatch(/^HTTP\/1.1 200[^]*healthy$/);
  });

  test('a put gets its answer', async () => {
    const late: Handler = async (request, call) => {
      if (!accepted.readableEnded) await once(accepted, 'end');
      return empty(request, call);
    };
    const answer = await afterSending(PUT, late, (client) => client.end().toArray());
    expect(answer.join('')).toMatch(/^HTTP\/1.1 200[^]*\{\}$/);
  });

  test('a watch ends', async () => {
    const events = new EventEmitter();
    const handler: Handler = (request, call) => {
      call.signal.addEventListener('abort', () => events.emit('cancelled', call.signal.aborted));
      return silent(request, call);
    };
    const cancelled = await afterSending(PUT.replace('kv/put', 'watch'), handler, (client) => {
      client.end();
      return once(events, 'cancelled');
    });
    expect(cancelled).toEqual([true]);
  });
});
