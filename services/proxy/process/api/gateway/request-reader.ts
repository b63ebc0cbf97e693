/** Reads the body of an HTTP request within the server's limits of size and memory, as JSON or as plain bytes. */
import type { EventEmitter } from 'node:events';
import type { Readable } from 'node:stream';
import { TooComplex } from '#core/admission/message-cost.js';
import { ERRORS } from '#core/api/errors.js';
import type { Method } from '#core/api/methods.js';
import { CODE_TRAILER, OUTCOME_TRAILER } from '#runtime/rpc/errors.js';
import type { CallStatus } from '#runtime/rpc/http2/stream.js';
import { CallMemory, type RequestLimits } from '#runtime/rpc/limits/call-memory.js';
import { peerOf } from '#runtime/rpc/limits/port-memory.js';
import type { HttpRequest } from '#runtime/rpc/server/http-exchange.js';
import { asBuffer } from '#runtime/rpc/transport/encoded-message.js';
import { encodeJson, InvalidJson } from './json-requests.js';
import { ObjectSplitter } from './object-splitter.js';
import { createRefusal, type Failure } from './responses.js';
import { TextBuffer } from './text-buffer.js';

/** A body above this size is not read until its memory is reserved. It waits in the client and in the kernel. */
const SMALL_BODY_BYTES_MAX = 32 * 1024;
/** Before a pause takes effect, Node.js fills the buffer of the body's stream, in reads of this size. */
const READ_BYTES = 64 * 1024;
/** A body exists as bytes, as text, and as parsed values at the same time. */
const BODY_COPIES = 3;
/** Latin-1 gives one character per byte, so lengths are byte counts. The parser of JSON decodes UTF-8 itself. */
const BYTES_AS_TEXT = 'latin1';

/** The input and the limits of one call. */
export interface RequestSource {
  readonly request: HttpRequest;
  readonly body: Readable;
  /** The HTTP response or the WebSocket. Only its `close` event is used, which ends the call. */
  readonly response: EventEmitter;
  readonly limits: RequestLimits;
  /** The limit for the body, or in a stream for the JSON text of one request. */
  readonly bodyBytesMax: number;
}

/** Counts the requests of a call toward the memory of the server. `refuse` must end the call. */
export function createCallMemory(
  { request: { socket }, limits }: Pick<RequestSource, 'request' | 'limits'>,
  method: Method,
  refuse: (status: CallStatus) => void,
): CallMemory {
  return new CallMemory(limits, method.path, peerOf(socket), refuse);
}

/** Reads the messages in the body of a request, within the limits of the server. */
export class RequestReader {
  readonly #method: Method;
  readonly #bodyStream: Readable;
  readonly #memory: CallMemory;
  readonly #bodyBytesMax: number;
  /** The header `content-length`, or NaN. */
  readonly #declaredBytes: number;
  readonly #refuse: (failure: Failure) => void;
  #isStopped = false;
  /** Returns how many earlier requests the handler has not taken. With `readOne`, there are none. */
  #countUnread = (): number => 0;

  // The state of `readOne` and `readBytes`.
  readonly #bodyText = new TextBuffer();
  #waitsForMemory = false;

  // The state of `readMany`.
  readonly #splitter = new ObjectSplitter();
  /** Ends the stream of requests. Null until the first request has arrived. */
  #endRequests: (() => void) | null = null;

