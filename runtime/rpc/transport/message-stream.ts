/**
 * A stream of messages to another process, on top of one bidirectional gRPC call. Clients, proxies and nodes use it at
 * both ends. It collects items and encodes them as one batch, which is much faster than one gRPC message for each item.
 * Each side begins with a greeting, a handshake message that the owner of the stream checks.
 *
 * An item waits in the next batch, then perhaps in the backlog, and is then in flight until the transport has sent it.
 *
 * There are three ways to stop a stream:
 *
 * | method  | use                 | unsent messages                          | calls `ended` of the owner |
 * | ------- | ------------------- | ---------------------------------------- | -------------------------- |
 * | `end`   | an orderly end      | a server sends them, a client drops them | yes                        |
 * | `lose`  | the call has failed | dropped                                  | yes                        |
 * | `close` | the owner gives up  | dropped                                  | no                         |
 */
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { status } from '@grpc/grpc-js';
import type { ConnectTimeout } from '#core/failure-detector/connect-timeout.js';
import type { EncodedMessage } from './encoded-message.js';
import { HandshakeTimer } from './handshake-timer.js';

interface UnderlyingCall {
  /** `sent` may be called at once. `sent` may never be called if the call breaks. */
  write(message: EncodedMessage, sent: () => void): void;
  pause(): void;
  resume(): void;
}

type Side = {
  /** True if written messages reach the socket only after the I/O events of this turn, as with `node:http2`. */
  readonly defersWrites: boolean;
} & (
  | {
      readonly role: 'client';
      disconnect(): void;
    }
  | {
      readonly role: 'server';
      /** Ends the call with this status, or with OK for null. The client then closes the connection. */
      sendStatus(reason: EndReason | null): void;
    }
);

/** Why a stream is ended: a gRPC status, and a sentence with the cause and the remedy. */
export interface EndReason {
  readonly code: number;
  readonly details: string;
}

export type ProcessKind = 'client' | 'proxy' | 'node';

/** The code that has opened a stream. It encodes the outgoing items, and handles the incoming messages. */
export interface StreamOwner<Item> {
  /** Encodes a batch of items in order, and calls `push` with each message. */
  encode(items: readonly Item[], push: (message: EncodedMessage) => void): void;
  received(message: Buffer): void;
  /** The server has completed a step of the handshake, so it is alive. */
  connecting?(): void;
  /** A slow transfer in either direction has advanced, so the other side is alive. */
  receiving?(): void;
  /** A message has left, so `pendingBytes` is lower. */
  sent?(): void;
  /** Reports the end of the stream once, but not after `close()`. `reason` is null if there is no error status. */
  ended(reason: EndReason | null): void;
}

/** How many bytes the transport may hold. Further messages wait here, where they can still be dropped. */
const IN_FLIGHT_BYTES_MAX = 4 * 1024 * 1024;

const BATCH_TURNS_MAX = 4;
const PROGRESS_INTERVAL_MS = 20;

type State =
  | { readonly phase: 'open' }
  /** A server has ended the stream, and is notifying the owner. The final status must wait for that. */
  | { readonly phase: 'ending' }
  /** The server sends its pending messages, and then the final status. */
  | { readonly phase: 'draining'; readonly sendFinalStatus: () => void }
  | { readonly phase: 'closed' };

let lastId = 0;

export class MessageStream<Item> {
  /** No other stream of this process ever has the same id. */
  readonly id = (lastId += 1);
  /** The `host:port` of the other side. */
  readonly address: string;
  /** The kind and the name of the other process. Both are valid only after its greeting. */
  kind: ProcessKind = 'client';
  name = '';

  readonly #call: UnderlyingCall;
  readonly #owner: StreamOwner<Item>;
  readonly #side: Side;
  readonly #handshakeTimer: HandshakeTimer;
  #state: State = { phase: 'open' };
  #isGreeted = false;

  /** The items of the next batch. */
  #items: Item[] = [];
  #priorityMessage: Buffer | null = null;
  #isFlushScheduled = false;
  /** Encoded messages that wait until fewer bytes are in flight. */
  #backlog: EncodedMessage[] = [];
  #backlogBytes = 0;
  #inFlightBytes = 0;

  /** When to report that the current message is still arriving, or null between messages. */
  #nextProgressAt: number | null = null;

