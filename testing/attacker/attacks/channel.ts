/**
 * One connection that sends many copies of a request, on any transport. It copies bytes and decodes
 * nothing, so it is cheap.
 */
import { constants, type ClientHttp2Session } from 'node:http2';
import type { Duplex } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { GREETING } from '#runtime/rpc/server/testing/grpc-connection.js';
import { mutateBytes } from '../inputs/bytes.js';
import type { Attacker } from '../checks/inspector.js';
import { frame, openConnection, openSocket, openStream } from '../grpc.js';
import type { Target } from '../targets.js';
import type { Arsenal, Input, Round } from './round.js';

/** How a caller misbehaves, apart from the number and the content of its requests. */
export type Manner =
  | 'plain'
  | 'never-read'
  | 'invented-tokens'
  | 'repeated-ids'
  | 'future-revision'
  | 'unfinished'
  | 'hang-up'
  | 'compressed'
  | 'garbled';

/** A call costs both sides about as much as this many bytes on an open stream. */
export const CALL_BYTES = 4_000;
const CALLS_AT_ONCE_MAX = 25;
const UNSENT_BYTES_MAX = 2 ** 23;
/** The search for secrets is slow, and the responses to a flood repeat themselves. */
const SEARCHED_BYTES_MAX = 2 ** 17;
const READ_BYTES_PER_MS = 4_000;
/** From here on, an id is a varint of four bytes, which can be overwritten in a copy. */
const FIRST_ID = 2 ** 21;
const FIRST_ID_BYTES = Buffer.of(0x80, 0x80, 0x80, 1);
const UPGRADE = `Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${'A'.repeat(22)}==`;

export class Channel {
  readonly #round: Round;
  readonly #attacker: Attacker;
  readonly #arsenal: Arsenal;
  readonly #manner: Manner;
  #connection: ClientHttp2Session | null = null;
  /** The stream or socket that takes further requests. */
  #open: { readonly path: string; readonly stream: Duplex } | null = null;
  #input: Input | null = null;
  #nextId = FIRST_ID;
  #unsentBytes = 0;
  #receivedBytes = 0;
  #isAnswered = false;

  constructor(round: Round, attacker: Attacker, arsenal: Arsenal, manner: Manner) {
    this.#round = round;
    this.#attacker = attacker;
    this.#arsenal = arsenal;
    this.#manner = manner;
  }

  /** The server reads more slowly than this side sends. */
  get isBusy(): boolean {
    return this.#unsentBytes > (this.#open === null ? UNSENT_BYTES_MAX : 0);
  }

  /** The server has sent more than its greeting, or has ended a stream. */
  get isAnswered(): boolean {
    return this.#isAnswered;
  }

  /** False: a request to this target needs a new channel. */
  takes({ transport, path, method }: Target): boolean {
    if (this.#connection?.closed === true || this.#connection?.destroyed === true) return false;
    if (this.#open === null || transport === 'grpc') return true;
    if (!this.#open.stream.writable || this.#manner === 'unfinished') return false;
    return (
      this.#open.path === path && (transport !== 'websocket' || method?.requestStream === true)
    );
  }

  /**
   * Sends up to `count` copies. `payload` is JSON for the gateway and the WebSocket. Returns the calls,
   * and the copies in each.
   */
  send(target: Target, payload: Buffer, count: number): { calls: number; copies: number } {
    const { transport, method, path, name } = target;
    const isStream = transport === 'envelope' || method?.requestStream === true;
    const calls = isStream || transport === 'websocket' ? 1 : Math.min(count, CALLS_AT_ONCE_MAX);
    const copies = isStream ? count : 1;
    const text = `${calls * copies} x ${payload.length} bytes`;
    this.#input = this.#round.sent(
      this.#attacker,
      name,
      Buffer.from(payload.subarray(0, 1_000)),
      () => text,
    );
    const isCompressed = this.#manner === 'compressed';
    const framed = (bytes: Buffer): Buffer =>
      isCompressed ? frame(gzipSync(bytes, { level: 1 }), 1) : frame(bytes);
    if (transport === 'envelope') {
      this.#write(
        this.#streamFor(path, () => this.#call(path, GREETING)),
        framed(this.#batch(target, payload, count)),
      );
    } else if (transport === 'grpc') {
      const bytes = repeat(framed(payload), copies);
      if (isStream)
        this.#write(
          this.#streamFor(path, () => this.#call(path)),
          bytes,
        );
      else for (let left = calls; left > 0; left -= 1) this.#write(this.#call(path), bytes, true);
    } else if (transport === 'gateway') {
      const body = repeat(payload, copies);
      const head = this.#head(`POST ${path}`, `Content-Length: ${body.length}`);
      this.#write(
        this.#streamFor(path, () => this.#socket()),
        repeat(Buffer.concat([head, body]), calls),
      );
    } else {
      // A final text frame with a length of 64 bits and a mask of zeros (RFC 6455, 5.2).
      const head = Buffer.alloc(14).fill(0x81, 0, 1).fill(0xff, 1, 2);
      head.writeUInt32BE(payload.length, 6);
      const socket = this.#streamFor(path, () => this.#socket(this.#head(`GET ${path}`, UPGRADE)));
      this.#write(socket, repeat(Buffer.concat([head, payload]), copies));
    }
    return { calls, copies };
  }

