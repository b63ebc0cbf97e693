/**
 * A stream of messages to another process, on top of one bidirectional gRPC call. Sessions and the streams between nodes use it,
 * on both sides. It collects items and encodes them as one batch, which is much faster than one gRPC message for each item.
 * Each side begins with a greeting, a handshake message that the owner of the stream checks.
 */
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { status } from '@grpc/grpc-js';
import type { EncodedMessage } from '../server/long-message.js';

/** The gRPC call under a stream. */
interface UnderlyingCall {
  /** `sent` may be called at once. It may never be called if the call breaks. */
  write(message: EncodedMessage, sent: () => void): void;
  pause(): void;
  resume(): void;
}

/** What differs between the two sides of a stream. */
type Side =
  | {
      readonly role: 'client';
      /** True if written messages reach the socket only after the I/O events of this turn, as with `node:http2`. */
      readonly defersWrites: boolean;
      disconnect(): void;
    }
  | {
      readonly role: 'server';
      /** Ends the call with this status, or with OK for null. The client then closes the connection. */
      sendStatus(reason: EndReason | null): void;
    };

/** Why a stream is ended: a gRPC status, and a sentence with the cause and the remedy. */
export interface EndReason {
  readonly code: number;
  readonly details: string;
}

export type ProcessKind = 'client' | 'proxy' | 'node';

/** What a stream asks and tells the code that opened it. */
export interface StreamOwner<Item> {
  /** Encodes the items of one turn, in order. Calls `push` with each message. */
  encode(items: readonly Item[], push: (message: EncodedMessage) => void): void;
  received(message: Buffer): void;
  /** A long message is arriving slowly, so the other side is alive. */
  receiving?(): void;
  /** Called once, as the last event. Not called after `close()`. Null: the other side ended the stream. */
  ended(reason: EndReason | null): void;
}

/** How many bytes the transport may hold. Further messages wait here, where they can still be dropped. */
const IN_FLIGHT_BYTES_MAX = 4 * 1024 * 1024;

const RECEIVING_EVERY_MS = 20;

let lastId = 0;

export class MessageStream<Item> {
  /** Unique in this process, never reused. */
  readonly id = (lastId += 1);
  /** `host:port` of the other side. */
  readonly address: string;
  /** What the other side is, and its name. Valid after its greeting. */
  kind: ProcessKind = 'client';
  name = '';
  /** True once the greeting of the other side was accepted. */
  isGreeted = false;
  isOver = false;
  readonly #call: UnderlyingCall;
  readonly #owner: StreamOwner<Item>;
  readonly #side: Side;
  readonly #greetingTimer: NodeJS.Timeout;
  #items: Item[] = [];
  #first: Buffer | null = null;
  #isFlushScheduled = false;
  #waiting: EncodedMessage[] = [];
  #waitingBytes = 0;
  #inFlightBytes = 0;
  #onDrained: (() => void) | null = null;
  /** When to tell the owner that the present message is still arriving; null: none has begun. */
  #receivingAt: number | null = null;

