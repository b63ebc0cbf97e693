import { once, type EventEmitter } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { KVService, WatchService } from '../../../proto/generated/etcd/rpc.js';
import { listen } from '../../../runtime/rpc/transport/connection-gate.js';
import { RequestMemory } from '../../../runtime/rpc/transport/request-memory.js';
import { etcdGateway } from './gateway.js';

type Handler = (call: EventEmitter, respond: (error: null, value: unknown) => void) => void;

const silent = (): void => undefined;

/** Sends the text to a gateway whose puts and watches go to `handler`. */
async function afterSending<Result>(
  text: string,
  limitMs: number,
  handler: Handler,
  then: (client: Socket) => Promise<Result>,
): Promise<Result> {
  const services = [
    [KVService, { put: handler }],
    [WatchService, { watch: handler }],
  ] as const;
  const gateway = etcdGateway(services, new RequestMemory(1_000), () => false, limitMs);
  const server = createServer((socket) => gateway.emit('connection', socket));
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
function answerTo(text: string, limitMs: number, handler: Handler = silent): Promise<string> {
  return afterSending(text, limitMs, handler, async (client) => String(await once(client, 'data')));
}

const post = (path: string): string =>
  `POST /v3/${path} HTTP/1.1\r\nhost: a\r\ncontent-length: 9999\r\n`;

test.each([
  ['headers', post('kv/put')],
  ['body', `${post('kv/put')}\r\n{`],
])('a request that stalls in its %s is ended', async (_, text) => {
  expect(await answerTo(text, 150)).toMatch(/^HTTP\/1.1 408/);
});

test('a stream of lines that form no object is refused, and not parsed again with each line', async () => {
  expect(await answerTo(`${post('watch')}\r\n${'}\n'.repeat(100)}`, 30_000)).toMatch(
    /^HTTP\/1.1 400/,
  );
});

const PUT = 'POST /v3/kv/put HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\n{}';
const bug = (): never => {
  throw new Error('a bug');
};

test('an error in a handler, in a listener or in a response ends only that request', async () => {
  const answers = await Promise.all([
    answerTo(PUT, 30_000, bug),
    answerTo(PUT, 30_000, (_, respond) => setImmediate(() => respond(null, null))),
    answerTo(`${post('watch')}\r\n{}`, 30_000, (call) => call.on('data', bug)),
  ]);
  for (const answer of answers) expect(answer).toMatch(/^HTTP\/1.1 500/);
});

test.each(['kv/put', 'watch'])(
  'an unfinished body of %s counts for the memory of the port',
  async (path) => {
    expect(await answerTo(`${post(path)}\r\n{${' '.repeat(2_000)}`, 30_000)).toMatch(
      /^HTTP\/1.1 429/,
    );
  },
);

test('a client that does not read its answer loses it', async () => {
  const value = Buffer.alloc(8 * 1024 * 1024);
  const prevKv = { key: value, value, createRevision: 0, modRevision: 0, version: 0, lease: 0 };
  let ended = silent;
  const end = new Promise<void>((resolve) => (ended = resolve));
  const handler: Handler = (call, respond) => {
    call.on('cancelled', ended);
    respond(null, { prevKv });
  };
  const text = await afterSending(PUT, 3_000, handler, async (client) => {
    await end;
    return Buffer.concat((await client.toArray()) as Buffer[]).toString();
  });
  expect(text.slice(0, 12)).toBe('HTTP/1.1 200');
  expect(text.endsWith('}')).toBe(false);
});
