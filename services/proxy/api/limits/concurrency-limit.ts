/**
 * Limits how many requests of one method a connection has in flight, so that a busy client does not delay the others.
 * Unary endpoints and state machines send their requests through it. It adds promises and cancellation to the pure
 * `CallSlots`.
 */
import type { Method } from '../../../../core/api/methods.js';
import { RelevoError } from '../../../client/index.js';
import { CallSlots } from '../core/index.js';
import { apiError } from '../errors.js';
import type { ApiCall } from '../handler.js';

const TOO_MANY = 'too many requests of this connection wait in the proxy; send fewer at a time';
/** The default is large enough for one client to fill the batches of the leader. */
const RUNNING_MAX = 256;

export class ConcurrencyLimit {
  readonly #byMethod = new Map<Method, CallSlots>();
  readonly #runningMax: number;
  readonly #per: 'connection' | 'address';

  /** If `per` is `address`, all connections from one IP address share the limit. */
  constructor(runningMax = RUNNING_MAX, per: 'connection' | 'address' = 'connection') {
    this.#runningMax = runningMax;
    this.#per = per;
  }

  /**
   * Calls `send` when the call's connection has a free slot. Rejects with a RelevoError if too many requests wait, or
   * if the call ends while it waits. A call that had already ended still gets a slot, so that it can clean up.
   */
  async run<Result>(method: Method, call: ApiCall, send: () => Promise<Result>): Promise<Result> {
    const connection = call.caller[this.#per];
    // A connection of the JSON gateway has only one call at a time.
    if (connection === undefined) return send();
    let slots = this.#byMethod.get(method);
    if (slots === undefined) this.#byMethod.set(method, (slots = new CallSlots(this.#runningMax)));
    if (!slots.tryAcquire(connection)) await waitForSlot(slots, connection, call);
    try {
      return await send();
    } finally {
      slots.release(connection);
    }
  }
}

function waitForSlot(slots: CallSlots, connection: string, { signal }: ApiCall): Promise<void> {
  return new Promise((resolve, reject) => {
    const start = (): void => {
      signal.removeEventListener('abort', cancel);
      resolve();
    };
    const cancel = (): void => {
      if (slots.cancel(connection, start))
        reject(new RelevoError('cancelled', 'not-done', 'cancelled'));
    };
    if (slots.wait(connection, start)) signal.addEventListener('abort', cancel);
    else reject(apiError('overloaded', TOO_MANY));
  });
}
