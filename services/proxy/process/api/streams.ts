/**
 * Adapts the streams of Node.js to what a streaming handler takes: an iterable of requests, and `Responses`. gRPC and
 * the JSON gateway both use these adapters, so both have the same backpressure.
 */
import type { EventEmitter } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { CancelSignal } from '#library/index.js';
import type { Responses } from './handler.js';

/** After this many requests, other clients get a turn of the event loop. One packet can hold thousands of requests. */
const REQUESTS_PER_TURN = 32;
/** The output is full above this size. The writer must then count the memory of what it has written. */
const UNSENT_BYTES_MAX = 32 * 1024;
/** Our own event, because a stream emits `drain` only after it has reached its limit of messages. */
const ALL_SENT = 'all-sent';

/** Wraps a stream in object mode, which takes one encoded message with each write. */
export function adaptResponses(stream: Writable, signal: CancelSignal): Responses {
  let drained: Promise<void> | null = null;
  // The bytes written since the stream was last empty. The stream itself would buffer 16 messages of any size.
  let queuedBytes = 0;
  const isEmpty = (): boolean => stream.writableLength === 0;
  const isFull = (): boolean =>
    !signal.aborted && !isEmpty() && (stream.writableNeedDrain || queuedBytes > UNSENT_BYTES_MAX);
  const onSent = (): void => {
    if (drained !== null && isEmpty()) stream.emit(ALL_SENT);
  };
  const waitForRoom = async (): Promise<void> => {
    while (isFull()) await waitForAny(stream, ['drain', ALL_SENT], signal);
    drained = null;
  };
  return {
    write: (response) => {
      if (signal.aborted) return true;
      queuedBytes = (isEmpty() ? 0 : queuedBytes) + response.length;
      stream.write(response, onSent);
      return !isFull();
    },
    drained: () => {
      if (!isFull()) return Promise.resolve();
      drained ??= waitForRoom();
      return drained;
    },
  };
}

/**
 * Yields the requests until the stream or the call ends. Reading pauses while the client does not read its responses,
 * because each request may cause another response.
 */
export async function* readRequests(
  stream: Readable,
  responses: Responses,
  signal: CancelSignal,
): AsyncGenerator<Uint8Array> {
  let count = 0;
  while (!signal.aborted && !stream.readableEnded) {
    const request = stream.read() as Uint8Array | null;
    if (request === null) {
      await waitForAny(stream, ['readable', 'end'], signal);
      continue;
    }
    yield request;
    if (++count % REQUESTS_PER_TURN > 0) continue;
    await nextTurn();
    await responses.drained();
  }
}

/** Resolves at the first of these events, or at the end of the call. Leaves no listener. */
function waitForAny(
  emitter: EventEmitter,
  events: readonly string[],
  signal: CancelSignal,
): Promise<void> {
  return new Promise((resolve) => {
    const onEvent = (): void => {
      for (const event of events) emitter.off(event, onEvent);
      signal.removeEventListener('abort', onEvent);
      resolve();
    };
    for (const event of events) emitter.on(event, onEvent);
    signal.addEventListener('abort', onEvent);
  });
}
