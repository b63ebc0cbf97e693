/** A call of etcd's method Watch, with our own HTTP/2. */
import { status } from '@grpc/grpc-js';
import { METHODS } from '#core/api/methods.js';
import type { ClientConnection } from '#runtime/rpc/envelope/index.js';
import type { WatchCall, WatchCallEvents } from '../../over-etcd/watches/ports.js';
import { toErrorReply } from './failures.js';
import { createAuthHeaders } from './login.js';

/** A member that ends a watch without an error shuts down. With this status, the router resumes the watch elsewhere. */
const ENDED = { code: status.UNAVAILABLE, details: 'stream terminated' };

const toResult = (error: unknown) => toErrorReply(0, error, false);

export function openWatchCall(
  connection: ClientConnection,
  token: string,
  events: WatchCallEvents,
): WatchCall {
  const stream = connection.open(
    METHODS.Watch.path,
    { ...events, ended: (end) => events.ended(toResult(end.code === 0 ? ENDED : end)) },
    createAuthHeaders(token),
  );
  // `buffered` then gets the whole size of a response with its first frame.
  stream.bufferFactor = Infinity;
  let shouldRead = true;
  return {
    send: (request) => stream.write(request, null),
    read: (isReading) => {
      shouldRead = isReading;
      if (!isReading) stream.pause();
      // `resume` delivers at once, which the state machine does not expect.
      else
        queueMicrotask(() => {
          if (shouldRead) stream.resume();
        });
    },
    cancel: () => connection.end(stream, ENDED),
  };
}
