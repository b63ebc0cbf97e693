/** Frames into both sides of our own HTTP/2 layer. Each piece of an input is one read of the socket. */
import { Duplex } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { ClientConnection } from '../../../runtime/rpc/http2/client-connection.js';
import type { Connection } from '../../../runtime/rpc/http2/connection.js';
import { Flag, FrameType } from '../../../runtime/rpc/http2/frames.js';
import {
  encodeRequest,
  encodeTrailers,
  OK,
  RESPONSE_HEADERS,
} from '../../../runtime/rpc/http2/headers.js';
import { encodeFields, type Field } from '../../../runtime/rpc/http2/hpack.js';
import {
  frame,
  MemorySocket,
  prefixed,
  serveInMemory,
  uint32,
} from '../../../runtime/rpc/http2/testing/memory-socket.js';
import type { Random } from '../../../simulator/cluster/random.js';
import { joined, mutateBytes, noise, shuffleSome } from '../mutations/bytes.js';
import { holds, type Input, type Target, type Verdict } from '../target.js';
import { ClientMemory } from '../../../core/memory/client-memory.js';

const STREAMS = [1, 3, 5];
const NUMBERS = [0, 1, 2, 8, 100, 16_384, 2 ** 31 - 1, 2 ** 32 - 1];
const REQUESTS = ['/unary', '/stream', '/unknown'].map((path) => encodeRequest(path, 'a', false));
const TRAILERS = [OK, { code: 10, details: 'één 100%' }].map(encodeTrailers);
const COMPRESSED = prefixed(gzipSync('a'), true);
const FIELDS: readonly Field[] = [
  ['grpc-timeout', '1n'],
  ['grpc-encoding', 'gzip'],
  ['content-length', '6'],
  ['__proto__', 'a'],
  ['a-bin', '%'],
];

/** A literal field, a field that enters the table and is repeated, or random Huffman codes. Long codes begin with 0xff. */
function someField(random: Random): Uint8Array {
  if (random.chance(0.7)) return encodeFields([random.pick(FIELDS)]);
  if (random.chance(0.7)) return Buffer.from('5886a8eb10649cbfbe', 'hex');
  const text = noise(random).map((byte) => (random.chance(0.6) ? 0xff : byte));
  return joined(Uint8Array.of(0x58, 0x80 + text.length), text);
}

function someHeaders(random: Random, id: number, start: Buffer, flags = 0): Uint8Array {
  const valid = random.chance(0.5) ? start : joined(start, someField(random));
  const block = random.chance(0.05) ? mutateBytes(random, joined(valid)) : valid;
  if (random.chance(0.8)) return frame(FrameType.headers, flags | Flag.endHeaders, id, block);
  const cut = random.below(block.length + 1);
  return joined(
    frame(FrameType.headers, flags, id, block.subarray(0, cut)),
    frame(FrameType.continuation, Flag.endHeaders, id, block.subarray(cut)),
  );
}

function someData(random: Random, id: number, flags: number): Uint8Array[] {
  const messages = Array.from({ length: random.pick([0, 1, 1, 1, 40]) }, () =>
    random.chance(0.02) ? COMPRESSED : prefixed(noise(random)),
  );
  const body = joined(...messages);
  const cut = random.below(body.length + 1);
  return [
    frame(
      FrameType.data,
      Flag.padded,
      id,
      joined(Uint8Array.of(1), body.subarray(0, cut), Uint8Array.of(0)),
    ),
    frame(FrameType.data, flags, id, body.subarray(cut)),
  ];
}

function someControl(random: Random, id: number): Uint8Array {
  const number = uint32(random.pick(NUMBERS));
  return random.pick([
    frame(FrameType.reset, 0, id, number),
    frame(FrameType.windowUpdate, 0, random.pick([0, id]), number),
    frame(FrameType.settings, 0, 0, joined(Uint8Array.of(0, random.below(8)), number)),
    frame(FrameType.ping, random.below(2), 0, joined(number, number)),
    frame(FrameType.goAway, 0, 0, joined(uint32(id), number, noise(random))),
    frame(random.below(12), random.below(256), random.below(8), noise(random)),
  ]);
}

