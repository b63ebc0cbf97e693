/**
 * Runs one call of the JSON gateway: reads the JSON of the requests within the memory limits of the server, calls the
 * endpoint's handler, and writes the responses as JSON. HTTP requests, WebSockets and the dashboard all use this
 * module.
 */
import { Readable, Writable } from 'node:stream';
import {
  joined,
  LongMessage,
  type EncodedMessage,
} from '#runtime/rpc/transport/encoded-message.js';
import type { Endpoint } from '../dispatch.js';
import { toApiFailure } from '../errors.js';
import { HAS_LEADER, OpenCall, REQUEST_ID } from '../open-call.js';
import { readRequests, adaptResponses } from '../streams.js';
import { identifyCaller, readDeadline, readMetadata } from './headers.js';
import { toJson, toJsonChunks, UNSPLIT_BYTES_MAX } from './json-responses.js';
import { RequestReader, type RequestSource } from './request-reader.js';
import type { Failure, Output } from './responses.js';

/** The input, output and limits of one call. */
export interface Exchange extends RequestSource {
  readonly endpoint: Endpoint;
  readonly output: Output;
  /** The origins of the web pages that may call the API (the setting CORS). */
  readonly origins: readonly string[];
}

/** Starts the call. Its responses and errors go to `exchange.output`. */
export function answerCall(exchange: Exchange): void {
  const { endpoint, request, response, output } = exchange;
  let call: OpenCall;
  try {
    const requestIds = readMetadata(request, REQUEST_ID);
    const hasLeader = request.headers[`grpc-metadata-${HAS_LEADER}`];
    const caller = identifyCaller(request, exchange.origins);
    call = new OpenCall(caller, readDeadline(request), requestIds, hasLeader);
  } catch (error) {
    output.refuse(toApiFailure(error));
    return;
  }

  response.once('close', () => call.end());
  if (endpoint.kind !== 'unary') {
    answerStream(exchange, endpoint, call);
    return;
  }

  const reader = new RequestReader(exchange, endpoint.method, (failure) => output.refuse(failure));
  reader.readOne((message) => {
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

  const reader = new RequestReader(exchange, endpoint.method, end);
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
