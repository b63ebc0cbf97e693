/** One wait for a connection, across any number of dials. Its error says why each address has failed. */
import type { Addresses } from './session/addresses.js';
import { RelevoError } from './error.js';

export type Tried = Pick<Addresses, 'endpoints' | 'describeFailures'>;

export class ConnectWait {
  readonly #addresses: Tried;
  readonly #signal: AbortSignal | undefined;
  readonly #onEnd: (failure: RelevoError | null) => void;
  readonly #timer: NodeJS.Timeout;
  #rejectionsInARow = 0;

  /** `onEnd` gets null if a dial has succeeded. If `signal` is aborted already, the owner must call `cancel`. */
  constructor(
    addresses: Tried,
    timeoutMs: number,
    signal: AbortSignal | undefined,
    onEnd: (failure: RelevoError | null) => void,
  ) {
    this.#addresses = addresses;
    this.#signal = signal;
    this.#onEnd = onEnd;
    this.#timer = setTimeout(() => this.#timeOut(timeoutMs), timeoutMs);
    signal?.addEventListener('abort', this.cancel);
  }

  onConnected(): void {
    this.#end(null);
  }

  /** Ends the wait when all endpoints have rejected this client, because they would do so again. */
  onLost(reason: string, rejected: boolean): void {
    this.#rejectionsInARow = rejected ? this.#rejectionsInARow + 1 : 0;
    if (this.#rejectionsInARow < this.#addresses.endpoints.length) return;
    this.#end(new RelevoError('wrong-cluster', 'refused', reason));
  }

  readonly cancel = (): void => {
    const text = `connecting to ${this.#targets} was cancelled: ${this.#failures}`;
    this.#end(new RelevoError('cancelled', 'not-done', text));
  };

  get #targets(): string {
    return this.#addresses.endpoints.join(', ');
  }

  get #failures(): string {
    return this.#addresses.describeFailures() || 'no answer yet';
  }

  #timeOut(timeoutMs: number): void {
    const text = `no connection to ${this.#targets} within ${timeoutMs} ms: ${this.#failures}`;
    this.#end(new RelevoError('timeout', 'not-done', text));
  }

  #end(failure: RelevoError | null): void {
    clearTimeout(this.#timer);
    this.#signal?.removeEventListener('abort', this.cancel);
    this.#onEnd(failure);
  }
}
