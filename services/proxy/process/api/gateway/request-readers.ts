/**
 * Reads the JSON body of a gateway call within the memory limits of the server, and encodes it as protobuf messages.
 * The body is either one request, or a stream of requests.
 */
import type { Readable } from 'node:stream';
import { TooComplex } from '#core/admission/message-cost.js';
import { ERRORS } from '#core/api/errors.js';
import { CODE_TRAILER, OUTCOME_TRAILER } from '#runtime/rpc/errors.js';
import type { CallStatus } from '#runtime/rpc/http2/stream.js';
import type { CallMemory } from '#runtime/rpc/limits/call-memory.js';
import { asBuffer } from '#runtime/rpc/transport/encoded-message.js';
import type { Endpoint } from '../dispatch.js';
import { createCallMemory, type Exchange } from './exchange.js';
import { encodeJson, InvalidJson, ObjectSplitter } from './json-requests.js';
import { createRefusal, type Failure } from './responses.js';
import { TextBuffer } from './text-buffer.js';

/** A body above this size is not read until its memory is reserved. It waits in the client and in the kernel. */
const SMALL_BODY_BYTES_MAX = 32 * 1024;
/** Node.js reads this much of a body before a pause takes effect. */
const READ_AHEAD_BYTES = 64 * 1024;
/** A body exists as bytes, as text, and as parsed values at the same time. */
const BODY_COPIES = 3;

/** Ends the call with an error. No message is delivered after that. */
type OnRefused = (failure: Failure) => void;

/** What both readers share: the parsing, and the limits. */
export abstract class RequestReader {
  protected readonly body: Readable;
  protected readonly bodyBytesMax: number;
  protected readonly memory: CallMemory;
  protected isStopped = false;
  readonly #endpoint: Endpoint;
  readonly #onRefused: OnRefused;