  /** Use `dialStream` or `answerStream`. */
  constructor(
    call: UnderlyingCall,
    address: string,
    greetingTimeoutMs: number,
    owner: StreamOwner<Item>,
    side: Side,
  ) {
    this.#call = call;
    this.address = address;
    this.#owner = owner;
    this.#side = side;
    this.#greetingTimer = setTimeout(() => {
      const remedy =
        side.role === 'server' ? '; the first message of a stream has to carry one' : '';
      const details = `no greeting came within ${greetingTimeoutMs} ms${remedy}`;
      this.end({ code: status.DEADLINE_EXCEEDED, details });
    }, greetingTimeoutMs);
  }

  /** A message has arrived on the call. */
  receive(message: Buffer): void {
    this.#receivingAt = null;
    if (!this.isOver) this.#owner.received(message);
  }

  /** A part of a message has arrived. */
  receivePart(): void {
    const now = performance.now();
    this.#receivingAt ??= now + RECEIVING_EVERY_MS;
    if (now < this.#receivingAt) return;
    this.#receivingAt = now + RECEIVING_EVERY_MS;
    if (!this.isOver && this.isGreeted) this.#owner.receiving?.();
  }

  /** Encoded bytes that the other side has not received. If they grow, it does not keep up. */
  get pendingBytes(): number {
    return this.#waitingBytes + this.#inFlightBytes;
  }

  /** The owner accepts the greeting of the other side. */
  greeted(kind: ProcessKind, name: string): void {
    clearTimeout(this.#greetingTimer);
    this.isGreeted = true;
    this.kind = kind;
    this.name = name;
  }

  /** Queues items until the end of this turn of the event loop. Never blocks. They are lost if the stream breaks. */
  send(items: readonly Item[]): void {
    if (this.isOver) return;
    if (this.#items.length === 0) this.#items = items.slice();
    else for (const item of items) this.#items.push(item);
    this.#flushSoon();
  }

  sendOne(item: Item): void {
    if (this.isOver) return;
    this.#items.push(item);
    this.#flushSoon();
  }

  /** Queues a message that is sent before the items of this turn. Of several in one turn, only the last is sent. */
  sendFirst(message: Buffer): void {
    if (this.isOver) return;
    this.#first = message;
    this.#flushSoon();
  }

  /** Sends the queued items now. */
  flush(): void {
    const items = this.#items;
    const first = this.#first;
    if (items.length === 0 && first === null) return;
    this.#items = [];
    this.#first = null;
    if (first !== null) this.push(first);
    this.#owner.encode(items, this.push);
  }

  /** Sends an encoded message now. */
  readonly push = (message: EncodedMessage): void => {
    if (this.#waiting.length === 0 && this.#inFlightBytes < IN_FLIGHT_BYTES_MAX) {
      this.#write(message);
    } else {
      this.#waiting.push(message);
      this.#waitingBytes += message.length;
    }
  };

  /** Stops reading. Flow control then stops the other side. `resume` continues. */
  pause(): void {
    this.#call.pause();
  }

  resume(): void {
    this.#call.resume();
  }

  /**
   * Ends the stream, and tells the owner. The answering side first sends what is pending, and then the reason. The
   * calling side closes the connection at once.
   */
  end(reason: EndReason | null = null): void {
    const side = this.#side;
    if (side.role === 'client') {
      this.lose(reason);
      return;
    }
    // The owner may end the stream here, because too much is pending.
    this.flush();
    if (this.isOver) return;
    this.isOver = true;
    clearTimeout(this.#greetingTimer);
    this.#owner.ended(reason);
    this.#onDrained = () => side.sendStatus(reason);
    this.#endIfDrained();
  }

  /** The connection is lost, or useless. */
  lose(reason: EndReason | null): void {
    const wasOver = this.isOver;
    this.close();
    if (!wasOver) this.#owner.ended(reason);
  }

  /** Closes the stream at once. The owner is not told. */
  close(): void {
    const wasOver = this.isOver;
    this.isOver = true;
    clearTimeout(this.#greetingTimer);
    this.#onDrained = null;
    this.drop();
    if (!wasOver && this.#side.role === 'client') this.#side.disconnect();
  }

  /** Drops everything that was not passed to the transport yet. */
  drop(): void {
    this.#items = [];
    this.#first = null;
    this.#waiting = [];
    this.#waitingBytes = 0;
  }

  /**
   * Schedules the next batch so that it leaves after the I/O events of this turn. `node:http2` writes just before the callbacks
   * of `setImmediate`. A batch from such a callback would wait for a whole turn, and behind any long step of a state machine.
   * So an idle call of that kind gets its batch earlier. A busy one accepts no further message in this turn anyway.
   */
  #flushSoon(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    const defersWrites = this.#side.role === 'client' && this.#side.defersWrites;
    if (defersWrites && this.#inFlightBytes === 0) process.nextTick(this.#runScheduledFlush);
    else setImmediate(this.#runScheduledFlush);
  }

  readonly #runScheduledFlush = (): void => {
    this.#isFlushScheduled = false;
    this.flush();
  };

  #write(message: EncodedMessage): void {
    this.#inFlightBytes += message.length;
    this.#call.write(message, () => {
      this.#inFlightBytes -= message.length;
      // Later, because `#writeWaiting` may be the caller.
      if (this.#waiting.length > 0) queueMicrotask(() => this.#writeWaiting());
      if (this.#onDrained !== null) this.#endIfDrained();
    });
  }

  #writeWaiting(): void {
    let written = 0;
    for (const message of this.#waiting) {
      if (this.#inFlightBytes >= IN_FLIGHT_BYTES_MAX) break;
      written += 1;
      this.#waitingBytes -= message.length;
      this.#write(message);
    }
    this.#waiting.splice(0, written);
  }

  #endIfDrained(): void {
    if (this.pendingBytes > 0) return;
    const drained = this.#onDrained;
    this.#onDrained = null;
    drained?.();
  }
}
