import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { createServer } from 'node:net';
import { WebSocket } from 'ws';
import { asAdmitted } from '#core/admission/admission.js';
import { METHODS } from '#core/api/methods.js';
import { decode, encode } from '#core/protobuf/index.js';
import { listen } from '#runtime/rpc/server/connection-gate.js';
import { admit, ConnectionLimit } from '#runtime/rpc/limits/connection-limit.js';
import type { Endpoint } from '../dispatch.js';
import { apiError } from '../errors.js';
import { createJsonGateway } from './server.js';
import { ClientMemory } from '#core/memory/client-memory.js';

const { LeaseKeepAlive, Authenticate } = METHODS;
const ENDPOINTS: Endpoint[] = [
  {
    method: LeaseKeepAlive,
    kind: 'duplex',
    async handle(requests, _call, responses) {
      for await (const request of requests) {
        const { ID } = decode(LeaseKeepAlive.request, request);
        if (ID === 0) throw apiError('lease-not-found');
        responses.write(encode(LeaseKeepAlive.response, { ID }));
      }
    },
  },
  {
    method: Authenticate,
    kind: 'unary',
    handle: (_request, { caller }) =>
      Promise.resolve(encode(Authenticate.response, { token: caller.token })),
  },
];

const memory = new ClientMemory(80_000);
const requestLimits = { memory, stallTimeoutMs: 30_000, shapeOf: () => undefined };
const limits = { requestLimits, messageBytesMax: 100_000 };
const { http1: gateway } = createJsonGateway(asAdmitted(ENDPOINTS), limits, () => false, [
  'http://allowed',
]);
const server = createServer((socket) => gateway.emit('connection', socket));
let url = '';

beforeAll(async () => {
  url = `http://127.0.0.1:${await listen(server, { host: '127.0.0.1', port: 0 })}/v3`;
});
afterAll(() => {
  server.close();
  gateway.close();
  gateway.closeAllConnections();
});

/** All messages until the server closes the connection. */
async function adaptResponses(socket: WebSocket, ...requests: string[]): Promise<string[]> {
  const responses: string[] = [];
  socket.on('message', (data: Buffer) => responses.push(data.toString()));
  await once(socket, 'open');
  for (const request of requests) socket.send(request);
  await once(socket, 'close');
  return responses;
}

test('a stream has one message for each response, and one for its error', async () => {
  expect(
    await adaptResponses(new WebSocket(`${url}/lease/keepalive`), '{"ID":1}', '{"ID":2}', '{}'),
  ).toEqual([
    '{"result":{"ID":"1"}}',
    '{"result":{"ID":"2"}}',
    '{"error":{"code":5,"message":"etcdserver: requested lease not found"}}',
  ]);
});

test('a page of an allowed origin gives its token as a subprotocol', async () => {
  const socket = new WebSocket(`${url}/auth/authenticate`, ['Bearer', 'secret.1'], {
    origin: 'http://allowed',
  });
  expect(await adaptResponses(socket, '{}')).toEqual(['{"token":"secret.1"}']);
});

test('a page of another origin is refused', async () => {
  const socket = new WebSocket(`${url}/lease/keepalive`, { origin: 'http://other' });
  await expect(once(socket, 'open')).rejects.toThrow('403');
});

test('an unfinished message counts for the memory of the port', async () => {
  const socket = new WebSocket(`${url}/lease/keepalive`);
  await once(socket, 'open');
  socket.send(' '.repeat(90_000), { fin: false });
  expect(await once(socket, 'close')).toContain(1006);
});

test('pings do not count as an unfinished message', async () => {
  const socket = new WebSocket(`${url}/lease/keepalive`);
  await once(socket, 'open');
  for (let count = 0; count < 20; count += 1) {
    socket.ping();
    await once(socket, 'pong');
  }
  expect(memory.bytesOf('requests')).toBeLessThan(1_000);
  socket.terminate();
});

test('pings between the fragments of a message do not hide its memory', async () => {
  const socket = new WebSocket(`${url}/lease/keepalive`);
  await once(socket, 'open');
  for (let count = 0; count < 5; count += 1) {
    socket.send(' '.repeat(2_000), { fin: false });
    socket.ping();
    await once(socket, 'pong');
  }
  const countedBytes = memory.bytesOf('requests');
  socket.terminate();
  expect(countedBytes).toBeGreaterThanOrEqual(10_000);
});

test('a request that offers HTTP/2 gets a usual response, with the headers of CORS', async () => {
  const headers = {
    connection: 'Upgrade',
    upgrade: 'h2c',
    authorization: 'a',
    origin: 'http://allowed',
  };
  const request = httpRequest(`${url}/auth/authenticate`, { method: 'POST', headers }).end('{}');
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  expect(response.headers['access-control-allow-origin']).toBe('http://allowed');
  expect((await response.toArray()).join('')).toBe('{"token":"a"}');
});

test('an open WebSocket keeps its place at a full port', async () => {
  const limit = new ConnectionLimit({ connectionsMax: 1 });
  const full = createServer((socket) =>
    admit(limit, socket) === null ? gateway.emit('connection', socket) : socket.destroy(),
  );
  const address = `ws://127.0.0.1:${await listen(full, { host: '127.0.0.1', port: 0 })}`;
  const sockets = [new WebSocket(`${address}/v3/lease/keepalive`)];
  try {
    await once(sockets[0] as WebSocket, 'open');
    sockets.push(new WebSocket(`${address}/v3/lease/keepalive`));
    await expect(once(sockets[1] as WebSocket, 'open')).rejects.toThrow();
  } finally {
    for (const socket of sockets) socket.terminate();
    full.close();
  }
});
