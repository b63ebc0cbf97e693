/**
 * Attacks below the methods: on TCP, HTTP/2 and HTTP/1.1. No table of ours lists these, so they are written by hand.
 */
import type { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { METHODS } from '#core/api/methods.js';
import {
  data,
  field,
  FLAG,
  frame,
  headerBlock,
  headers,
  message,
  ping,
  PREFACE,
  reset,
  settings,
  readFrames,
  settingsAck,
  TYPE,
} from '#runtime/rpc/server/testing/frames.js';
import { GREETING } from '#runtime/rpc/server/testing/grpc-connection.js';
import type { Random } from '#simulator/cluster/random.js';
import { mutateBytes } from '../inputs/bytes.js';
import { OPEN_FILES_MAX, type Port } from '../deployment.js';
import { openSocket, resetSocket } from '../grpc.js';
import { firstOf, type Attack } from './round.js';

interface WireCase {
  readonly ports: readonly Port['kind'][];
  /** With `http2`, the pieces follow the TLS handshake and the preface. */
  readonly layer: 'tcp' | 'http2';
  readonly connections?: number;
  /** For each connection. */
  readonly pieces?: number;
  /** `id`: 1, 3, 5 and so on, as for new streams. `path`: a method of the port with a stream of requests. */
  readonly piece: (id: number, path: string, random: Random) => Buffer | string;
  readonly afterwards?: 'reset' | 'never-read';
  /** See `Cell`. */
  readonly isBasic?: true;
}

const CLIENT_PORTS = ['proxy', 'node'] as const;
const HTTP_PORTS = ['proxy-http', 'node-http'] as const;
const TCP = { layer: 'tcp', ports: [...CLIENT_PORTS, 'peer', ...HTTP_PORTS] } as const;
const HTTP = { layer: 'tcp', ports: HTTP_PORTS, connections: 20 } as const;
/** The peer port trusts a caller that has passed the check of certificates. */
const HTTP2 = { layer: 'http2', ports: CLIENT_PORTS } as const;
const MANY_FRAMES = { ...HTTP2, pieces: 20_000 } as const;
const RESETS = 11_000;
const PIECES_AT_ONCE = 100;
const STEP_MS = 10;
const HANDSHAKE_MS_MAX = 60_000;
const GET = 'GET /metrics HTTP/1.1\r\nhost: localhost\r\n';
/** HPACK: a field that enters the table, and bytes that each repeat it. */
const STORED_FIELD = field('x', 'y'.repeat(4_000)).fill(0x40, 0, 1);
const REPEATED_FIELDS = Buffer.alloc(1_000, 0xbe);

const inCall = (next: (id: number) => Buffer) => (id: number, path: string) =>
  id === 1 ? headers(1, path) : next(id);
const call = (id: number, path: string, ...rest: Buffer[]): Buffer =>
  Buffer.concat([headers(id, path), ...rest]);
const endedCalls = (end: (id: number) => Buffer) => (id: number, path: string) =>
  call(id, path, end(id));

export const WIRE_CASES: Readonly<Record<string, WireCase>> = {
  // CVE-2016-6581
  'header-bomb': {
    ...MANY_FRAMES,
    isBasic: true,
    piece: (id) =>
      frame(TYPE.headers, FLAG.endHeaders, id, id === 1 ? STORED_FIELD : REPEATED_FIELDS),
  },
  continuations: {
    isBasic: true,
    ...MANY_FRAMES,
    piece: (id, path) =>
      id === 1
        ? frame(TYPE.headers, FLAG.none, 1, headerBlock(path))
        : frame(TYPE.continuation, FLAG.none, 1, field(`x-${id}`, 'y'.repeat(1_000))),
  },
  'long-headers': {
    isBasic: true,
    ...HTTP,
    piece: () => `${GET}x: ${'y'.repeat(70_000)}\r\n\r\n`,
  },
  resets: {
    ...HTTP2,
    connections: 50,
    piece: (id, path) =>
      call(id, path, data(id, GREETING), data(id, message(Buffer.alloc(100), 1_000))),
    afterwards: 'reset',
  },
  'mutated-frames': {
    ...HTTP2,
    connections: 50,
    pieces: 4,
    piece: (id, path, random) => {
      const payload = Buffer.alloc(random.pick([0, 4, 5, 6, 8]), random.pick([0, 1, 0x7f, 0xff]));
      const bytes = call(
        id,
        path,
        data(id, GREETING),
        frame(random.below(11), random.below(64), random.pick([0, id]), payload),
      );
      return random.chance(0.5) ? bytes : Buffer.from(mutateBytes(random, bytes));
    },
  },
  pings: { ...MANY_FRAMES, piece: inCall(ping) },
  settings: { ...MANY_FRAMES, piece: inCall(settings) },
  'empty-data': { ...MANY_FRAMES, piece: inCall(() => data(1, Buffer.alloc(0))) },
  'huffman-end-mark': {
    ...MANY_FRAMES,
    piece: () => frame(TYPE.headers, FLAG.endHeaders, 1, Buffer.from('0484ffffffff', 'hex')),
  },
  // CVE-2019-9513
  priorities: {
    ...MANY_FRAMES,
    piece: inCall((id) => frame(TYPE.priority, FLAG.none, id, Buffer.alloc(5))),
  },
  // CVE-2023-44487
  'rapid-reset': {
    ...HTTP2,
    pieces: RESETS,
    piece: endedCalls(reset),
  },
  // CVE-2025-8671: a window that grows by 0 makes the server reset the stream.
  'provoked-resets': {
    ...HTTP2,
    pieces: RESETS,
    piece: endedCalls((id) => frame(TYPE.windowUpdate, FLAG.none, id, Buffer.alloc(4))),
  },
  'open-calls': { ...HTTP2, pieces: 30_000, piece: headers },
  // Idle connections may stay while the port has room. Then they must make room for newer ones.
  crowd: {
    ...TCP,
    connections: OPEN_FILES_MAX + 200,
    piece: (_id, _path, random) => random.pick(['', '\x16\x03\x01', 'PRI * HT', GET]),
  },
  garbage: { ...TCP, connections: 100, piece: () => Buffer.alloc(1_000, 0xff) },
  'unread-pages': { ...HTTP, piece: () => `${GET}\r\n`.repeat(500), afterwards: 'never-read' },
};

export function attackWire(name: string, wireCase: WireCase): Attack {
  const { layer, connections = 1, pieces = 1, piece, afterwards } = wireCase;
  return async (round, attacker, { random, schema }) => {
    const { kind, number } = round.port;
    const { path } = kind === 'proxy' ? METHODS.Watch : schema.method('Envelopes/Connect');
    const origin = layer === 'tcp' ? { ...attacker.origin, tls: null } : attacker.origin;
    const input = round.sent(attacker, name, Buffer.alloc(0), () => `${connections} connections`);
    const converse = async (): Promise<void> => {
      const socket = round.keep(openSocket(number, origin, 'h2'));
      let hasGoAway = false;
      const isEnded = (): boolean => hasGoAway || !socket.writable;
      if (afterwards !== 'never-read') socket.on('data', () => (input.isAnswered = true));
      if (layer === 'http2') {
        acknowledgeFrames(socket, () => (hasGoAway = true));
        socket.write(Buffer.concat([PREFACE, settings()]));
        await firstOf(socket, 'data', HANDSHAKE_MS_MAX);
      }
      let sent = 0;
      while (sent < pieces && !isEnded()) {
        const length = Math.min(PIECES_AT_ONCE, pieces - sent);
        socket.write(
          Buffer.concat(
            Array.from({ length }, () => Buffer.from(piece(1 + 2 * sent++, path, random))),
          ),
        );
        await pause(layer === 'tcp' ? 1 : STEP_MS);
      }
      if (afterwards === 'reset') resetSocket(socket);
    };
    for (let left = connections; left > 0; left -= 1) await converse();
  };
}

/** Without this, the server's keepalive would end the attack. */
function acknowledgeFrames(socket: Socket, onGoAway: () => void): void {
  let unread: Buffer = Buffer.alloc(0);
  socket.on('data', (bytes: Buffer) => {
    const { frames, rest } = readFrames(Buffer.concat([unread, bytes]));
    unread = rest;
    for (const { type, payload } of frames.filter(({ flags }) => flags === FLAG.none)) {
      if (type === TYPE.goAway) onGoAway();
      if (type === TYPE.settings) socket.write(settingsAck());
      if (type === TYPE.ping) socket.write(frame(type, FLAG.ack, 0, payload));
    }
  });
}
