/** Turns a request of the JSON gateway into a call, as the services get it from gRPC. */
import { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { Metadata, status, type MethodDefinition } from '@grpc/grpc-js';
import type protobuf from 'protobufjs';
import { checkCaller } from '../../../runtime/rpc/login.js';
import { internalError } from '../../../runtime/rpc/transport/call-boundary.js';
import { CallMemory, type RequestLimits } from '../../../runtime/rpc/transport/call-memory.js';
import { TooComplex } from '../../../runtime/rpc/transport/message-cost.js';
import { certificateNames } from '../../../runtime/tls/index.js';
import { encodeJson, InvalidJson, ObjectSplitter } from './gateway-json.js';
import type { Failure, GatewayResponse } from './gateway-responses.js';
import { CollectedText } from './gateway-text.js';

export interface Method {
  readonly definition: MethodDefinition<unknown, unknown>;
  /** It never throws (`guarded`). */
  readonly handler: (
    call: object,
    respond?: (error: Failure | null, value?: unknown) => void,
  ) => void;
  readonly request: protobuf.Type;
  readonly response: protobuf.Type;
}

/** One request and its response. */
export interface Exchange {
  readonly method: Method;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly output: GatewayResponse;
  readonly limits: RequestLimits;
}

/** More than the largest request, because base64 takes a third more. */
const BODY_BYTES_MAX = 4 * 1024 * 1024;
const TOO_LARGE: Failure = {
  code: status.INVALID_ARGUMENT,
  details: 'etcdserver: request is too large',
  http: 413,
};

export function answerUnary(exchange: Exchange): void {
  const { method, request, response, output } = exchange;
  const reader = new RequestReader(exchange, (failure) => output.refuse(failure));
  reader.readOne((message) => {
    const call = Object.assign(new EventEmitter(), callFields(request), { request: message });
    // As gRPC does at the end of every call.
    response.once('close', () => {
      call.cancelled = !response.writableFinished;
      call.emit('cancelled');
    });
    method.handler(call, (error, value) => {
      const json = error ?? jsonOf(method, value);
      if (typeof json === 'string') output.send(200, json);
      else output.refuse(json);
    });
  });
}

/** A stream of JSON objects, for one object or a stream of them. */
export function answerStream(exchange: Exchange): void {
  const { method, request, response, output } = exchange;
  let failure: Failure | null = null;
  const stream = new Duplex({
    objectMode: true,
    read: () => request.resume(),
    write: (value: unknown, _encoding, done) => {
      const json = jsonOf(method, value);
      if (typeof json === 'string') output.sendResult(json, done);
      else output.endStream(json);
    },
    final: (done) => {
      output.endStream(failure);
      done();
    },
  });
  const call = Object.assign(stream, callFields(request));
  const reader = new RequestReader(exchange, (error) => call.emit('error', error));
  call.on('error', (error: Failure) => {
    failure ??= error;
    reader.stop();
    call.end();
  });
  response.once('close', () => {
    call.cancelled = true;
    call.emit('cancelled');
    call.destroy();
  });
  if (!method.definition.requestStream) {
    reader.readOne((message) => method.handler(Object.assign(call, { request: message })));
    return;
  }
  method.handler(call);
  reader.readMany((message) => {
    if (!call.push(message)) request.pause();
  });
}

/** Reads the messages in the body of a request, within the limits of the port. */
class RequestReader {
  readonly #method: Method;
  readonly #request: IncomingMessage;
  readonly #memory: CallMemory;
  readonly #refuse: (failure: Failure) => void;
  readonly #splitter = new ObjectSplitter();
  readonly #body = new CollectedText();
  #isStopped = false;

  /** After `refuse`, no message follows. */
  constructor({ method, request, response, limits }: Exchange, refuse: (failure: Failure) => void) {
    this.#method = method;
    this.#request = request.setEncoding('latin1');
    this.#refuse = (failure) => {
      this.stop();
      refuse(failure);
    };
    this.#memory = new CallMemory(limits, method.definition.path, peerOf(request), this.#refuse);
    response.once('close', () => this.stop());
  }

  /** The rest of the body is dropped. */
  stop(): void {
    this.#isStopped = true;
    this.#body.clear();
    this.#splitter.rest.clear();
    this.#memory.release();
  }

  readOne(take: (message: unknown) => void): void {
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

  /** `take` gets null after the last message. */
  readMany(take: (message: unknown) => void): void {
    const splitter = this.#splitter;
    this.#request.on('data', (part: string) => {
      this.#read(splitter.add(part), take);
      this.#hold(splitter.rest.length);
    });
    this.#request.on('end', () => {
      if (splitter.rest.length > 0) this.#read([splitter.rest.take()], take);
      if (!this.#isStopped) take(null);
    });
  }

  #hold(bytes: number): void {
    if (bytes > BODY_BYTES_MAX) this.#refuse(TOO_LARGE);
    else this.#memory.buffered(bytes);
  }

  #read(texts: Iterable<string>, take: (message: unknown) => void): void {
    if (this.#isStopped) return;
    try {
      for (const text of texts) {
        const message = this.#decode(encodeJson(this.#method.request, text));
        if (message === null) return;
        take(message);
      }
    } catch (error) {
      if (!(error instanceof InvalidJson || error instanceof TooComplex)) throw error;
      this.#refuse({ code: status.INVALID_ARGUMENT, details: error.message });
    }
  }

  /** Null if the call has ended. */
  #decode(encoded: Buffer): unknown {
    const problem = this.#memory.admit(encoded);
    if (problem !== null) this.#refuse(problem);
    if (this.#isStopped) return null;
    try {
      return this.#method.definition.requestDeserialize(encoded);
    } catch {
      throw new InvalidJson('the request has a number above 2^53 - 1, or below its negative');
    }
  }
}

function jsonOf({ response, definition }: Method, value: unknown): string | Failure {
  try {
    const message = response.decode(definition.responseSerialize(value));
    return JSON.stringify(
      response.toObject(message, { longs: String, enums: String, bytes: String }),
    );
  } catch (error) {
    return internalError(definition.path, error);
  }
}

/** What the services use of a gRPC call. */
function callFields(request: IncomingMessage) {
  const peer = peerOf(request);
  return {
    metadata: metadataOf(request),
    cancelled: false,
    getPeer: () => peer,
    getDeadline: () => Infinity,
  };
}

/** Only the login of the user, and the name in its certificate. */
function metadataOf({ headers: { authorization }, socket }: IncomingMessage): Metadata {
  const shown = socket instanceof TLSSocket ? socket.getPeerX509Certificate() : undefined;
  const metadata = new Metadata();
  checkCaller(metadata, shown && certificateNames(shown), false);
  // Metadata refuses other characters, and no login has them.
  if (authorization !== undefined && /^[ -~]+$/.test(authorization)) {
    metadata.set('authorization', authorization);
  }
  return metadata;
}

function peerOf({ socket: { remoteAddress, remotePort } }: IncomingMessage): string {
  return `${remoteAddress}:${remotePort}`;
}
