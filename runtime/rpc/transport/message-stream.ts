/**
 * A stream of messages to another process. Sessions and the streams between nodes use it, on both sides. All items that
 * are sent in one turn of the event loop are encoded together, because that is much faster than one message for each.
 */
import { performance } from 'node:perf_hooks';
import {
  Client,
  Metadata,
  status,
  type ServerDuplexStream,
  type ServiceError,
} from '@grpc/grpc-js';
import { ClientConnection } from '../http2/client-connection.js';
import { StreamingCall } from '../http2/server-call.js';
import { internalError } from '../server/call-boundary.js';
import { asBuffer, type EncodedMessage } from '../server/long-message.js';
import { passThrough } from './raw-messages.js';
import type { HostNames } from './host-names.js';
import type { Security } from './security.js';
import { openClient, rememberPeer } from './target.js';

export type IncomingCall = ServerDuplexStream<Buffer, EncodedMessage>;

/** The gRPC call under a stream. */
interface UnderlyingCall {
  /** `sent` may be called at once. It is not called if the call breaks. */
  write(message: EncodedMessage, sent: () => void): void;
  pause(): void;
  resume(): void;
}

/** The calling side closes the connection. The answering side sends a status, and leaves the connection to the caller. */
type Ending =
  { readonly hangUp: () => void } | { readonly finish: (reason: EndReason | null) => void };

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
  /** A long message is arriving slowly, so the other side is alive. Not called if the stream goes through grpc-js. */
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
  readonly #ending: Ending;
  readonly #greetingTimer: NodeJS.Timeout;
  #items: Item[] = [];
  #first: Buffer | null = null;
  #isFlushing = false;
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
    ending: Ending,
  ) {
    this.#call = call;
    this.address = address;
    this.#owner = owner;
    this.#ending = ending;
    this.#greetingTimer = setTimeout(() => {
      const remedy = 'finish' in ending ? '; the first message of a stream has to carry one' : '';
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
    const ending = this.#ending;
    if ('hangUp' in ending) {
      this.lose(reason);
      return;
    }
    // The owner may end the stream here, because too much is pending.
    this.flush();
    if (this.isOver) return;
    this.isOver = true;
    clearTimeout(this.#greetingTimer);
    this.#owner.ended(reason);
    this.#onDrained = () => ending.finish(reason);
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
    if (!wasOver && 'hangUp' in this.#ending) this.#ending.hangUp();
  }

  /** Drops everything that was not passed to the transport yet. */
  drop(): void {
    this.#items = [];
    this.#first = null;
    this.#waiting = [];
    this.#waitingBytes = 0;
  }

  #flushSoon(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    setImmediate(() => {
      this.#isFlushing = false;
      this.flush();
    });
  }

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

export interface Dialling {
  /** `host:port`. */
  readonly address: string;
  readonly path: string;
  /** False: the call goes through grpc-js. */
  readonly fastHttp2: boolean;
  readonly security: Security;
  /** Default: the resolver that this process shares. */
  readonly names: HostNames | undefined;
  readonly greetingTimeoutMs: number;
}

/** Makes one attempt to connect. Never throws: `ended` reports errors, in a later turn. */
export function dialStream<Item>(
  dialling: Dialling,
  owner: StreamOwner<Item>,
): MessageStream<Item> {
  if (!dialling.fastHttp2) return dialWithGrpcJs(dialling, owner);
  const { address, path, security, names, greetingTimeoutMs } = dialling;
  const connection = new ClientConnection(address, { tls: security, names });
  const call = connection.open(path, {
    received: (message) => {
      if (!stream.isGreeted) rememberPeer(address, connection.remoteAddress, names);
      stream.receive(message);
    },
    receiving: () => stream.receivePart(),
    ended: (end) => stream.lose(end),
  });
  const hangUp = (): void => connection.destroy('this side has closed the connection');
  const stream: MessageStream<Item> = new MessageStream(call, address, greetingTimeoutMs, owner, {
    hangUp,
  });
  return stream;
}

function dialWithGrpcJs<Item>(
  { address, path, security, names, greetingTimeoutMs }: Dialling,
  owner: StreamOwner<Item>,
): MessageStream<Item> {
  const client = openClient(Client, address, security, names);
  const metadata = new Metadata({ waitForReady: false });
  const call = client.makeBidiStreamRequest(path, asBuffer, passThrough, metadata);
  const stream = new MessageStream(call, address, greetingTimeoutMs, owner, {
    hangUp: () => {
      call.cancel();
      client.close();
    },
  });
  call.on('data', (message: Buffer) => stream.receive(message));
  call.once('data', () => rememberPeer(address, call.getPeer(), names));
  call.on('error', (error: ServiceError) => stream.lose(error));
  // grpc-js emits `end` before the `error` event with the status.
  call.on('end', () => setImmediate(() => stream.lose(null)));
  return stream;
}

/** An error that the owner throws ends this stream, and nothing else. */
export function answerStream<Item>(
  call: IncomingCall,
  greetingTimeoutMs: number,
  owner: StreamOwner<Item>,
): MessageStream<Item> {
  const guard =
    <Values extends unknown[]>(step: (...values: Values) => void) =>
    (...values: Values): void => {
      try {
        step(...values);
      } catch (error) {
        stream.drop();
        stream.end(internalError('a stream of messages', error));
      }
    };
  const received = guard((message: Buffer) => stream.receive(message));
  const halfClosed = (): void => stream.end();
  const carrier =
    call instanceof StreamingCall
      ? call.takeStream({ received, receiving: () => stream.receivePart(), halfClosed })
      : call.on('data', received).on('end', halfClosed);
  const stream: MessageStream<Item> = new MessageStream(
    carrier,
    call.getPeer(),
    greetingTimeoutMs,
    {
      encode: guard((items, push) => owner.encode(items, push)),
      received: (message) => owner.received(message),
      receiving: guard(() => owner.receiving?.()),
      ended: guard((reason) => owner.ended(reason)),
    },
    {
      finish: (reason) => (reason === null ? call.end() : call.emit('error', reason)),
    },
  );
  whenBroken(call, () => stream.lose(null));
  return stream;
}

/** Calls back when the other side can't be reached any more; perhaps several times. */
export function whenBroken(call: IncomingCall, broken: () => void): void {
  for (const event of ['cancelled', 'error', 'close']) call.on(event, broken);
}

/** The definition of a service with one method, `connect`. gRPC passes raw bytes, so that our own codecs read them. */
export function streamService(path: string) {
  const raw = {
    requestSerialize: passThrough,
    requestDeserialize: passThrough,
    responseSerialize: asBuffer,
    responseDeserialize: passThrough,
  };
  return { connect: { path, requestStream: true, responseStream: true, ...raw } } as const;
}
