/** The wait of `Relevo.connect` for a connection, across any number of dials. Its error says why each has failed. */
import { RelevoError } from './error.js';
import type { Addresses } from './session/addresses.js';
import type { SearchView } from './session/session.js';

export class ConnectWait {
  /** Resolves with the first connection, or rejects with a RelevoError. */
  readonly result: Promise<void>;
  readonly #search: SearchView;
  #end: (failure?: RelevoError) => void = () => undefined;

  constructor(search: SearchView, addresses: Addresses, timeoutMs: number, signal?: AbortSignal) {
    this.#search = search;
    const fail = (code: 'cancelled' | 'timeout'): void => {
      const targets = addresses.endpoints.join(', ');
      const what =
        code === 'timeout'
          ? `no connection to ${targets} within ${timeoutMs} ms`
          : `connecting to ${targets} was cancelled`;
      const why = search.describeFailures() || 'no answer yet';
      this.#end(new RelevoError(code, 'not-done', `${what}: ${why}`));
    };
    const cancel = (): void => fail('cancelled');
    const timer = setTimeout(() => fail('timeout'), timeoutMs);
    signal?.addEventListener('abort', cancel);

    this.result = new Promise((resolve, reject) => {
      this.#end = (failure) => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', cancel);
        if (failure === undefined) resolve();
        else reject(failure);
      };
    });
    if (signal?.aborted) cancel();
  }

  /** Call it after each event of a connection. Endpoints that have all rejected this client would do so again. */
  check(): void {
    const { link, rejection } = this.#search;
    if (link !== null) this.#end();
    else if (rejection !== null) this.#end(new RelevoError('wrong-cluster', 'refused', rejection));
  }
}
