/**
 * Runs one call of the JSON gateway: reads the JSON of the requests within the memory limits of the server, calls the
 * endpoint's handler, and writes the responses as JSON. HTTP requests, WebSockets and the dashboard all use this
 * module.
 */
import type { EventEmitter } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Readable, Writable } from 'node:stream';
import { ERRORS, type ErrorCode } from '#core/api/errors.js';
import { tokenIn, type KnownCaller } from '#runtime/rpc/caller.js';
import { CODE_TRAILER, OUTCOME_TRAILER } from '#runtime/rpc/errors.js';
import type { CallStatus } from '#runtime/rpc/http2/stream.js';
import { CallMemory, type RequestLimits } from '#runtime/rpc/limits/call-memory.js';
import { TooComplex } from '#core/admission/message-cost.js';
import { callerNames } from '#runtime/tls/index.js';
import {
  asBuffer,
  joined,
  LongMessage,
  type EncodedMessage,
} from '#runtime/rpc/transport/encoded-message.js';
import type { Endpoint } from '../dispatch.js';
import { toApiFailure } from '../errors.js';
import { HAS_LEADER, OpenCall, REQUEST_ID } from '../open-call.js';
import { readRequests, adaptResponses } from '../streams.js';
import { TextBuffer } from './text-buffer.js';
import { readDeadline, readAuthorization, readMetadata, usesCertificate } from './headers.js';
import { encodeJson, InvalidJson } from './json-requests.js';
import { toJson, toJsonChunks, UNSPLIT_BYTES_MAX } from './json-responses.js';
import { ObjectSplitter } from './object-splitter.js';
import type { Failure, Output } from './responses.js';
import { peerOf } from '#runtime/rpc/limits/port-memory.js';

/** A body above this size is not read until its memory is reserved. It waits in the client and in the kernel. */
const SMALL_BODY_BYTES_MAX = 32 * 1024;
/** Before a pause takes effect, Node.js fills the buffer of the body's stream, in reads of this size. */
const READ_BYTES = 64 * 1024;
/** A body exists as bytes, as text, and as parsed values at the same time. */
const BODY_COPIES = 3;

/** The input, output and limits of one call. */
export interface Exchange {
  readonly endpoint: Endpoint;
  readonly request: IncomingMessage;
  /** The JSON of the requests. */
  readonly body: Readable;
  /** The HTTP response or the WebSocket. Only its `close` event is used, which ends the call. */
  readonly response: EventEmitter;
  readonly output: Output;
  readonly limits: RequestLimits;
  /** The limit for the JSON text of one request. */
  readonly bodyBytesMax: number;
  /** The origins of the web pages that may call the API (the setting CORS). */
  readonly origins: readonly string[];
}

/** Creates an error of the gateway itself, with its own text and HTTP status. */
export function createRefusal(code: ErrorCode, message: string, httpStatus: number): Failure {
  const { status, outcome } = ERRORS[code];
  return { status, outcome, code, message, httpStatus };
}

/** Starts the call. Its responses and errors go to `exchange.output`. */
export function answerCall(exchange: Exchange): void {
  const { endpoint, request, response, output } = exchange;
  let call: OpenCall;
  try {
    const requestIds = readMetadata(request, REQUEST_ID);
    const hasLeader = request.headers[`grpc-metadata-${HAS_LEADER}`];
    call = new OpenCall(identifyCaller(exchange), readDeadline(request), requestIds, hasLeader);
  } catch (error) {
    output.refuse(toApiFailure(error));
    return;
  }

  response.once('close', () => call.end());
  if (endpoint.kind !== 'unary') {
    answerStream(exchange, endpoint, call);
    return;
  }

  new RequestReader(exchange, (failure) => output.refuse(failure)).readOne((message) => {
    endpoint
      .handle(message, call)
      .then(async (encoded) => {
        if (encoded.length <= UNSPLIT_BYTES_MAX) output.send(formatResponse(endpoint, encoded));
        else await output.sendInChunks(formatInChunks(endpoint, encoded));
      })
      .catch((error: unknown) => output.refuse(toApiFailure(error)));
  });
}

/** Runs a streaming call. Each response is sent as one JSON object. */
function answerStream(
  exchange: Exchange,
  endpoint: Exclude<Endpoint, { kind: 'unary' }>,
  call: OpenCall,
): void {
  const { body, output } = exchange;
  const results = new Writable({
    objectMode: true,
    write: (encoded: EncodedMessage, _encoding, done) => {
      output
        .sendResult(() => formatInChunks(endpoint, encoded), done)
        .catch((error: unknown) => output.endStream(toApiFailure(error)));
    },
  });

  const end = (failure: Failure | null): void => {
    if (call.aborted) return;
    call.end();
    reader.stop();
    results.end(() => output.endStream(failure));
  };
  const endWhenSettled = (handled: Promise<void>): void => {
    handled.then(
      () => end(null),
      (error: unknown) => end(toApiFailure(error)),
    );
  };

  const reader = new RequestReader(exchange, end);
  const responses = adaptResponses(results, call);
  if (endpoint.kind === 'serverStream') {
    reader.readOne((message) => endWhenSettled(endpoint.handle(message, call, responses)));
    return;
  }

  const messages = new Readable({ objectMode: true, read: () => body.resume() });
  reader.readMany(
    (message) => {
      if (!messages.push(message)) body.pause();
    },
    () => messages.readableLength,
  );
  endWhenSettled(endpoint.handle(readRequests(messages, responses, call), call, responses));
}

