/**
 * Keeps large responses from exhausting the proxy's memory. Both back ends run their reads through it. A read reserves
 * memory while its response grows. If there is none, the read is abandoned, waits, and starts again. The pure
 * `ResponseMemory` decides which reads must wait (docs/decisions/large-responses.md).
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { getHeapStatistics } from 'node:v8';
import type { EncodedMessage } from '../../../../runtime/rpc/transport/encoded-message.js';
import { hasCode, RelevoError } from '../../../client/index.js';
import { Claim, ResponseMemory, SMALL_BYTES_MAX } from '../core/index.js';
import { apiError } from '../errors.js';
import type { ApiCall } from '../handler.js';
import { UnreadEvents } from './unread-events.js';

const BACKEND_RETRY_DELAY_MS = 100;
/**
 * The largest response is etcd's limit, or the size of the heap if that is less. A node's data fills at most half of
 * its heap, so with equal heaps only a transaction that reads the same keys many times reaches this size.
 */
const RESPONSE_BYTES_MAX = Math.min(2 ** 31 - 1, getHeapStatistics().heap_size_limit);
const TOO_LARGE_MESSAGE = `the response has more than ${RESPONSE_BYTES_MAX} bytes, the most that this proxy can hold; read it in pages`;

/** Ends an attempt to read. The next attempt waits until `bytes` are free. */
class NoRoom extends Error {
  constructor(readonly bytes: number) {
    super('there is no memory for the response now');
  }
}

/**
 * Reserves memory for a response that has this size so far. `isComplete` is false if it will grow. Throws if there is
 * no room, and the caller must let that error end its attempt.
 */
export type ReserveMemory = (bytes: number, isComplete: boolean) => void;

export class UnreadResponses {
  readonly memory = new ResponseMemory();
  readonly events = new UnreadEvents();
  /** Responses that were just read. `hold` takes over their memory, so that no waiting read gets it in between. */
  readonly #awaitingHold = new Map<EncodedMessage, Claim>();

  /** Whether memory is scarce. The server then ends the calls of clients that read nothing. */
  get isScarce(): boolean {
    return this.memory.isScarce || this.events.isScarce;
  }

  /**
   * Calls `attempt` until its response has room. An attempt must have no side effects. Rejects with the error of an
   * attempt, or if the call ends while it waits.
   */
  async read<Response extends EncodedMessage>(
    call: ApiCall,
    attempt: (reserve: ReserveMemory) => Promise<Response>,
  ): Promise<Response> {
    const claim = new Claim(call.caller);
    const reserve: ReserveMemory = (bytes, isComplete) => {
      if (bytes > RESPONSE_BYTES_MAX) throw apiError('response-too-large', TOO_LARGE_MESSAGE);
      // Ask for twice the size so far, so that a growing response restarts only a few times.
      if (!this.memory.grow(claim, bytes)) throw new NoRoom(isComplete ? bytes : 2 * bytes);
    };
    try {
      for (;;) {
        try {
          const response = await attempt(reserve);
          reserve(response.length, true);
          return this.#keepForHold(response, claim);
        } catch (error) {
          if (error instanceof NoRoom) await this.#waitForMemory(claim, error.bytes, call);
          else if (hasCode(error, 'response-must-wait')) await this.#waitForBackend(claim, call);
          else throw error;
        }
      }
    } catch (error) {
      this.memory.release(claim);
      throw error;
    }
  }

  /** Runs a stream that holds up to `bytes` at a time, when there is room for that. */
  async stream<Result>(call: ApiCall, bytes: number, run: () => Promise<Result>): Promise<Result> {
    const claim = new Claim(call.caller);
    try {
      if (!this.memory.grow(claim, bytes)) await this.#waitForMemory(claim, bytes, call);
      return await run();
    } finally {
      this.memory.release(claim);
    }
  }

  /** Counts a response until its call ends. */
  hold(response: EncodedMessage, { caller, signal }: ApiCall): void {
    if (response.length <= SMALL_BYTES_MAX || signal.aborted) return;
    const claim = this.#awaitingHold.get(response) ?? new Claim(caller);
    this.#awaitingHold.delete(response);
    this.memory.force(claim, response.length);
    signal.addEventListener('abort', () => this.memory.release(claim));
  }

  #keepForHold<Response extends EncodedMessage>(response: Response, claim: Claim): Response {
    if (response.length <= SMALL_BYTES_MAX) {
      this.memory.release(claim);
      return response;
    }
    this.#awaitingHold.set(response, claim);
    // Free the memory if `hold` has not taken it over in this turn of the event loop.
    setImmediate(() => {
      if (this.#awaitingHold.delete(response)) this.memory.release(claim);
    });
    return response;
  }

  /**
   * Waits because the back end is receiving too many large responses. Infinity asks for the single slot that has no
   * size limit, so such reads retry one after the other.
   */
  async #waitForBackend(claim: Claim, call: ApiCall): Promise<void> {
    await this.#waitForMemory(claim, Infinity, call);
    await sleep(BACKEND_RETRY_DELAY_MS);
  }

  #waitForMemory(claim: Claim, bytes: number, { signal }: ApiCall): Promise<void> {
    return new Promise((resolve, reject) => {
      const cancel = (): void => reject(new RelevoError('cancelled', 'not-done', 'cancelled'));
      if (signal.aborted) {
        cancel();
        return;
      }
      signal.addEventListener('abort', cancel);
      this.memory.wait(claim, bytes, () => {
        signal.removeEventListener('abort', cancel);
        resolve();
      });
    });
  }
}
