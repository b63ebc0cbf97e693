import type { sendUnaryData, ServerDuplexStream, ServerUnaryCall } from '@grpc/grpc-js';
import { REQUEST_BYTES_MIN, SHARE_BYTES } from '../../../core/admission/fair-queue.js';
import { ClientMemory } from '../../../core/memory/client-memory.js';
import { GrpcServer } from './grpc-server.js';
import { SERVER_OPTIONS, SESSION_LIMITS } from './port-options.js';
import { message } from './testing/frames.js';
import { GrpcConnection } from './testing/grpc-connection.js';

const PATH = '/test.Service/Call';
const copy = (bytes: Buffer): Buffer => Buffer.from(bytes);

test.each([true, false])(
  'a burst of calls is served whole, but not in one turn (fast path: %s)',
  async (fastHttp2) => {
    const server = new GrpcServer(SERVER_OPTIONS, {
      limits: { ...SESSION_LIMITS, connectionsMax: 9 },
      fastHttp2,
    });
    const received: string[] = [];
    let [inThisTurn, mostInOneTurn] = [0, 0];
    const handle = (
      { request }: ServerUnaryCall<Buffer, Buffer>,
      respond: sendUnaryData<Buffer>,
    ): void => {
      if (inThisTurn === 0) setImmediate(() => (inThisTurn = 0));
      mostInOneTurn = Math.max(mostInOneTurn, ++inThisTurn);
      received.push(request.toString());
      respond(null, request);
    };
    server.register(PATH, handle, copy, copy, 'unary');
    const connection = new GrpcConnection({
      host: '127.0.0.1',
      port: await server.listen('127.0.0.1', 0),
    });
    try {
      const sent = Array.from({ length: 900 }, (_, at) =>
        `request ${at}`.padEnd(at % 50 === 0 ? 500 : 0),
      );
      const ends = await Promise.all(
        sent.map((text) => {
          const { stream, ended } = connection.call(PATH);
          stream.end(message(Buffer.from(text)));
          return ended;
        }),
      );
      expect(ends.filter(({ code }) => code !== 0)).toEqual([]);
      expect(received.sort()).toEqual(sent.sort());
      expect(mostInOneTurn).toBeLessThanOrEqual(SHARE_BYTES / REQUEST_BYTES_MIN);
      expect(server.requestLimits.memory.bytesOf('requests')).toBe(0);
    } finally {
      connection.destroy();
      server.forceShutdown();
    }
  },
);

test.each([
  ['empty messages', Buffer.alloc(15_000)],
  [
    'bytes behind its first messages',
    Buffer.concat(Array.from({ length: 1_900 }, () => message(Buffer.alloc(1_000)))),
  ],
])('grpc-js ends a stream whose unread %s fill the memory', async (_, bytes) => {
  const server = new GrpcServer(SERVER_OPTIONS, {
    limits: { ...SESSION_LIMITS, connectionsMax: 9 },
    fastHttp2: false,
    memory: new ClientMemory(2 ** 20),
  });
  server.register(
    PATH,
    (call: ServerDuplexStream<Buffer, Buffer>) => void call.read(),
    copy,
    copy,
    'bidi',
  );
  const connection = new GrpcConnection({
    host: '127.0.0.1',
    port: await server.listen('127.0.0.1', 0),
  });
  try {
    const { stream, ended } = connection.call(PATH);
    stream.write(bytes);
    expect((await ended).details).toMatch(/used up your share|RST_STREAM/);
  } finally {
    connection.destroy();
    server.forceShutdown();
  }
});