  /** `refuse` ends the call with an error. No message is delivered after that. */
  constructor(source: RequestSource, method: Method, refuse: (failure: Failure) => void) {
    const { body, response, bodyBytesMax } = source;
    this.#method = method;
    this.#bodyBytesMax = bodyBytesMax;
    this.#declaredBytes = Number(source.request.headers['content-length']);
    this.#bodyStream = body;
    this.#refuse = (failure) => {
      this.stop();
      refuse(failure);
    };
    this.#memory = createCallMemory(source, method, (status) =>
      this.#refuse(statusToFailure(status)),
    );
    response.once('close', () => this.stop());
  }

  /** Frees the memory, and drops the rest of the body. */
  stop(): void {
    this.#isStopped = true;
    this.#bodyText.clear();
    this.#splitter.rest.clear();
    this.#memory.release();
    if (this.#waitsForMemory) this.#bodyStream.resume();
  }

  /** Reads the whole body as one request. */
  readOne(deliver: (message: Uint8Array) => void): void {
    this.#bodyStream.setEncoding(BYTES_AS_TEXT);
    this.#collect(() => {
      const text = this.#bodyText.take();
      this.#enforceBufferLimits(0);
      this.#parseAndDeliver([text], (message) => {
        this.#memory.markRunning();
        deliver(message);
      });
    });
  }

  /** Reads the whole body, and does not parse it. It counts twice, as bytes and in a message, until the call ends. */
  readBytes(deliver: (bytes: Uint8Array) => void): void {
    this.#collect(() => {
      if (this.#isStopped) return;
      this.#memory.buffered(2 * this.#bodyText.length);
      this.#memory.markRunning();
      deliver(this.#bodyText.takeBytes());
    });
  }

  /**
   * Reads a stream of requests. `onMessage` gets null after the last request. As in etcd, malformed JSON after the
   * first request ends only the requests, and not the call.
   */
  readMany(onMessage: (message: Uint8Array | null) => void, countUnread: () => number): void {
    this.#countUnread = countUnread;
    const splitter = this.#splitter;
    const deliver = (message: Uint8Array | null): void => {
      this.#endRequests ??= () => onMessage(null);
      onMessage(message);
    };
    this.#bodyStream.setEncoding(BYTES_AS_TEXT).on('data', (part: string) => {
      this.#parseAndDeliver(splitter.add(part), deliver);
      if (!this.#isStopped) this.#enforceBufferLimits(splitter.rest.length);
    });
    this.#bodyStream.on('end', () => {
      if (splitter.rest.length > 0) this.#parseAndDeliver([splitter.rest.take()], deliver);
      if (!this.#isStopped) deliver(null);
    });
  }

  #collect(onEnd: () => void): void {
    this.#bodyStream.on('data', (part: string | Buffer) => {
      if (this.#isStopped) return;
      this.#bodyText.add(part);
      if (this.#bodyText.length > SMALL_BODY_BYTES_MAX) this.#waitForMemory();
      this.#enforceBufferLimits(this.#bodyText.length);
    });
    if (this.#declaredBytes > SMALL_BODY_BYTES_MAX) this.#waitForMemory();
    this.#bodyStream.on('end', onEnd);
  }

  /**
   * Pauses the body until its memory is granted. A body of unknown length asks for the largest size. This runs for each
   * chunk of a large body, but waits only once: `CallMemory` remembers the grant, and then proceeds at once.
   */
  #waitForMemory(): void {
    const bytes = Math.min(this.#declaredBytes || Infinity, this.#bodyBytesMax);
    const proceed = (): void => {
      this.#waitsForMemory = false;
      this.#bodyStream.resume();
    };

    this.#waitsForMemory = true;
    this.#bodyStream.pause();
    const readAheadBytes = Math.max(READ_BYTES, this.#bodyStream.readableHighWaterMark);
    this.#memory.buffered(this.#bodyText.length + readAheadBytes);
    this.#memory.expect(BODY_COPIES * bytes, () => this.#bodyText.length, proceed);
  }

  /** Counts the text of an incomplete request, or refuses the call if that text is too long. */
  #enforceBufferLimits(bytes: number): void {
    if (bytes <= this.#bodyBytesMax) this.#memory.buffered(bytes);
    else this.#refuse(createRefusal('too-large', ERRORS['too-large'].etcdText ?? '', 413));
  }

  #parseAndDeliver(texts: Iterable<string>, deliver: (message: Uint8Array) => void): void {
    if (this.#isStopped) return;
    try {
      for (const text of texts) {
        const message = asBuffer(encodeJson(this.#method.request, text));
        if (!this.#reserveMemory(message)) return;
        deliver(message);
      }
    } catch (error) {
      if (!(error instanceof InvalidJson || error instanceof TooComplex)) throw error;
      if (error instanceof InvalidJson && this.#endRequests !== null) {
        this.stop();
        this.#endRequests();
        return;
      }
      const code = error instanceof InvalidJson ? 'invalid' : 'too-large';
      this.#refuse(createRefusal(code, error.message, 400));
    }
  }

  /** Counts a message toward the limits of the server. Returns false if the call has ended. */
  #reserveMemory(message: Buffer): boolean {
    const problem = this.#memory.admit(message, this.#countUnread());
    if (problem !== null) this.#refuse(statusToFailure(problem));
    return !this.#isStopped;
  }
}

/** Converts an error of the server's limits, which has the form of a gRPC status. */
function statusToFailure({ code: status, details: message, metadata }: CallStatus): Failure {
  const [outcome = 'refused'] = (metadata?.get(OUTCOME_TRAILER) ?? []) as Failure['outcome'][];
  const [code = 'invalid'] = (metadata?.get(CODE_TRAILER) ?? []) as string[];
  return { status, outcome, code, message };
}
