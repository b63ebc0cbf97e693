import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { connect } from 'node:net';
import { INTERNAL_ERROR, requestErrors } from '../rpc/request-errors.js';
import { listen } from '../rpc/server/connection-gate.js';
import { guardedHttp } from './http-boundary.js';

const bug = (): never => {
  throw new Error('a bug');
};
const held: ServerResponse[] = [];
const ANSWERS: Record<string, (request: IncomingMessage, response: ServerResponse) => unknown> = {
  '/throws': bug,
  '/rejects': () => Promise.resolve().then(bug),
  '/data-throws': (request) => request.on('data', bug),
  '/bad-header': (_, response) => response.setHeader('x', 'a\nb'),
  '/after-headers': (request, response) => {
    response.write('a part');
    request.on('end', bug).resume();
  },
  '/holds': (_, response) => server.emit('held', held.push(response)),
  '/ok': (_, response) => response.end('ok'),
};
const server = createServer(
  guardedHttp('a test', (request, response) => ANSWERS[request.url ?? '']?.(request, response)),
);
let port = 0;

beforeAll(async () => {
  port = await listen(server, { host: '127.0.0.1', port: 0 });
});
afterAll(() => {
  server.close();
  server.closeAllConnections();
});

async function post(path: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST', body: 'a' });
  return `${response.status} ${await response.text()}`;
}

test.each(['/throws', '/rejects', '/data-throws', '/bad-header'])(
  '%s: the caller gets 500, and the error is counted',
  async (path) => {
    const before = requestErrors.counts.http;
    expect(await post(path)).toBe(`500 ${INTERNAL_ERROR}\n`);
    expect(requestErrors.counts.http).toBe(before + 1);
    expect(await post('/ok')).toBe('200 ok');
  },
);

test('a response that has begun is cut, so that nobody takes it for complete', async () => {
  await expect(post('/after-headers')).rejects.toThrow(/terminated|fetch failed/);
});

test('a pipelined request begins only after the response before it, so that each handler sees its end', async () => {
  const socket = connect(port, '127.0.0.1');
  socket.write('GET /holds HTTP/1.1\r\nhost: a\r\n\r\n'.repeat(3));
  await once(server, 'held');
  expect(held).toHaveLength(1);
  held[0]?.end();
  await once(server, 'held');
  socket.destroy();
  await once(held[1] as ServerResponse, 'close');
  expect(held).toHaveLength(2);
});

test.each([
  [
    'chunks of one byte',
    `transfer-encoding: chunked\r\n\r\n${'1\r\na\r\n'.repeat(1_000)}0\r\n\r\n`,
  ],
  // Newer releases of Node refuse more than 1,000 themselves.
  ['many headers', `${'a: b\r\n'.repeat(900)}\r\n`],
])('pipelined requests with %s can hold only so much memory', async (_, rest) => {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  socket.resume().write(`POST /holds HTTP/1.1\r\nhost: a\r\n${rest}`.repeat(1_000));
  await once(server, 'held');
  await once(held.at(-1) as ServerResponse, 'close');
  expect(await post('/ok')).toBe('200 ok');
});
