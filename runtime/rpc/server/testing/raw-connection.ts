/** A TCP connection that sends any bytes. It records what it received, and how it ended. */
import { connect, type Socket } from 'node:net';
import { FLAG, PREFACE, readFrames, settings, settingsAck, TYPE, type Frame } from './frames.js';

/** Attackers use their own source address, so that limits per address do not affect the healthy clients. */
export const ATTACKER = '127.0.0.66';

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
  goAway: GoAway | null = null;
  isClosed = false;
  /** The socket's error, if it did not end normally. */
  error: string | null = null;
  #rest = Buffer.alloc(0);
  #acknowledges: boolean;

  /** With `acknowledges`, it answers SETTINGS and PINGs, as the protocol requires. */
  constructor(target: Target, { acknowledges = true, from = ATTACKER } = {}) {
    this.#acknowledges = acknowledges;
    this.#socket = connect({ ...target, localAddress: from, noDelay: true });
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

  /** Sends a TCP reset at once. */
  reset(): void {
    if (!this.isClosed) this.#socket.resetAndDestroy();
  }

  #read(bytes: Buffer): void {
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
    if (!this.#acknowledges || isAck) return;
    if (each.type === TYPE.settings) this.send(settingsAck());
  }
}