  /** Use `dialStream` or `answerStream`. */
  constructor(
    call: UnderlyingCall,
    address: string,
    timeout: ConnectTimeout,
    owner: StreamOwner<Item>,
    side: Side,
  ) {
    this.#call = call;
    this.address = address;
    this.#owner = owner;
    this.#side = side;

    this.#handshakeTimer = new HandshakeTimer(timeout, (details) =>
      this.end({ code: status.DEADLINE_EXCEEDED, details }),
    );
    this.#handshakeTimer.waitFor(side.role === 'server' ? 'client' : 'host');
  }

  /** True once the greeting of the other side was accepted. It stays true after the end of the stream. */
  get isGreeted(): boolean {
    return this.#isGreeted;
  }

  /** True once the stream has ended. It then adds nothing to a batch, and ignores received messages. */
  get isOver(): boolean {
    return this.#state.phase !== 'open';
  }

  /** Restarts the timeout, because the server has completed a step before its greeting: TCP, TLS or HTTP/2. */
  advanceHandshake(): void {
    if (this.isOver || this.isGreeted) return;
    this.#handshakeTimer.waitFor('server');
    this.#owner.connecting?.();
  }

  receive(message: Buffer): void {
    this.#nextProgressAt = null;
    if (!this.isOver) this.#owner.received(message);
  }

  /** The transport has received a part of a message. If the message takes long, the owner gets regular reports. */
  receivePart(): void {
    const now = performance.now();
    this.#nextProgressAt ??= now + PROGRESS_INTERVAL_MS;
    if (now < this.#nextProgressAt) return;

    this.#nextProgressAt = now + PROGRESS_INTERVAL_MS;
    this.reportProgress();
  }

  /** Tells the owner that a slow transfer has advanced. */
  reportProgress(): void {
    if (!this.isOver && this.isGreeted) this.#owner.receiving?.();
  }

  /** The encoded bytes that are not sent yet. If this number grows, the other side does not keep up. */
  get pendingBytes(): number {
    return this.#backlogBytes + this.#inFlightBytes;
  }

  /** Records that the owner has accepted the greeting of the other side, and stops the handshake timeout. */
  greeted(kind: ProcessKind, name: string): void {
    this.#handshakeTimer.complete();
    this.#isGreeted = true;
    this.kind = kind;
    this.name = name;
  }

  /**
   * Adds items to the next batch, which is encoded in this turn of the event loop. The items are lost if the stream
   * breaks.
   */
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

  /** Sets the message that is sent before the next batch. It replaces an earlier one that still waits. */
  setPriorityMessage(message: Buffer): void {
    if (this.isOver) return;
    this.#priorityMessage = message;
    this.#flushSoon();
  }

  /** Encodes and sends the next batch now. */
  flush(): void {
    const items = this.#items;
    const priorityMessage = this.#priorityMessage;
    if (items.length === 0 && priorityMessage === null) return;

    this.#items = [];
    this.#priorityMessage = null;
    if (priorityMessage !== null) this.push(priorityMessage);
    this.#owner.encode(items, this.push);
  }

  /** Sends an encoded message without batching, or adds it to the backlog if too many bytes are in flight. */
  readonly push = (message: EncodedMessage): void => {
    if (this.#backlog.length === 0 && this.#inFlightBytes < IN_FLIGHT_BYTES_MAX) {
      this.#write(message);
    } else {
      this.#backlog.push(message);
      this.#backlogBytes += message.length;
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
   * Ends the stream, and notifies the owner. A server first sends its pending messages. A client disconnects at once.
   */
  end(reason: EndReason | null = null): void {
    const side = this.#side;
    if (side.role === 'client') {
      this.lose(reason);
      return;
    }

    // `flush` calls `owner.encode`, which may itself end the stream if too many bytes are pending. So check `isOver`
    // afterwards.
    this.flush();
    if (this.isOver) return;

    this.#state = { phase: 'ending' };
    this.#handshakeTimer.stop();
    this.#owner.ended(reason);

    this.#state = { phase: 'draining', sendFinalStatus: () => side.sendStatus(reason) };
    this.#closeIfDrained();
  }

  /** Closes the stream at once because of a failure, and notifies the owner. */
  lose(reason: EndReason | null): void {
    const wasOver = this.isOver;
    this.close();
    if (!wasOver) this.#owner.ended(reason);
  }

  /** Closes the stream at once, without notifying the owner. */
  close(): void {
    const wasOver = this.isOver;
    this.#state = { phase: 'closed' };
    this.#handshakeTimer.stop();
    this.dropUnsent();
    if (!wasOver && this.#side.role === 'client') this.#side.disconnect();
  }

  /** Drops everything that was not passed to the transport yet. This does not end the stream. */
  dropUnsent(): void {
    this.#items = [];
    this.#priorityMessage = null;
    this.#backlog = [];
    this.#backlogBytes = 0;
  }

  /**
   * Schedules the next batch, normally with `setImmediate`, to collect the items of all I/O events of this event
   * loop turn. But `node:http2` writes just before those callbacks, so the batch would wait for one more turn.
   * A client on `node:http2` therefore uses `nextTick`, unless a write is in flight: then the call accepts no further
   * message in this turn anyway.
   */
  #flushSoon(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;

    const defersWrites = this.#side.role === 'client' && this.#side.defersWrites;
    if (defersWrites && this.#inFlightBytes === 0) process.nextTick(this.#runScheduledFlush);
    else setImmediate(this.#runScheduledFlush);
  }

  /**
   * grpc-js needs two turns for each message of a stream. If a busy process gave grpc-js a message in every turn, the
   * messages would queue up for seconds. So a batch waits until the previous message is sent. The wait is limited to a
   * few turns, because `pendingBytes` does not count the waiting batch.
   */
  readonly #runScheduledFlush = (waitedTurns = 0): void => {
    if (this.#side.defersWrites && this.#inFlightBytes > 0 && waitedTurns < BATCH_TURNS_MAX) {
      setImmediate(this.#runScheduledFlush, waitedTurns + 1);
      return;
    }
    this.#isFlushScheduled = false;
    this.flush();
  };

  #write(message: EncodedMessage): void {
    this.#inFlightBytes += message.length;
    this.#call.write(message, () => {
      this.#inFlightBytes -= message.length;
      this.#owner.sent?.();
      // This is deferred, because `#writeBacklog` may be the caller.
      if (this.#backlog.length > 0) queueMicrotask(() => this.#writeBacklog());
      this.#closeIfDrained();
    });
  }

  #writeBacklog(): void {
    let writtenCount = 0;
    for (const message of this.#backlog) {
      if (this.#inFlightBytes >= IN_FLIGHT_BYTES_MAX) break;
      writtenCount += 1;
      this.#backlogBytes -= message.length;
      this.#write(message);
    }
    this.#backlog.splice(0, writtenCount);
  }

  #closeIfDrained(): void {
    const state = this.#state;
    if (state.phase !== 'draining' || this.pendingBytes > 0) return;

    this.#state = { phase: 'closed' };
    state.sendFinalStatus();
  }
}
