import { SERVER_OPTIONS, FLOOD_LIMITS } from '../server/port-options.js';
import { GrpcServer } from '../server/grpc-server.js';
import { streamService, type IncomingCall } from '../server/answer-stream.js';
import { ClientConnection } from './client-connection.js';

const PATH = '/test.Slow/Connect';
const MESSAGES = 10;

test('messages that arrive together and take long leave turns for other work', async () => {
  const server = new GrpcServer(SERVER_OPTIONS, {
    limits: { ...FLOOD_LIMITS, connectionsMax: 1 },
  });
  const turns = new Set<number>();
  let [turn, handled] = [0, 0];
  server.addService(streamService(PATH), {
    connect: (call: IncomingCall) => {
      call.write(Buffer.from('ready'));
      call.on('data', () => {
        turns.add(turn);
        setImmediate(() => (turn += 1));
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 15);
        if (++handled === MESSAGES) call.end();
      });
    },
  });
  const client = new ClientConnection(`127.0.0.1:${await server.listen('127.0.0.1', 0)}`);
  await new Promise((ended) => {
    const received = (): void => {
      for (let sent = 0; sent < MESSAGES; sent += 1) stream.write(Buffer.alloc(2_000), null);
    };
    const stream = client.open(PATH, { received, ended });
  });
  client.destroy('done');
  server.forceShutdown();
  expect(turns.size).toBeGreaterThanOrEqual(MESSAGES / 2);
});
