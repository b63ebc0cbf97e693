import { EventEmitter, once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { getDefaultHighWaterMark, setDefaultHighWaterMark } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { asAdmitted } from '#core/admission/admission.js';
import { METHODS } from '#core/api/methods.js';
import { encode } from '#core/protobuf/index.js';
import { listen } from '#runtime/rpc/server/connection-gate.js';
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
afterEach(() => setDefaultHighWaterMark(false, usualBufferBytes));

/** Sends the text to a gateway whose puts and watches go to `handler`. */
async function afterSending<Result>(
  text: string,
  handler: Handler,
  then: (client: Socket) => Promise<Result>,
): Promise<Result> {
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
  const requestLimits = { memory, stallTimeoutMs: 100, shapeOf: () => undefined };
  const gateway = createJsonGateway(
    asAdmitted(endpoints),
    { requestLimits, messageBytesMax: 1_000_000 },
    (request, response) => {
      // The answer comes after the client's half-close.
      request.socket.once('end', () => setImmediate(() => response.end('healthy')));
      return true;
    },
  );
  const server = createServer((socket) => {
    // As the client port does, after it has detected the protocol.
    socket.once('data', (bytes) => {
      accepted = socket.pause();
      socket.unshift(bytes);
      gateway.emit('connection', socket);
      socket.resume();
    });
  });
  const client = connect(await listen(server, { host: '127.0.0.1', port: 0 }), '127.0.0.1');
  try {
    client.write(text);
    return await then(client);
  } finally {
    client.destroy();
    server.close();
    gateway.close();
  }
}

/** The first bytes of the answer. */
function answerTo(text: string, handler: Handler = silent): Promise<string> {
  return afterSending(text, handler, async (client) => String(await once(client, 'data')));
}

const post = (path: string): string =>
  `POST /v3/${path} HTTP/1.1\r\nhost: a\r\ncontent-length: 29999\r\n`;

test('a stream of lines that form no object is refused, and not parsed again with each line', async () => {
  expect(await answerTo(`${post('watch')}\r\n${'}\n'.repeat(100)}`)).toMatch(/^HTTP\/1.1 400/);
});

test('malformed JSON after the first request of a stream does not fail the call', async () => {
  const text = `${post('watch')}\r\n{}\n{malformed}\n`;
  const answer = await answerTo(text, () => Promise.resolve(new Uint8Array(0)));
  expect(answer).toMatch(/^HTTP\/1.1 200/);
});

const PUT = 'POST /v3/kv/put HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\n{}';
const bug: Handler = () => Promise.reject(new Error('a bug'));
const unreadable: Handler = () => Promise.resolve(Uint8Array.of(0xff));

test('an error in a handler or in a response ends only that request', async () => {
  const answers = await Promise.all(
    [PUT, `${post('watch')}\r\n{}`].flatMap((text) =>
      [bug, unreadable].map((handler) => answerTo(text, handler)),
    ),
  );
  for (const answer of answers) expect(answer).toMatch(/^HTTP\/1.1 500/);
});

test.each(['kv/put', 'watch'])(
  'an unfinished body of %s counts for the memory of the port',
  async (path) => {
    memory = new ClientMemory(40_000);
    expect(await answerTo(`${post(path)}\r\n{${' '.repeat(29_000)}`)).toMatch(/^HTTP\/1.1 429/);
  },
);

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
    const answer = answerTo(text, () => Promise.resolve(new Uint8Array(0)));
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

test('a client that does not read its answer loses it', async () => {
  memory.open({ address: 'other' }, 'responses').tryGrow(memory.bytesMax);
  const value = Buffer.alloc(8 * 1024 * 1024);
  let ended = (): void => undefined;
  const end = new Promise<void>((resolve) => (ended = resolve));
  const handler: Handler = (_request, { signal }) => {
    signal.addEventListener('abort', ended);
    return Promise.resolve(encode(METHODS.Put.response, { prevKv: { key: value, value } }));
  };
  const text = await afterSending(PUT, handler, async (client) => {
    await end;
    return Buffer.concat((await client.toArray()) as Buffer[]).toString();
  });
  expect(text.slice(0, 12)).toBe('HTTP/1.1 200');
  expect(text.endsWith('}')).toBe(false);
});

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

  test.each(['kv/put', 'watch'])('a call of %s ends', async (path) => {
    const events = new EventEmitter();
    const handler: Handler = (request, call) => {
      call.signal.addEventListener('abort', () => events.emit('cancelled', call.signal.aborted));
      return silent(request, call);
    };
    const cancelled = await afterSending(PUT.replace('kv/put', path), handler, (client) => {
      client.end();
      return once(events, 'cancelled');
    });
    expect(cancelled).toEqual([true]);
  });
});
