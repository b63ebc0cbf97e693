/** Turns a request of the JSON gateway into a call of a handler. */
import type { EventEmitter } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Readable, Writable } from 'node:stream';
import { ERRORS, type ErrorCode } from '../../../../core/api/errors.js';
import { tokenIn, type KnownCaller } from '../../../../runtime/rpc/caller.js';
import { CODE_TRAILER, OUTCOME_TRAILER } from '../../../../runtime/rpc/errors.js';
import type { CallStatus } from '../../../../runtime/rpc/http2/stream.js';
import { CallMemory, type RequestLimits } from '../../../../runtime/rpc/limits/call-memory.js';
import { TooComplex } from '../../../../runtime/rpc/limits/message-cost.js';
import { callerNames } from '../../../../runtime/tls/index.js';
import { asBuffer, joined } from '../../../../runtime/rpc/transport/encoded-message.js';
import type { Endpoint } from '../dispatch.js';
import { failureOf } from '../errors.js';
import { HAS_LEADER, OpenCall, REQUEST_ID } from '../open-call.js';
import { requestsFrom, responsesTo } from '../streams.js';
import { CollectedText } from './text-buffer.js';
import { deadlineIn, loginIn, metadataIn, usesCertificate } from './headers.js';
import { encodeJson, InvalidJson, ObjectSplitter } from './json-requests.js';
import { jsonOf, jsonPiecesOf, WHOLE_BYTES_MAX } from './json-responses.js';
import type { Failure, Output } from './responses.js';

/** One request and its response. */
export interface Exchange {
  readonly endpoint: Endpoint;
  readonly request: IncomingMessage;
  /** The JSON of the requests. */
  readonly body: Readable;
  /** Emits `close` at the end. */
  readonly response: EventEmitter;
  readonly output: Output;
  readonly limits: RequestLimits;
  /** The limit for the JSON text of one request. */
  readonly bodyBytesMax: number;
  /** The setting CORS. */
  readonly origins: readonly string[];
}

/** An error of the gateway itself, with its own text and HTTP status. */
export function refusal(code: ErrorCode, message: string, http: number): Failure {
  const { status, outcome } = ERRORS[code];
  return { status, outcome, code, message, http };
}

export function answerCall(exchange: Exchange): void {
  const { endpoint, request, response, output } = exchange;
  let call: OpenCall;
  try {
    const requestIds = metadataIn(request, REQUEST_ID);
    const hasLeader = request.headers[`grpc-metadata-${HAS_LEADER}`];
    call = new OpenCall(callerOf(exchange), deadlineIn(request), requestIds, hasLeader);
  } catch (error) {
    output.refuse(failureOf(error));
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
      .then(joined)
      .then(async (encoded) => {
        if (encoded.length <= WHOLE_BYTES_MAX) output.send(responseText(endpoint, encoded));
        else await output.sendInPieces(jsonPiecesOf(endpoint.method.response, encoded));
      })
      .catch((error: unknown) => output.refuse(failureOf(error)));
  });
}

/** The response is a stream of JSON objects. */
function answerStream(
  exchange: Exchange,
  endpoint: Exclude<Endpoint, { kind: 'unary' }>,
  call: OpenCall,
): void {
  const { body, output } = exchange;
  const results = new Writable({
    objectMode: true,
    write: (encoded: Uint8Array, _encoding, done) => {
      try {
        output.sendResult(responseText(endpoint, encoded), done);
      } catch (error) {
        output.endStream(failureOf(error));
      }
    },
  });
  const end = (failure: Failure | null): void => {
    if (call.aborted) return;
    call.end();
    reader.stop();
    results.end(() => output.endStream(failure));
  };
  const endWith = (handled: Promise<void>): void => {
    handled.then(
      () => end(null),
      (error: unknown) => end(failureOf(error)),
    );
  };
  const reader = new RequestReader(exchange, end);
  const responses = responsesTo(results, call);
  if (endpoint.kind === 'serverStream') {
    reader.readOne((message) => endWith(endpoint.handle(message, call, responses)));
    return;
  }
  const messages = new Readable({ objectMode: true, read: () => body.resume() });
  reader.readMany((message) => {
    if (!messages.push(message)) body.pause();
  });
  endWith(endpoint.handle(requestsFrom(messages, responses, call), call, responses));
}

/** A response that can't be read is no error of the client, and may follow a write. */
function responseText({ method }: Endpoint, encoded: Uint8Array): string {
  try {
    return jsonOf(method.response, encoded);
  } catch (cause) {
    throw new Error(`the response of ${method.name} can't be converted: ${String(cause)}`, {
      cause,
    });
  }
}