function someReads(random: Random, framesOf: (id: number) => Uint8Array[]): Input {
  const frames = STREAMS.flatMap((id) =>
    framesOf(id).flatMap((each) =>
      random.chance(0.15) ? [each, someControl(random, id)] : [each],
    ),
  );
  const window = joined(Uint8Array.of(0, 4), uint32(random.pick([0, 7, 65_535])));
  const whole = joined(
    frame(FrameType.settings, 0, 0, window),
    ...(random.chance(0.2) ? shuffleSome(random, frames) : frames),
  );
  const bytes = random.chance(0.2) ? mutateBytes(random, whole) : whole;
  const cuts = [0, ...STREAMS.map(() => random.below(bytes.length + 1))].sort((a, b) => a - b);
  return cuts.map((cut, at) => bytes.subarray(cut, cuts[at + 1]));
}

async function feed(connection: Connection, socket: MemorySocket, input: Input): Promise<Verdict> {
  try {
    for (const piece of input) {
      socket.emit('data', Buffer.from(piece));
      await turn();
    }
    return connection.isClosed ? 'refused' : 'accepted';
  } finally {
    connection.destroy('the input has ended');
    await turn();
  }
}

function checkEnd(socket: MemorySocket, openCalls: number): void {
  holds(openCalls === 0, () => `${openCalls} more calls began than ended`);
  const ended = new Set<number>();
  for (const { type, flags, stream } of socket.frames()) {
    const isOfCall = type <= FrameType.headers;
    holds(!isOfCall || !ended.has(stream), () => `stream ${stream} sent a frame after its end`);
    if (type === FrameType.reset || (isOfCall && (flags & Flag.endStream) !== 0)) ended.add(stream);
  }
}

export const http2Server: Target = {
  name: 'http2-server',
  about: 'frames of a client: valid frames in return, and each call ends once',
  weight: 1,
  shows: 'hex',
  make: (random) =>
    someReads(random, (id) => [
      someHeaders(random, id, random.pick(REQUESTS)),
      ...someData(random, id, random.chance(0.8) ? Flag.endStream : 0),
    ]),
  async take(input) {
    let openCalls = 0;
    const memory = new ClientMemory(2 ** 30);
    const { connection, socket } = serveInMemory(
      (call, respond) => {
        openCalls += 1;
        call.on('cancelled', () => (openCalls -= 1));
        if (call instanceof Duplex) call.pipe(call);
        else respond(null, call.request);
      },
      { streamsMax: 2 },
      { memory },
    );
    const verdict = await feed(connection, socket, input);
    checkEnd(socket, openCalls);
    holds(memory.bytes === 0, () => `${memory.bytes} bytes still count for the port`);
    return verdict;
  },
};

export const http2Client: Target = {
  name: 'http2-client',
  about: 'frames of a server: valid frames in return, and each call ends once',
  weight: 1,
  shows: 'hex',
  make: (random) =>
    someReads(random, (id) => [
      someHeaders(random, id, RESPONSE_HEADERS),
      ...someData(random, id, 0),
      someHeaders(random, id, random.pick(TRAILERS), Flag.endStream),
    ]),
  async take(input) {
    let openCalls = STREAMS.length;
    const socket = new MemorySocket();
    const connection = new ClientConnection('a:1', { socket: socket.asSocket });
    for (const id of STREAMS) {
      const stream = connection.open('/stream', {
        received: (message) => {
          if (id === 1) stream.write(message, null);
        },
        ended: () => (openCalls -= 1),
      });
      stream.write(COMPRESSED, null, id !== 1);
    }
    const verdict = await feed(connection, socket, input);
    checkEnd(socket, openCalls);
    return verdict;
  },
};
