/** Runs the handler of a stream on streams of Node, which both transports have. */
import type { EventEmitter } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { CancelSignal } from '../../client/index.js';
import type { Responses } from './handler.js';

/** One packet can hold thousands of requests, which would keep all other clients waiting. */
const REQUESTS_AT_ONCE = 32;

/** `stream` has one object for each message. */
export function responsesTo(stream: Writable, signal: CancelSignal): Responses {
  let drained: Promise<void> | null = null;
  return {
    write: (response) => signal.aborted || stream.write(response),
    drained: () => {
      if (signal.aborted || !stream.writableNeedDrain) return Promise.resolve();
      drained ??= firstOf(stream, ['drain'], signal).then(() => {
        drained = null;
      });
      return drained;
    },
  };
}

/** Each request may cause a response, so a client that reads no responses can't go on sending. */
export async function* requestsFrom(
  stream: Readable,
  responses: Responses,
  signal: CancelSignal,
): AsyncGenerator<Uint8Array> {
  let count = 0;
  while (!signal.aborted && !stream.readableEnded) {
    const request = stream.read() as Uint8Array | null;
    if (request === null) {
      await firstOf(stream, ['readable', 'end'], signal);
      continue;
    }
    yield request;
    if (++count % REQUESTS_AT_ONCE > 0) continue;
    await nextTurn();
    await responses.drained();
  }
}

/** Resolves at the first of these events, or at the end of the call. It leaves no listener. */
function firstOf(
  emitter: EventEmitter,
  events: readonly string[],
  signal: CancelSignal,
): Promise<void> {
  return new Promise((resolve) => {
    const happened = (): void => {
      for (const event of events) emitter.off(event, happened);
      signal.removeEventListener('abort', happened);
      resolve();
    };
    for (const event of events) emitter.on(event, happened);
    signal.addEventListener('abort', happened);
  });
}
