/** Frames into both sides of our own HTTP/2 layer. An input is the reads of the socket. */
import { Duplex } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import fc, { type Arbitrary } from 'fast-check';
import { ClientConnection } from '#runtime/rpc/http2/client-connection.js';
import type { Connection } from '#runtime/rpc/http2/connection.js';
import { Flag, FrameType } from '#runtime/rpc/http2/frames.js';
import { encodeRequest, encodeTrailers, OK, RESPONSE_HEADERS } from '#runtime/rpc/http2/headers.js';
import { encodeFields, type Field } from '#runtime/rpc/http2/hpack.js';
import {
  frame,
  MemorySocket,
  prefixed,
  serveInMemory,
  uint32,
} from '#runtime/rpc/http2/testing/memory-socket.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { joined } from '../../attacker/inputs/bytes.js';
import {
  byteChanges,
  changed,
  orderChanges,
  places,
  several,
  weighted,
  type Change,
} from '../inputs/mutations.js';
import { holds, interruptAfter, type Target, type Verdict } from '../target.js';

/** A read takes microseconds, but the machine may be busy. */
const HANG_MS = 30_000;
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

type Reads = readonly Uint8Array[];

const noise = fc.uint8Array({ maxLength: 12 });

/** Long codes begin with 0xff. */
const huffmanCodes = fc.array(weighted([3, fc.constant(0xff)], [2, fc.nat(255)]), {
  maxLength: 12,
});

/** Nothing, a literal field, a field that enters the table and is repeated, or random Huffman codes. */
const fields = weighted<Uint8Array>(
  [10, fc.constant(new Uint8Array(0))],
  [7, fc.constantFrom(...FIELDS.map((field) => encodeFields([field])))],
  [2, fc.constant(Buffer.from('5886a8eb10649cbfbe', 'hex'))],
  [1, huffmanCodes.map((text) => Uint8Array.of(0x58, 0x80 + text.length, ...text))],
);

function headers(id: number, starts: readonly Buffer[], flags = 0): Arbitrary<Reads> {
  const valid = fc.tuple(fc.constantFrom(...starts), fields).map((parts) => joined(...parts));
  const blocks = weighted([19, valid], [1, changed(valid, byteChanges)]);
  return fc.tuple(blocks, fc.nat(4), places).map(([block, draw, place]) => {
    if (draw < 4) return [frame(FrameType.headers, flags | Flag.endHeaders, id, block)];
    const cut = place % (block.length + 1);
    const first = frame(FrameType.headers, flags, id, block.subarray(0, cut));
    return [joined(first, frame(FrameType.continuation, Flag.endHeaders, id, block.subarray(cut)))];
  });
}

const messages = weighted<Uint8Array>(
  [49, noise.map((bytes) => prefixed(bytes))],
  [1, fc.constant(COMPRESSED)],
);
const bodies = fc
  .tuple(messages, fc.constantFrom(0, 1, 1, 1, 40))
  .map(([message, count]) => joined(...Array<Uint8Array>(count).fill(message)));

function data(id: number, ...lastFlags: number[]): Arbitrary<Reads> {
  return fc.tuple(bodies, places, fc.constantFrom(...lastFlags)).map(([body, place, flags]) => {
    const cut = place % (body.length + 1);
    const padded = joined(Uint8Array.of(1), body.subarray(0, cut), Uint8Array.of(0));
    return [
      frame(FrameType.data, Flag.padded, id, padded),
      frame(FrameType.data, flags, id, body.subarray(cut)),
    ];
  });
}

const numbers = fc.constantFrom(...NUMBERS.map(uint32));
const streams = fc.constantFrom(...STREAMS);

const controlFrames = fc.oneof(
  fc.tuple(streams, numbers).map(([id, code]) => frame(FrameType.reset, 0, id, code)),
  fc
    .tuple(fc.oneof(fc.constant(0), streams), numbers)
    .map(([id, bytes]) => frame(FrameType.windowUpdate, 0, id, bytes)),
  fc
    .tuple(fc.nat(7), numbers)
    .map(([id, value]) => frame(FrameType.settings, 0, 0, joined(Uint8Array.of(0, id), value))),
  fc
    .tuple(fc.nat(1), numbers)
    .map(([flags, half]) => frame(FrameType.ping, flags, 0, joined(half, half))),
  fc
    .tuple(streams.map(uint32), numbers, noise)
    .map((parts) => frame(FrameType.goAway, 0, 0, joined(...parts))),
  fc.tuple(fc.nat(11), fc.nat(255), fc.nat(7), noise).map((parts) => frame(...parts)),
);

const insertions = fc
  .tuple(places, controlFrames)
  .map(([place, control]): Change<Reads> => (frames) => {
    return frames.toSpliced(place % (frames.length + 1), 0, control);
  });

/** The settings and the frames of three calls, with other frames between them, cut into four reads. */
function reads(partsOf: (id: number) => Arbitrary<Reads>[]): Arbitrary<Reads> {
  const calls = fc.tuple(...STREAMS.flatMap(partsOf)).map((parts): Reads => parts.flat());
  const changes = several(weighted([7, insertions], [1, orderChanges<Uint8Array>()]));
  const frames = weighted([1, calls], [3, changed(calls, changes)]);
  const whole = fc.tuple(fc.constantFrom(0, 7, 65_535), frames).map(([bytes, rest]) => {
    const window = joined(Uint8Array.of(0, 4), uint32(bytes));
    return joined(frame(FrameType.settings, 0, 0, window), ...rest);
  });
  const sent = weighted([4, whole], [1, changed(whole, byteChanges)]);
  return fc.tuple(sent, places, places, places).map(([bytes, ...ends]) => {
    const cuts = [0, ...ends.map((end) => end % (bytes.length + 1))].sort((a, b) => a - b);
    return cuts.map((cut, at) => bytes.subarray(cut, cuts[at + 1]));
  });
}

async function feed(connection: Connection, socket: MemorySocket, input: Reads): Promise<Verdict> {
  try {
    for (const piece of input) {
      interruptAfter(HANG_MS, () => socket.emit('data', Buffer.from(piece)));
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

export const http2Server: Target<Reads> = {
  name: 'http2-server',
  about: 'frames of a client: valid frames in return, and each call ends once',
  runs: 500,
  inputs: reads((id) => [headers(id, REQUESTS), data(id, Flag.endStream, Flag.endStream, 0)]),
  isAsync: true,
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

export const http2Client: Target<Reads> = {
  name: 'http2-client',
  about: 'frames of a server: valid frames in return, and each call ends once',
  runs: 500,
  inputs: reads((id) => [
    headers(id, [RESPONSE_HEADERS]),
    data(id, 0),
    headers(id, TRAILERS, Flag.endStream),
  ]),
  isAsync: true,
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
