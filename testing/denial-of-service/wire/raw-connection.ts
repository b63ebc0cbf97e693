/** A TCP connection that sends any bytes. It records what it received, and how it ended. */
import { connect, type Socket } from 'node:net';
import { FLAG, PREFACE, readFrames, settings, settingsAck, TYPE, type Frame } from './frames.js';

/** Attackers use their own source address, so that limits per address do not affect the healthy clients. */
export const ATTACKER = '127.0.0.66';
/** The maximum number of bytes that are kept of an answer that is not HTTP/2. */
const TEXT_MAX = 400;

export interface Target {
  readonly host: string;
  readonly port: number;
}

/** GOAWAY's code and debug data. */
export interface GoAway {
  readonly code: number;
  readonly text: string;
}

export class RawConnection {
  readonly #socket: Socket;
  readonly closed: Promise<void>;
  readonly frames: Frame[] = [];
  goAway: GoAway | null = null;
  /** The first bytes, for answers in another protocol. */
  text = '';
  bytesRead = 0;
  isClosed = false;
  isOpen = false;
  /** The socket's error, if it did not end normally. */
  error: string | null = null;
  #rest = Buffer.alloc(0);
  #acknowledges: boolean;

  /** With `acknowledges`, it answers SETTINGS and PINGs, as the protocol requires. */
  constructor(target: Target, { acknowledges = true, from = ATTACKER } = {}) {
    this.#acknowledges = acknowledges;
    this.#socket = connect({ ...target, localAddress: from, noDelay: true });
    this.#socket.on('connect', () => {
      this.isOpen = true;
    });
    this.#socket.on('data', (bytes: Buffer) => {
      this.#read(bytes);
    });
    this.#socket.on('error', (error: NodeJS.ErrnoException) => {
      this.error = error.code ?? error.message;
    });
    this.closed = new Promise((resolve) => {
      this.#socket.once('close', () => {
        this.isClosed = true;
        resolve();
      });
    });
  }

  /** Returns false if the other side reads more slowly than this side sends. */
  send(...parts: readonly Buffer[]): boolean {
    return (
      !this.isClosed &&
      this.#socket.write(parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts))
    );
  }

  /** Sends the connection preface of an HTTP/2 client. */
  greet(): this {
    this.send(PREFACE, settings());
    return this;
  }

  drained(): Promise<void> {
    if (this.isClosed || !this.#socket.writableNeedDrain) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        this.#socket.off('drain', done);
        this.#socket.off('close', done);
        resolve();
      };
      this.#socket.once('drain', done);
      this.#socket.once('close', done);
    });
  }

  /** Stops reading from the socket. */
  stopReading(): void {
    this.#socket.pause();
  }

  readOn(): void {
    this.#socket.resume();
  }

  /** Sends a TCP reset at once. */
  reset(): void {
    if (!this.isClosed) this.#socket.resetAndDestroy();
  }

  #read(bytes: Buffer): void {
    this.bytesRead += bytes.length;
    if (this.text.length < TEXT_MAX) this.text += bytes.toString('latin1', 0, TEXT_MAX);
    const { frames, rest } = readFrames(Buffer.concat([this.#rest, bytes]));
    this.#rest = Buffer.from(rest);
    for (const each of frames) this.#take(each);
  }

  #take(each: Frame): void {
    const isAck = (each.flags & FLAG.ack) !== 0;
    if (each.type === TYPE.goAway) {
      const code = each.payload.readUInt32BE(4);
      const text = each.payload.toString('utf8', 8);
      // Only the first GOAWAY has the reason. The one that a closing session sends has no text.
      if (this.goAway === null || (this.goAway.text === '' && text !== '')) {
        this.goAway = { code, text };
      }
    }
    if (each.type === TYPE.rstStream) this.frames.push(each);
    if (!this.#acknowledges || isAck) return;
    if (each.type === TYPE.settings) this.send(settingsAck());
  }
}
