/** Streams that wait while another one uses the whole window of their connection. */
import { once } from 'node:events';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { ClientMemory } from '../../../core/memory/client-memory.js';
import { SESSION_LIMITS } from '../server/port-options.js';
import { SessionGuard } from './session-guard.js';

const [HEADERS, SETTINGS, WINDOW_UPDATE] = [1, 4, 8];
const END_OF_REQUEST = 5;
const GET = [0x82, 0x86, 0x84, 1, 1, 97];
const NO_STREAM_WINDOW = [0, 4, 0, 0, 0, 0];

const uint32 = (value: number): number[] => [24, 16, 8, 0].map((shift) => (value >> shift) & 255);
const frame = (type: number, flags: number, stream: number, payload: number[]): Buffer =>
  Buffer.from([0, 0, payload.length, type, flags, ...uint32(stream), ...payload]);

afterEach(() => {
  jest.restoreAllMocks();
  jest.useRealTimers();
});

test.each([
  { bytesPerSecond: 200_000, isReset: false },
  { bytesPerSecond: 20_000, isReset: true },
])(
  'a stream waits with 10 MB while its client reads $bytesPerSecond bytes a second of another: reset is $isReset',
  async ({ bytesPerSecond, isReset }) => {
    jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'performance'] });
    jest.spyOn(performance, 'now').mockImplementation(() => jest.now());
    const context = { memory: new ClientMemory(1e9), reportAbuse: () => undefined };
    const streams: ServerHttp2Stream[] = [];
    const server = createServer({ maxSessionMemory: 100 });
    server.prependListener('connection', (socket: Socket) => {
      server.once(
        'session',
        (session) => new SessionGuard(session, socket, SESSION_LIMITS, context),
      );
    });
    server.on('stream', (stream) => {
      streams.push(stream.on('error', () => undefined));
      stream.respond();
      stream.write(Buffer.alloc(10e6));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const client = connect((server.address() as AddressInfo).port, '127.0.0.1').resume();
    try {
      client.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
      client.write(frame(SETTINGS, 0, 0, NO_STREAM_WINDOW));
      for (const id of [1, 3]) client.write(frame(HEADERS, END_OF_REQUEST, id, GET));
      client.write(frame(WINDOW_UPDATE, 0, 1, uint32(1e9)));
      for (let second = 1; second <= 40 && streams[1]?.closed !== true; second++) {
        client.write(frame(WINDOW_UPDATE, 0, 0, uint32(bytesPerSecond)));
        // A connection begins with a window of 65,535 bytes.
        const hasArrived = (): boolean =>
          client.bytesRead >= 65_535 + second * bytesPerSecond &&
          streams[0]?.session?.state.remoteWindowSize === 0;
        while (!hasArrived()) await nextTurn();
        jest.advanceTimersByTime(1_000);
      }
      expect(streams[1]?.closed).toBe(isReset);
    } finally {
      client.destroy();
      server.close();
    }
  },
);