/** Reads the messages in the body of a request, within the limits of the port. */
class RequestReader {
  readonly #endpoint: Endpoint;
  readonly #request: Readable;
  readonly #memory: CallMemory;
  readonly #bodyBytesMax: number;
  readonly #refuse: (failure: Failure) => void;
  readonly #splitter = new ObjectSplitter();
  readonly #body = new CollectedText();
  #isStopped = false;
  /** Ends the requests of a stream that has had one. */
  #endRequests: (() => void) | null = null;

  /** After `refuse`, no message follows. */
  constructor(
    { endpoint, request, body, response, limits, bodyBytesMax }: Exchange,
    refuse: (failure: Failure) => void,
  ) {
    this.#endpoint = endpoint;
    this.#bodyBytesMax = bodyBytesMax;
    this.#request = body.setEncoding('latin1');
    this.#refuse = (failure) => {
      this.stop();
      refuse(failure);
    };
    const { remoteAddress, remotePort } = request.socket;
    this.#memory = new CallMemory(
      limits,
      endpoint.method.path,
      `${remoteAddress}:${remotePort}`,
      (status) => this.#refuse(failureIn(status)),
    );
    response.once('close', () => this.stop());
  }

  /** The rest of the body is dropped. */
  stop(): void {
    this.#isStopped = true;
    this.#body.clear();
    this.#splitter.rest.clear();
    this.#memory.release();
  }

  readOne(take: (message: Uint8Array) => void): void {
    this.#request.on('data', (part: string) => {
      if (this.#isStopped) return;
      this.#body.add(part);
      this.#hold(this.#body.length);
    });
    this.#request.on('end', () => {
      const text = this.#body.take();
      this.#hold(0);
      this.#read([text], (message) => {
        this.#memory.isUnfinished = false;
        take(message);
      });
    });
  }

  /** `onMessage` gets null after the last message. As in etcd, malformed JSON after a request ends only the requests. */
  readMany(onMessage: (message: Uint8Array | null) => void): void {
    const splitter = this.#splitter;
    const take = (message: Uint8Array | null): void => {
      this.#endRequests ??= () => onMessage(null);
      onMessage(message);
    };
    this.#request.on('data', (part: string) => {
      this.#read(splitter.add(part), take);
      if (!this.#isStopped) this.#hold(splitter.rest.length);
    });
    this.#request.on('end', () => {
      if (splitter.rest.length > 0) this.#read([splitter.rest.take()], take);
      if (!this.#isStopped) take(null);
    });
  }

  #hold(bytes: number): void {
    if (bytes <= this.#bodyBytesMax) this.#memory.buffered(bytes);
    else this.#refuse(refusal('too-large', ERRORS['too-large'].etcdText ?? '', 413));
  }

  #read(texts: Iterable<string>, take: (message: Uint8Array) => void): void {
    if (this.#isStopped) return;
    try {
      for (const text of texts) {
        const message = asBuffer(encodeJson(this.#endpoint.method.request, text));
        if (!this.#admits(message)) return;
        take(message);
      }
    } catch (error) {
      if (!(error instanceof InvalidJson || error instanceof TooComplex)) throw error;
      if (error instanceof InvalidJson && this.#endRequests !== null) {
        this.stop();
        this.#endRequests();
        return;
      }
      const code = error instanceof InvalidJson ? 'invalid' : 'too-large';
      this.#refuse(refusal(code, error.message, 400));
    }
  }

  /** False if the call has ended. */
  #admits(message: Buffer): boolean {
    const problem = this.#memory.admit(message);
    if (problem !== null) this.#refuse(failureIn(problem));
    return !this.#isStopped;
  }
}

/** The limits of the port report their errors as gRPC sends them. */
function failureIn({ code: status, details: message, metadata }: CallStatus): Failure {
  const [outcome = 'refused'] = (metadata?.get(OUTCOME_TRAILER) ?? []) as Failure['outcome'][];
  const [code = 'invalid'] = (metadata?.get(CODE_TRAILER) ?? []) as string[];
  return { status, outcome, code, message };
}

function callerOf({ request, origins }: Exchange): KnownCaller {
  const { socket } = request;
  const authorization = loginIn(request);
  const name = callerNames(socket)?.name;
  return {
    // gRPC's metadata can't have other characters, and no login has them.
    token: /^[ -~]+$/.test(authorization) ? tokenIn(authorization) : undefined,
    address: String(socket.remoteAddress),
    certificate: name === undefined || usesCertificate(request, origins) ? name : '',
  };
}
