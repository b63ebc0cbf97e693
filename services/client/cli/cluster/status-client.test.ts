import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { Server, ServerCredentials, type sendUnaryData } from '@grpc/grpc-js';
import { AdminService, ClusterResponse } from '#proto/generated/relevo/v1/admin.js';
import { StatusClient } from './status-client.js';

test('an endpoint that accepts no connection does not use up the timeout', async () => {
  const sockets: Socket[] = [];
  const silent = createServer((socket) => sockets.push(socket)).listen(0, '127.0.0.1');
  await once(silent, 'listening');
  const server = new Server();
  const cluster = (_: unknown, respond: sendUnaryData<ClusterResponse>): void =>
    respond(null, { ...ClusterResponse.decode(new Uint8Array(0)), servedBy: 'second' });
  server.addService({ cluster: AdminService.cluster }, { cluster });
  const port = await new Promise<number>((resolve) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_, got) => resolve(got));
  });
  const ports = [(silent.address() as AddressInfo).port, port];
  const client = new StatusClient(ports.map((each) => `127.0.0.1:${each}`));
  const { servedBy } = await client.read(3_600_000);
  client.close();
  server.forceShutdown();
  silent.close();
  for (const socket of sockets) socket.destroy();
  expect(servedBy).toBe('second');
});
