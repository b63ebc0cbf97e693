import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { KVService, WatchService } from '../../../proto/generated/etcd/rpc.js';
import { listen } from '../../../runtime/rpc/transport/connection-gate.js';
import { RequestMemory } from '../../../runtime/rpc/transport/request-memory.js';
import { etcdGateway } from './gateway.js';

/** Sends the beginning of a request, and returns the first bytes of the answer. */
async function answerTo(text: string, limitMs: number): Promise<string> {
  const silent = (): void => undefined;
  const services = [
    [KVService, { put: silent }],
    [WatchService, { watch: silent }],
  ] as const;
  const gateway = etcdGateway(services, new RequestMemory(), () => false, limitMs);
  const server = createServer((socket) => gateway.emit('connection', socket));
  const client = connect(await listen(server, { host: '127.0.0.1', port: 0 }), '127.0.0.1');
  try {
    client.write(text);
    return String(await once(client, 'data'));
  } finally {
    client.destroy();
    server.close();
    gateway.close();
  }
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