/** Converts a response to JSON. Never throws a `MalformedMessage`, which would blame the client's request. */
function formatResponse({ method }: Endpoint, encoded: EncodedMessage): string {
  try {
    return toJson(method.response, joined(encoded));
  } catch (cause) {
    const message = `the response of ${method.name} can't be converted: ${String(cause)}`;
    throw new Error(message, { cause });
  }
}

function* formatInChunks(endpoint: Endpoint, encoded: EncodedMessage): Iterable<string> {
  if (encoded.length <= UNSPLIT_BYTES_MAX) yield formatResponse(endpoint, encoded);
  else {
    const parts = encoded instanceof LongMessage ? encoded.parts : [encoded];
    yield* toJsonChunks(endpoint.method.response, parts);
  }
}

/** Counts the requests of a call toward the memory of the server. `refuse` must end the call. */
export function createCallMemory(
  { request: { socket }, endpoint, limits }: Pick<Exchange, 'request' | 'endpoint' | 'limits'>,
  refuse: (status: CallStatus) => void,
): CallMemory {
  return new CallMemory(limits, endpoint.method.path, peerOf(socket), refuse);
}

/** Reads the messages in the body of a request, within the limits of the server. */
class RequestReader {
  readonly #endpoint: Endpoint;
  readonly #bodyStream: Readable;
  readonly #memory: CallMemory;
  readonly #bodyBytesMax: number;
  /** The header `content-length`, or NaN. */
  readonly #declaredBytes: number;
  readonly #refuse: (failure: Failure) => void;
  #isStopped = false;
  /** Returns how many earlier requests the handler has not taken. With `readOne`, there are none. */
  #countUnread = (): number => 0;

  // The state of `readOne`.
  readonly #bodyText = new TextBuffer();
  #waitsForMemory = false;

  // The state of `readMany`.
  readonly #splitter = new ObjectSplitter();
  /** Ends the stream of requests. Null until the first request has arrived. */
  #endRequests: (() => void) | null = null;

  /** `refuse` ends the call with an error. No message is delivered after that. */
  constructor(exchange: Exchange, refuse: (failure: Failure) => void) {
    const { endpoint, body, response, bodyBytesMax } = exchange;
    this.#endpoint = endpoint;
    this.#bodyBytesMax = bodyBytesMax;
    this.#declaredBytes = Number(exchange.request.headers['content-length']);
    // Latin-1 gives one character per byte, so lengths are byte counts. The parser decodes UTF-8 itself.
    this.#bodyStream = body.setEncoding('latin1');
    this.#refuse = (failure) => {
      this.stop();
      refuse(failure);
    };
    this.#memory = createCallMemory(exchange, (status) => this.#refuse(statusToFailure(status)));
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
    this.#bodyStream.on('data', (part: string) => {
      if (this.#isStopped) return;
      this.#bodyText.add(part);
      if (this.#bodyText.length > SMALL_BODY_BYTES_MAX) this.#waitForMemory();
      this.#enforceBufferLimits(this.#bodyText.length);
    });
    if (this.#declaredBytes > SMALL_BODY_BYTES_MAX) this.#waitForMemory();
    this.#bodyStream.on('end', () => {
      const text = this.#bodyText.take();
      this.#enforceBufferLimits(0);
      this.#parseAndDeliver([text], (message) => {
        this.#memory.markRunning();
        deliver(message);
      });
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
    this.#bodyStream.on('data', (part: string) => {
      this.#parseAndDeliver(splitter.add(part), deliver);
      if (!this.#isStopped) this.#enforceBufferLimits(splitter.rest.length);
    });
    this.#bodyStream.on('end', () => {
      if (splitter.rest.length > 0) this.#parseAndDeliver([splitter.rest.take()], deliver);
      if (!this.#isStopped) deliver(null);
    });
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
        const message = asBuffer(encodeJson(this.#endpoint.method.request, text));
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

function identifyCaller({ request, origins }: Exchange): KnownCaller {
  const { socket } = request;
  const authorization = readAuthorization(request);
  const name = callerNames(socket)?.name;
  return {
    // A token must be printable ASCII, because it may go into gRPC metadata. Every valid token is printable ASCII.
    token: /^[ -~]+$/.test(authorization) ? tokenIn(authorization) : undefined,
    address: String(socket.remoteAddress),
    connection: peerOf(socket),
    // An empty name keeps a web page of an unlisted origin from logging in with the browser's certificate.
    certificate: name === undefined || usesCertificate(request, origins) ? name : '',
  };
}