  /** One message of the session. Only its first request has the token; the others refer to that one. */
  #batch({ envelope }: Target, payload: Buffer, count: number): Buffer {
    const type = this.#arsenal.schema.method('Envelopes/Connect').request;
    const request = {
      ...envelope,
      id: FIRST_ID,
      ...(payload.length > 0 && { payload }),
      ...(this.#manner === 'future-revision' && { min_revision: 2 ** 40, timeout_ms: 600_000 }),
    };
    const copiesOf = (fields: object, times: number): Buffer => {
      if (times === 0) return Buffer.alloc(0);
      const one = type.encode({ requests: [{ ...request, ...fields }] }).finish() as Buffer;
      const all = repeat(one, times);
      if (this.#manner === 'repeated-ids') return all;
      for (let at = one.indexOf(FIRST_ID_BYTES); at < all.length; at += one.length) {
        const id = this.#nextId++;
        for (let byte = 0; byte < 4; byte += 1)
          all[at + byte] = ((id >> (7 * byte)) & 127) | (byte < 3 ? 128 : 0);
      }
      return all;
    };
    const token = this.#token();
    if (token === '') return copiesOf({}, count);
    return Buffer.concat([
      copiesOf({ caller: { token } }, 1),
      copiesOf({ same_caller: true }, count - 1),
    ]);
  }

  /** A token of etcd ends with a log index, for which etcd waits. */
  #token(): string {
    if (this.#manner !== 'invented-tokens') return this.#attacker.token;
    const { random } = this.#arsenal;
    const unique = String(random.bits());
    return random.pick([
      `${unique}.1`,
      `${unique}.99999999`,
      unique.padEnd(64, '0'),
      unique.padEnd(8_000, 'x'),
    ]);
  }

  #head(start: string, more: string): Buffer {
    const token = this.#token();
    const login = token === '' ? '' : `Authorization: ${token}\r\n`;
    return Buffer.from(`${start} HTTP/1.1\r\nHost: localhost\r\n${login}${more}\r\n\r\n`);
  }

  #streamFor(path: string, open: () => Duplex): Duplex {
    if (this.#open?.path !== path || !this.#open.stream.writable || this.#manner === 'unfinished') {
      this.#open = { path, stream: open() };
    }
    return this.#open.stream;
  }

  #call(path: string, greeting?: Buffer): Duplex {
    this.#connection ??= this.#round.keep(
      openConnection(this.#round.port.number, this.#attacker.origin),
    );
    const token = this.#token();
    const stream = openStream(this.#connection, {
      ':path': path,
      ...(token !== '' && { token }),
      ...(this.#manner === 'compressed' && { 'grpc-encoding': 'gzip' }),
      ...(this.#manner === 'repeated-ids' && { 'relevo-request-id': '1:1' }),
    });
    stream.on('end', () => stream.close(constants.NGHTTP2_CANCEL));
    return this.#begin(stream, greeting);
  }

  #socket(greeting?: Buffer): Duplex {
    const socket = openSocket(this.#round.port.number, this.#attacker.origin, 'http/1.1');
    return this.#begin(this.#round.keep(socket), greeting);
  }

  #begin(stream: Duplex, greeting?: Buffer): Duplex {
    if (greeting !== undefined) stream.write(greeting);
    if (this.#manner === 'never-read') return stream;
    const end = (): void => {
      this.#isAnswered = true;
      if (this.#input !== null) this.#input.isAnswered = true;
    };
    return stream
      .on('end', end)
      .on('close', end)
      .on('data', (bytes: Buffer) => {
        this.#isAnswered ||= greeting === undefined || this.#receivedBytes > 0;
        if (this.#input !== null && this.#receivedBytes < SEARCHED_BYTES_MAX)
          this.#round.received(this.#input, bytes);
        this.#receivedBytes += bytes.length;
        if (bytes.length < READ_BYTES_PER_MS) return;
        stream.pause();
        setTimeout(() => stream.resume(), bytes.length / READ_BYTES_PER_MS);
      });
  }

  #write(stream: Duplex, whole: Buffer, isLast = false): void {
    const { random } = this.#arsenal;
    let bytes: Uint8Array = this.#manner === 'unfinished' ? whole.subarray(0, -1) : whole;
    if (this.#manner === 'garbled' && random.chance(0.3)) bytes = mutateBytes(random, bytes);
    this.#unsentBytes += bytes.length;
    stream.write(bytes, () => {
      this.#unsentBytes -= bytes.length;
      if (this.#manner === 'hang-up') setTimeout(() => stream.destroy(), random.below(20));
    });
    if (isLast && this.#manner !== 'unfinished') stream.end();
  }
}

function repeat(bytes: Buffer, times: number): Buffer {
  return times === 1 ? bytes : Buffer.alloc(bytes.length * times, bytes);
}
