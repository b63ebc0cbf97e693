/**
 * Reserves the memory for a response of etcd as soon as its length is known. etcd sends each response as one message of
 * any size, so the proxy must cancel a call whose response does not fit.
 */
import type { ClientMemory } from '#core/memory/client-memory.js';
import type { Caller } from '#core/envelope/frames.js';
import type { KnownCaller } from '#runtime/rpc/caller.js';
import { SMALL_BYTES_MAX } from '../../api/index.js';
import { apiError } from '../api/errors.js';
import { PAGE_BYTES_MAX } from '../../over-etcd/range-pages.js';
import { responseDroppedError, type ReserveMemory } from '../api/unread-responses.js';
import { collectGarbage } from '#runtime/lifecycle/heap-growth.js';

/** Makes a call. `tryReserve` gets the size of the arriving response, and cancels the call by returning false. */
type LimitedCall = (tryReserve: (bytes: number) => boolean) => Promise<Uint8Array>;

/** A response above this fraction of the pool may not fit beside the garbage of earlier responses. */
const HUGE_FRACTION = 1 / 8;

/** Collects garbage before a huge response fills its buffer. The buffer fills too fast for the periodic collection. */
export function collectBeforeHuge(pool: ClientMemory, call: LimitedCall): LimitedCall {
  return (tryReserve) =>
    call((bytes) => {
      if (!tryReserve(bytes)) return false;
      if (bytes > pool.bytesMax * HUGE_FRACTION) collectGarbage();
      return true;
    });
}

/** The caller of a read. This object carries the read's reservation through the router to the member that answers. */
export class ReadingCaller implements KnownCaller {
  readonly address: string;
  readonly connection: string;
  readonly token: Caller['token'];
  /** Whether the read fails if its response exceeds `PAGE_BYTES_MAX`. */
  readonly #hasPageLimit: boolean;
  readonly #reserve: ReserveMemory;
  #attemptCount = 0;
  #reserveError: unknown = null;

  constructor(
    { address, connection = address, token }: KnownCaller,
    reserve: ReserveMemory,
    hasPageLimit: boolean,
  ) {
    this.#hasPageLimit = hasPageLimit;
    this.address = address;
    this.connection = connection;
    this.token = token;
    this.#reserve = reserve;
  }

  /** Makes one attempt. The router ignores the responses to earlier attempts, so those responses get no more memory. */
  receive(call: LimitedCall): Promise<Uint8Array> {
    const attempt = ++this.#attemptCount;
    return call((bytes) => {
      if (attempt !== this.#attemptCount) return false;
      try {
        if (this.#hasPageLimit && bytes > PAGE_BYTES_MAX) throw apiError('response-too-large');
        this.#reserve(bytes, /* isComplete */ true);
        return true;
      } catch (error) {
        this.#reserveError = error;
        return false;
      }
    });
  }

  /** Throws why the read has failed: the error of the reservation if the reservation has failed, or else `error`. */
  rethrow(error: unknown): never {
    throw this.#reserveError ?? error;
  }
}

/**
 * A write cannot wait and start again, so its response may take any free memory. Rejects if the free memory is not
 * enough.
 */
export async function receiveWriteResponse(
  pool: ClientMemory,
  call: LimitedCall,
): Promise<Uint8Array> {
  const memory = pool.open({ address: 'etcd' }, 'responses');
  const response = { isDropped: false };
  try {
    const limitedCall = collectBeforeHuge(pool, call);
    return await limitedCall((bytes) => {
      if (bytes <= Math.max(SMALL_BYTES_MAX, memory.bytes)) return true;
      response.isDropped = pool.bytes - memory.bytes + bytes > pool.grantBytesMax;
      if (!response.isDropped) memory.resize(bytes);
      return !response.isDropped;
    });
  } catch (error) {
    throw response.isDropped ? responseDroppedError() : error;
  } finally {
    memory.release();
  }
}
