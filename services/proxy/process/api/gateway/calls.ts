/**
 * Runs one call of the JSON gateway: takes its requests from a reader (request-readers.ts), calls the endpoint's
 * handler, and writes the responses as JSON. HTTP requests, WebSockets and the dashboard all use this module.
 */
import { Readable, Writable } from 'node:stream';
import { tokenIn, type KnownCaller } from '#runtime/rpc/caller.js';
import { peerOf } from '#runtime/rpc/limits/port-memory.js';
import { callerNames } from '#runtime/tls/index.js';
import {
  joined,
  LongMessage,
  type EncodedMessage,
} from '#runtime/rpc/transport/encoded-message.js';
import type { Endpoint } from '../dispatch.js';
import { toApiFailure } from '../errors.js';
import { HAS_LEADER, OpenCall, REQUEST_ID } from '../open-call.js';
import { readRequests, adaptResponses } from '../streams.js';
import type { Exchange } from './exchange.js';
import { readDeadline, readAuthorization, readMetadata, usesCertificate } from './headers.js';
import { toJson, toJsonChunks, UNSPLIT_BYTES_MAX } from './json-responses.js';
import { SingleRequestReader, StreamRequestReader, type RequestReader } from './request-readers.js';
import type { Failure } from './responses.js';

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

  if (endpoint.kind === 'unary') answerUnary(exchange, endpoint, call);
  else answerStream(exchange, endpoint, call);
}

function answerUnary(
  exchange: Exchange,
  endpoint: Extract<Endpoint, { kind: 'unary' }>,
  call: OpenCall,
): void {
  const { output } = exchange;
  const refuse = (failure: Failure): void => output.refuse(failure);
  const answer = (message: Uint8Array): void => {
    endpoint
      .handle(message, call)
      .then(async (encoded) => {
        if (encoded.length <= UNSPLIT_BYTES_MAX) output.send(formatResponse(endpoint, encoded));
        else await output.sendInChunks(formatInChunks(endpoint, encoded));
      })
      .catch((error: unknown) => refuse(toApiFailure(error)));
  };

  new SingleRequestReader(exchange, refuse, answer).start();
}

/** Runs a streaming call. Each response is sent as one JSON object. */
function answerStream(
  exchange: Exchange,
  endpoint: Exclude<Endpoint, { kind: 'unary' }>,
  call: OpenCall,
): void {
  const { output } = exchange;
  const results = new Writable({
    objectMode: true,
    write: (encoded: EncodedMessage, _encoding, done) => {
      output
        .sendResult(formatInChunks(endpoint, encoded), done)
        .catch((error: unknown) => output.endStream(toApiFailure(error)));
    },
  });
  const responses = adaptResponses(results, call);

  let reader: RequestReader;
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

  if (endpoint.kind === 'serverStream') {
    const answer = (message: Uint8Array): void =>
      endWhenSettled(endpoint.handle(message, call, responses));
    reader = new SingleRequestReader(exchange, end, answer);
    reader.start();
  } else {
    const messages = new Readable({ objectMode: true, read: () => exchange.body.resume() });
    reader = new StreamRequestReader(exchange, end, messages);
    reader.start();
    endWhenSettled(endpoint.handle(readRequests(messages, responses, call), call, responses));
  }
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