  constructor(exchange: Exchange, onRefused: OnRefused) {
    this.#endpoint = exchange.endpoint;
    this.#onRefused = onRefused;
    // Latin-1 gives one character per byte, so lengths are byte counts. The parser decodes UTF-8 itself.
    this.body = exchange.body.setEncoding('latin1');
    this.bodyBytesMax = exchange.bodyBytesMax;
    this.memory = createCallMemory(exchange, (status) => this.#refuse(statusToFailure(status)));
    exchange.response.once('close', () => this.stop());
  }

  /** Begins to read. It may refuse the call before it returns. */
  abstract start(): void;

  /** Frees the memory, and drops the rest of the body. */
  stop(): void {
    this.isStopped = true;
    this.memory.release();
  }

  protected abstract deliver(message: Uint8Array): void;

  /** Returns how many delivered requests the handler has not taken. */
  protected abstract countUnread(): number;

  /** Counts the text of an incomplete request, or refuses the call if that text is too long. */
  protected limitBuffered(bytes: number): void {
    if (bytes <= this.bodyBytesMax) this.memory.buffered(bytes);
    else this.#refuse(createRefusal('too-large', ERRORS['too-large'].etcdText ?? '', 413));
  }

  protected parseAndDeliver(texts: Iterable<string>): void {
    if (this.isStopped) return;

    try {
      for (const text of texts) {
        const message = asBuffer(encodeJson(this.#endpoint.method.request, text));
        if (!this.#reserveMemory(message)) return;
        this.deliver(message);
      }
    } catch (error) {
      if (error instanceof InvalidJson) this.handleInvalidJson(error);
      else if (error instanceof TooComplex)
        this.#refuse(createRefusal('too-large', error.message, 400));
      else throw error;
    }
  }

  protected handleInvalidJson(error: InvalidJson): void {
    this.#refuse(createRefusal('invalid', error.message, 400));
  }

  /** Counts a message toward the limits of the server. Returns false if the call has ended. */
  #reserveMemory(message: Buffer): boolean {
    const problem = this.memory.admit(message, this.countUnread());
    if (problem !== null) this.#refuse(statusToFailure(problem));
    return !this.isStopped;
  }

  #refuse(failure: Failure): void {
    this.stop();
    this.#onRefused(failure);
  }
}

/** Reads the whole body as one request. */
export class SingleRequestReader extends RequestReader {
  readonly #onRequest: (message: Uint8Array) => void;
  /** The header `content-length`, or NaN. */
  readonly #declaredBytes: number;
  readonly #text = new TextBuffer();
  #waitsForMemory = false;

  constructor(exchange: Exchange, onRefused: OnRefused, onRequest: (message: Uint8Array) => void) {
    super(exchange, onRefused);
    this.#onRequest = onRequest;
    this.#declaredBytes = Number(exchange.request.headers['content-length']);
  }

  start(): void {
    this.body.on('data', (part: string) => {
      if (this.isStopped) return;
      this.#text.add(part);
      if (this.#text.length > SMALL_BODY_BYTES_MAX) this.#ensureMemory();
      this.limitBuffered(this.#text.length);
    });

    if (this.#declaredBytes > SMALL_BODY_BYTES_MAX) this.#ensureMemory();

    this.body.on('end', () => {
      const text = this.#text.take();
      this.memory.buffered(0);
      this.parseAndDeliver([text]);
    });
  }

  override stop(): void {
    this.#text.clear();
    super.stop();
    if (this.#waitsForMemory) this.body.resume();
  }

  protected deliver(message: Uint8Array): void {
    this.memory.markRunning();
    this.#onRequest(message);
  }

  protected countUnread(): number {
    return 0;
  }

  /**
   * Pauses the body until its memory is granted. A body of unknown length asks for the largest size. This runs for each
   * chunk of a large body, but waits only once: `CallMemory` remembers the grant, and then proceeds at once.
   */
  #ensureMemory(): void {
    const bytes = Math.min(this.#declaredBytes || Infinity, this.bodyBytesMax);
    const proceed = (): void => {
      this.#waitsForMemory = false;
      this.body.resume();
    };

    this.#waitsForMemory = true;
    this.body.pause();
    this.memory.buffered(this.#text.length + READ_AHEAD_BYTES);
    this.memory.expect(BODY_COPIES * bytes, () => this.#text.length, proceed);
  }
}

/** Reads each JSON object of the body as a request. */
export class StreamRequestReader extends RequestReader {
  readonly #messages: Readable;
  readonly #splitter = new ObjectSplitter();
  #phase: 'before-first-request' | 'streaming' = 'before-first-request';

  /** The reader pushes the requests to `messages`. It pauses the body when `messages` is full, which must resume it. */
  constructor(exchange: Exchange, onRefused: OnRefused, messages: Readable) {
    super(exchange, onRefused);
    this.#messages = messages;
  }

  start(): void {
    const splitter = this.#splitter;
    this.body.on('data', (part: string) => {
      this.parseAndDeliver(splitter.add(part));
      if (!this.isStopped) this.limitBuffered(splitter.rest.length);
    });

    this.body.on('end', () => {
      if (splitter.rest.length > 0) this.parseAndDeliver([splitter.rest.take()]);
      if (!this.isStopped) this.#push(null);
    });
  }

  override stop(): void {
    this.#splitter.rest.clear();
    super.stop();
  }

  protected deliver(message: Uint8Array): void {
    this.#phase = 'streaming';
    this.#push(message);
  }

  protected countUnread(): number {
    return this.#messages.readableLength;
  }

  /** As in etcd, malformed JSON after the first request ends only the requests, and not the call. */
  protected override handleInvalidJson(error: InvalidJson): void {
    if (this.#phase === 'before-first-request') {
      super.handleInvalidJson(error);
      return;
    }

    this.stop();
    this.#push(null);
  }

  /** Null ends the requests. */
  #push(message: Uint8Array | null): void {
    const hasRoom = this.#messages.push(message);
    if (!hasRoom) this.body.pause();
  }
}

/** Converts an error of the server's limits, which has the form of a gRPC status. */
function statusToFailure({ code: status, details: message, metadata }: CallStatus): Failure {
  const [outcome = 'refused'] = (metadata?.get(OUTCOME_TRAILER) ?? []) as Failure['outcome'][];
  const [code = 'invalid'] = (metadata?.get(CODE_TRAILER) ?? []) as string[];
  return { status, outcome, code, message };
}
