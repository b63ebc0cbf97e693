/** Runs requests when `CallTurns` lets them. */
import type { Method } from '../../../../core/api/methods.js';
import { RelevoError } from '../../../client/index.js';
import { CallTurns } from '../core/index.js';
import { apiError } from '../errors.js';
import type { ApiCall } from '../handler.js';

const TOO_MANY = 'too many requests of this connection wait in the proxy; send fewer at a time';
/** Enough to fill the batches of the leader. */
const RUNNING_MAX = 256;

export class Turns {
  readonly #byMethod = new Map<Method, CallTurns>();
  readonly #runningMax: number;
  readonly #per: 'connection' | 'address';

  /** `per` address: all connections of an address count as one. */
  constructor(runningMax = RUNNING_MAX, per: 'connection' | 'address' = 'connection') {
    this.#runningMax = runningMax;
    this.#per = per;
  }

  /**
   * Calls `send` at the turn of this call's connection. Rejects with a RelevoError if the call ends while it waits. A call that has
   * ended before gets its turn, so that it can clean up.
   */
  async run<Result>(method: Method, call: ApiCall, send: () => Promise<Result>): Promise<Result> {
    const connection = call.caller[this.#per];
    if (connection === undefined) return send();
    let turns = this.#byMethod.get(method);
    if (turns === undefined) this.#byMethod.set(method, (turns = new CallTurns(this.#runningMax)));
    if (!turns.begin(connection)) await turnOf(turns, connection, call);
    try {
      return await send();
    } finally {
      turns.finished(connection);
    }
  }
}

function turnOf(turns: CallTurns, connection: string, { signal }: ApiCall): Promise<void> {
  return new Promise((resolve, reject) => {
    const start = (): void => {
      signal.removeEventListener('abort', cancel);
      resolve();
    };
    const cancel = (): void => {
      if (turns.cancel(connection, start))
        reject(new RelevoError('cancelled', 'not-done', 'cancelled'));
    };
    if (turns.wait(connection, start)) signal.addEventListener('abort', cancel);
    else reject(apiError('overloaded', TOO_MANY));
  });
}
