/** Stands between `node:http2` and grpc-js, and decides when and whether grpc-js sees a new stream. */
import type { Http2Server, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { REQUEST_BYTES_MIN, type FairQueue } from '../../../core/admission/fair-queue.js';
import type { ClientMemory } from '../../../core/memory/client-memory.js';
import { hostOf } from '../caller.js';
import { ErrorCode } from '../http2/frames.js';
import { isGrpc } from '../http2/headers.js';
import { UNCOUNTED_BYTES_MAX } from '../limits/call-memory.js';
import { FRAME_OVERHEAD_BYTES, VIEW_BYTES_MIN } from '../limits/limit-interceptor.js';
import { reserveFor } from '../limits/port-memory.js';
import { requestErrors } from '../request-errors.js';
import { wrapNodeStream, type HttpExchange } from './http-bridge.js';

export interface StreamSource {
  /** The `host:port` of the client. */
  readonly peer: string;
  /** Serves the requests that are not gRPC. */
  readonly handleHttp: ((exchange: HttpExchange) => void) | undefined;
}

/** The memory of the call itself covers this many frames of one byte. */
const EARLY_BYTES_MAX = 128;
/** A call takes grpc-js far longer than a small request takes us. */
const CALL_BYTES = 24 * REQUEST_BYTES_MIN;

/** `sources` must have an entry for each session of the server. */
export function guardNewStreams(
  server: Http2Server,
  sources: WeakMap<object, StreamSource>,
  queue: FairQueue,
  memory: ClientMemory,
): void {
  const listeners = server.listeners('stream');
  server.removeAllListeners('stream');
  server.on('stream', (stream: ServerHttp2Stream, ...rest: unknown[]) => {
    stream.on('error', () => undefined);
    const source = stream.session && sources.get(stream.session);
    if (source !== undefined) countUnread(stream, source.peer, memory);
    const begin = (): void => {
      try {
        const [headers, , rawHeaders] = rest as [IncomingHttpHeaders, number, string[]];
        // grpc-js throws if it refuses an unknown method on a stream that the caller has already reset.
        if (stream.closed || stream.destroyed) stream.destroy();
        else if (source?.handleHttp !== undefined && !isGrpc(headers['content-type']))
          source.handleHttp(wrapNodeStream(stream, rawHeaders));
        else for (const listener of listeners) Reflect.apply(listener, server, [stream, ...rest]);
      } catch (error) {
        requestErrors.add('grpc', 'a new stream', error);
        stream.destroy();
      }
    };
    const ticket = queue.enter('other', hostOf(source?.peer ?? ''), 'new streams', CALL_BYTES);
    ticket.onTurn = () => {
      ticket.leave();
      begin();
    };
    if (!ticket.isWaiting) ticket.onTurn();
  });
}

/** Node fills the buffer of a stream that waits or is paused, up to its window. That may be two million frames of one byte. */
function countUnread(stream: ServerHttp2Stream, peer: string, memory: ClientMemory): void {
  const reservation = reserveFor(memory, peer, 'requests', () => {
    stream.close(ErrorCode.enhanceYourCalm);
    stream.destroy();
  });
  let frameCount = 0;
  const count = (change: number): void => {
    frameCount = stream.readableLength === 0 ? 0 : frameCount + change;
    const bytes = stream.readableLength + frameCount * FRAME_OVERHEAD_BYTES;
    reservation.resize(bytes > UNCOUNTED_BYTES_MAX ? bytes : 0);
  };
  // Frames arrive even before the event for the stream. This joins them, because their number is unknown.
  if (stream.readableLength > EARLY_BYTES_MAX) stream.unshift(stream.read());
  count(1);
  const push = stream.push.bind(stream);
  stream.push = (frame: Buffer | null): boolean => {
    const shouldCopy =
      frame !== null && frame.length < VIEW_BYTES_MIN && stream.readableFlowing !== true;
    const hasRoom = push(shouldCopy ? new Uint8Array(frame) : frame);
    count(1);
    return hasRoom;
  };
  // Unlike `on`, this does not start the flow.
  stream.prependListener('data', () => count(-1));
  stream.once('close', () => reservation.release());
}
