import { Server, ServerCredentials, status, type sendUnaryData } from '@grpc/grpc-js';
import { AdminService, type ClusterResponse } from '#proto/generated/relevo/v1/admin.js';
import { NoAnswer, StatusClient } from './status-client.js';

const listen = (server: Server): Promise<number> =>
  new Promise((resolve) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_, port) => resolve(port));
  });

test.each([
  [status.UNAVAILABLE, 'Connection dropped', true],
  [status.UNAVAILABLE, 'No connection established. Last error: certificate revoked', false],
  [status.PERMISSION_DENIED, 'go away', false],
])('the status %i with "%s" is an outage: %s', async (code, details, isOutage) => {
  const server = new Server();
  const cluster = (_: unknown, respond: sendUnaryData<ClusterResponse>): void =>
    respond({ code, details });
  server.addService({ cluster: AdminService.cluster }, { cluster });
  const address = `127.0.0.1:${await listen(server)}`;
  const client = new StatusClient(address);
  const error = await client.read(3_600_000).catch((failure: unknown) => failure);
  client.close();
  server.forceShutdown();
  expect(error instanceof NoAnswer).toBe(isOutage);
  expect(error).toHaveProperty(
    'message',
    isOutage ? `there is no connection to ${address}` : details,
  );
});
