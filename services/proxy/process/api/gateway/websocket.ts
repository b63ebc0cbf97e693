/**
 * Serves calls of the JSON gateway over a WebSocket, as etcd does. Browsers need this for streams in both directions,
 * such as Watch. One connection carries one call, with one message for each request and each response.
 */
import { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import type { WebSocket } from 'ws';
import { guardListeners, requestErrors } from '#runtime/rpc/request-errors.js';
import { findSlot } from '#runtime/rpc/limits/connection-limit.js';
import { answerCall, type Exchange } from './calls.js';
import { createCallMemory } from './request-reader.js';
import { RESULT_START, toErrorBody, writeChunks, type Output } from './responses.js';
import { countUnsent } from '#runtime/rpc/limits/port-memory.js';
import { countHttpCall } from '#runtime/telemetry/index.js';

/** The approximate memory that a chunk from the socket takes in addition to its bytes. */
const CHUNK_OVERHEAD_BYTES = 256;
/** The header of a client's ping or pong, with its mask (RFC 6455, 5.2). */
const CONTROL_HEADER_BYTES = 6;

type Handshake = Omit<Exchange, 'body' | 'response' | 'output'> & {
  readonly request: IncomingMessage;
};

/**
 * Returns a request class for `createServer` in which only the requests that pass `isWanted` are upgrades. Node.js
 * would otherwise hand over the connection of every request with the header `Upgrade`. But some clients offer HTTP/2 in
 * that way, and must get a normal response.
 */
export function restrictUpgrades(
  isWanted: (request: IncomingMessage) => boolean,
): typeof IncomingMessage {
  const upgradeRequests = new WeakSet<object>();
  class Request extends IncomingMessage {}
  Object.defineProperty(Request.prototype, 'upgrade', {
    get(this: IncomingMessage): boolean {
      return upgradeRequests.has(this) && isWanted(this);
    },
    set(this: IncomingMessage, isOffered: unknown) {
      if (isOffered === true) upgradeRequests.add(this);
      else upgradeRequests.delete(this);
    },
  });
  return Request;
}

/** Runs the call of a WebSocket whose handshake is complete. */
export function answerWebSocket(socket: WebSocket, handshake: Handshake): void {
  const { endpoint, request } = handshake;
  const fail = (error: unknown): void => {
    requestErrors.add('http', 'a WebSocket', error);
    socket.terminate();
  };
  // Mark the connection as busy, so that the server does not close the connection as idle.
  findSlot(request.socket)?.setIdle(false);
  socket.once('close', countHttpCall(request, handshake.limits.memory));
  const body = new Readable({ read: () => socket.resume() });
  guardListeners(socket, fail);
  guardListeners(body, fail);
  // Errors need no handling: `ws` itself closes the connection after an invalid frame.
  socket.on('error', () => undefined);
  const onMessageComplete = trackPartialMessage(socket, handshake);
  let hasAllRequests = false;
  socket.on('message', (message: Buffer) => {
    onMessageComplete();
    if (hasAllRequests) return;
    if (!body.push(message)) socket.pause();
    // Only a duplex call has more than one request.
    hasAllRequests = endpoint.kind !== 'duplex';
    if (hasAllRequests) body.push(null);
  });
  // Pongs must not pile up for a client that reads nothing.
  socket.on('ping', (data) => {
    if (socket.bufferedAmount === 0) socket.pong(data);
  });
  request.headers.authorization ??= readBearerToken(request);
  answerCall({ ...handshake, body, response: socket, output: createOutput(socket, handshake) });
}

/**
 * Counts a partly received message toward the memory limit. Call the returned function when the message is complete.
 */
function trackPartialMessage(socket: WebSocket, handshake: Handshake): () => void {
  const memory = createCallMemory(handshake, handshake.endpoint.method, () => socket.terminate());
  let bytes = 0;
  let lastChunkBytes = 0;
  handshake.request.socket.prependListener('data', ({ length }: Buffer) => {
    lastChunkBytes = length + CHUNK_OVERHEAD_BYTES;
    bytes += lastChunkBytes;
    memory.buffered(bytes);
  });
  socket.once('close', () => memory.release());
  // A chunk that has nothing but a ping or a pong is not kept, so it must not count.
  const onControlFrame = ({ length }: Buffer): void => {
    if (lastChunkBytes !== CONTROL_HEADER_BYTES + length + CHUNK_OVERHEAD_BYTES) return;
    bytes -= lastChunkBytes;
    lastChunkBytes = 0;
    memory.buffered(bytes);
  };
  socket.on('ping', onControlFrame).on('pong', onControlFrame);
  return () => {
    // The last chunk may have the beginning of the next message.
    bytes = lastChunkBytes;
    memory.buffered(bytes);
  };
}

/** A browser can set no header, so it gives its token as the subprotocols `Bearer, TOKEN`. */
function readBearerToken({ headers }: IncomingMessage): string | undefined {
  return /^Bearer, *(.+)$/.exec(headers['sec-websocket-protocol'] ?? '')?.[1];
}

function createOutput(socket: WebSocket, { limits, request }: Handshake): Output {
  // `fin` marks the last frame of a message. A client that does not read is dropped if memory is scarce.
  const write = (text: string, done: () => void, fin = true): void => {
    const release = countUnsent(limits, request.socket, Buffer.byteLength(text), () =>
      socket.terminate(),
    );
    socket.send(text, { fin }, (error) => {
      release();
      if (!error) done();
    });
  };
  const writeFrame = (text: string, done: () => void): void => write(text, done, false);
  const end = (text: string): void => write(text, () => socket.close());
  return {
    send: end,
    sendInChunks: (chunks) =>
      writeChunks(chunks, writeFrame).then(end, (error: unknown) => {
        socket.terminate();
        throw error;
      }),
    refuse: (failure) => end(JSON.stringify(toErrorBody(failure))),
    sendResult: async (format, done) =>
      write(`${await writeChunks(format(), writeFrame, RESULT_START)}}`, done),
    endStream: (failure) =>
      failure === null ? socket.close() : end(JSON.stringify({ error: toErrorBody(failure) })),
  };
}
