/** One wait for a connection, across any number of dials. Its error says why the last dial failed. */
import { RelevoError } from './error.js';

export class ConnectWait {
  readonly #endpoints: readonly string[];
  readonly #signal: AbortSignal | undefined;
  readonly #onEnd: (failure: RelevoError | null) => void;
  readonly #timer: NodeJS.Timeout;
  #lastReason = 'no answer yet';
  #rejectionsInARow = 0;

  /** `onEnd` gets null if a dial has succeeded. If `signal` is aborted already, the owner must call `cancel`. */
  constructor(
    endpoints: readonly string[],
    timeoutMs: number,
    signal: AbortSignal | undefined,
    onEnd: (failure: RelevoError | null) => void,
  ) {
    this.#endpoints = endpoints;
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
    this.#lastReason = reason;
    this.#rejectionsInARow = rejected ? this.#rejectionsInARow + 1 : 0;
    if (this.#rejectionsInARow < this.#endpoints.length) return;
    this.#end(new RelevoError('wrong-cluster', 'refused', reason));
  }

  readonly cancel = (): void => {
    const text = `connecting to ${this.#endpoints.join(', ')} was cancelled: ${this.#lastReason}`;
    this.#end(new RelevoError('cancelled', 'not-done', text));
  };

  #timeOut(timeoutMs: number): void {
    const text = `no connection to ${this.#endpoints.join(', ')} within ${timeoutMs} ms: ${this.#lastReason}`;
    this.#end(new RelevoError('timeout', 'not-done', text));
  }

  #end(failure: RelevoError | null): void {
    clearTimeout(this.#timer);
    this.#signal?.removeEventListener('abort', this.cancel);
    this.#onEnd(failure);
  }
}
