/**
 * Keeps large responses within the memory for clients. Both back ends run their reads through this class. A client gets
 * a response as one message, so the proxy holds the whole response until the client has read it.
 *
 * A read reserves memory while its response grows. If no memory is free, the read is abandoned, waits, and starts again
 * (docs/decisions.md#large-responses).
 */
import { Status } from '#core/api/errors.js';
import type { ClientMemory, Reservation } from '#core/memory/client-memory.js';
import type { EncodedMessage } from '#runtime/rpc/transport/encoded-message.js';
import type { RelevoError } from '#library/index.js';
import { OutputMemory, SMALL_BYTES_MAX } from '../../api/index.js';
import { apiError, statusError } from './errors.js';
import type { ApiCall } from './handler.js';

/** etcd's limit for a response. */
const RESPONSE_BYTES_MAX = 2 ** 31 - 1;
/** A download has eight messages in flight, of 256 KiB or one large value each. */
const DOWNLOAD_BYTES = 8 * 1024 * 1024;

/** Ends an attempt to read. The next attempt waits until `bytes` are free. */
class NoRoom extends Error {
  constructor(readonly bytes: number) {
    super('there is no memory for the response now');
  }
}

/**
 * Reserves memory for a response that has this size so far. `isComplete` is false if the response will grow. Throws if
 * there is no room, and the caller must let that error end its attempt.
 */
export type ReserveMemory = (bytes: number, isComplete: boolean) => void;

export class UnreadResponses {
  readonly pool: ClientMemory;
  /**
   * Responses that were just read. `hold` takes over their memory, so that no waiting read gets that memory in between.
   */
  readonly #awaitingHold = new Map<EncodedMessage, OutputMemory>();

  constructor(pool: ClientMemory) {
    this.pool = pool;
  }

  /**
   * Calls `attempt` until its response has room. An attempt must have no side effects. Rejects with the error of an
   * attempt, or if the call ends while the read waits for memory.
   */
  async read<Response extends EncodedMessage>(
    call: ApiCall,
    attempt: (reserve: ReserveMemory) => Promise<Response>,
  ): Promise<Response> {
    const memory = new OutputMemory(this.pool, call.caller);
    const reserve: ReserveMemory = (bytes, isComplete) => growOrThrow(memory, bytes, isComplete);
    try {
      for (;;) {
        const responseOrBytes = await tryAttempt(attempt, reserve);
        if (typeof responseOrBytes !== 'number') return this.#keepForHold(responseOrBytes, memory);
        await waitForMemory(memory, responseOrBytes, call);
      }
    } catch (error) {
      memory.release();
      throw error;
    }
  }

  /**
   * Runs a download, which is a stream of messages such as a snapshot, when there is room for the messages in flight.
   */
  async download<Result>(call: ApiCall, run: () => Promise<Result>): Promise<Result> {
    const memory = this.pool.open(call.caller, 'responses');
    try {
      await waitForMemory(memory, DOWNLOAD_BYTES, call);
      return await run();
    } finally {
      memory.release();
    }
  }

  /**
   * Counts a response until its call ends. Throws a RelevoError if the response does not come from `read`, and does not
   * fit.
   */
  hold(response: EncodedMessage, { caller, signal }: ApiCall): void {
    if (response.length <= SMALL_BYTES_MAX || signal.aborted) return;
    const memory = this.#awaitingHold.get(response) ?? new OutputMemory(this.pool, caller);
    signal.addEventListener('abort', () => memory.release());
    if (this.#awaitingHold.delete(response) || memory.tryGrow(response.length)) return;
    // The response of a write cannot be made again, so that response may exceed the client's share of the memory.
    if (this.pool.bytes + response.length > this.pool.grantBytesMax) throw responseDroppedError();
    memory.resize(response.length);
  }

  #keepForHold<Response extends EncodedMessage>(
    response: Response,
    memory: OutputMemory,
  ): Response {
    if (response.length <= SMALL_BYTES_MAX) {
      memory.release();
      return response;
    }
    memory.resize(response.length);
    this.#awaitingHold.set(response, memory);
    // Free the memory if `hold` has not taken the memory over in this turn of the event loop.
    setImmediate(() => {
      if (this.#awaitingHold.delete(response)) memory.release();
    });
    return response;
  }
}

/** The error for a request that cannot be repeated, and whose response does not fit. */
export function responseDroppedError(): RelevoError {
  const text =
    'the request was carried out, but the proxy has no memory for its response; ' +
    'ask for less at a time, or give the proxy more memory (MAX_MEMORY)';
  return statusError(Status.unknown, text, 'unknown');
}

/**
 * Resolves with the response, or with the bytes to wait for. A waiting read must refer neither to the response nor to
 * the error, whose stack keeps the parts of the attempt alive.
 */
async function tryAttempt<Response extends EncodedMessage>(
  attempt: (reserve: ReserveMemory) => Promise<Response>,
  reserve: ReserveMemory,
): Promise<Response | number> {
  try {
    const response = await attempt(reserve);
    reserve(response.length, true);
    return response;
  } catch (error) {
    if (error instanceof NoRoom) return error.bytes;
    throw error;
  }
}

function growOrThrow(memory: OutputMemory, bytes: number, isComplete: boolean): void {
  if (bytes <= SMALL_BYTES_MAX) return;
  const bytesMax = Math.min(RESPONSE_BYTES_MAX, memory.bytesMax);
  if (bytes > bytesMax) {
    const text =
      `the response has more than ${bytesMax} bytes, the most that this proxy can hold; ` +
      'read it in pages, or give the proxy more memory (MAX_MEMORY)';
    throw apiError('response-too-large', text);
  }
  if (memory.tryGrow(bytes)) return;
  // Doubling makes a growing response restart only a few times. The doubling stops at half of the limit, because more
  // memory may never be free.
  const doubledBytes = Math.min(2 * bytes, Math.floor(bytesMax / 2));
  throw new NoRoom(isComplete ? bytes : Math.max(bytes, doubledBytes));
}

function waitForMemory(
  memory: Pick<Reservation, 'wait'>,
  bytes: number,
  { signal }: ApiCall,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const cancel = (): void => reject(apiError('cancelled'));
    if (signal.aborted) {
      cancel();
      return;
    }
    signal.addEventListener('abort', cancel);
    memory.wait(bytes, () => {
      signal.removeEventListener('abort', cancel);
      resolve();
    });
  });
}
