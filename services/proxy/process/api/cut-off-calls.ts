/**
 * Ends some calls while this proxy is *cut off* (without nodes or a leader for too long), so that clients try another
 * proxy. All other calls wait in the election queue.
 *
 * - Calls with the metadata `hasleader: true` get etcd's error. etcd's Go client sends this metadata with each
 *   keep-alive stream, and Kubernetes with each watch. etcd refuses such calls during every election, but here they
 *   wait for the new leader. Source: etcd's v3rpc/interceptor.go.
 * - Other keep-alive streams end too, because the lease would expire while these streams wait.
 * - Other watches end only if the proxy reaches no node. That is what clients see when a member of etcd is down.
 * - The Go client logs in before it opens a stream, so its login must not wait. The client retries the login by itself.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Method, MethodName } from '#core/api/methods.js';
import { RelevoError } from '#library/index.js';
import type { CutOffReason, RouterReport } from '../../types.js';
import { apiError } from './errors.js';
import type { AnyHandler, ApiCall } from './handler.js';

/**
 * Clients retry a call without `hasleader` at once. This delay prevents a busy loop if a client knows only one proxy.
 */
const REFUSAL_DELAY_MS = 250;

/** After exactly this text, etcd's Go client retries any call at its next endpoint (`isSafeRetryMutableRPC`). */
export const NO_CONNECTION_MESSAGE = 'there is no connection available';

/** The error of a call that was refused before its handler ran. gRPC may retry such a call by itself. */
export class RefusedCall extends RelevoError {
  constructor({ code, outcome, message }: RelevoError) {
    super(code, outcome, message);
  }
}

export class CutOffCalls {
  #hasLeader = false;
  #cutOffReason: CutOffReason | null = null;
  /** The open calls listen here for changes of the two fields above. */
  readonly #listeners = new Set<() => void>();
  readonly #endWatches: () => void;

  /** `endWatches` reports the progress of all watches, and then ends their streams. */
  constructor(endWatches: () => void) {
    this.#endWatches = endWatches;
  }

  get isCutOff(): boolean {
    return this.#cutOffReason !== null;
  }

  /** Updates the state from a report of the router. */
  follow(report: RouterReport): void {
    if (report.type === 'cut-off') this.#cutOffReason = report.reason;
    else if (report.type === 'no-leader') this.#hasLeader = false;
    else if (report.type === 'leader' || report.type === 'through-follower') this.#hasLeader = true;
    else return;
    for (const listener of this.#listeners) listener();
    // This is deferred, because the router is still handling its event.
    if (report.type === 'cut-off' && report.reason === 'no-node') queueMicrotask(this.#endWatches);
  }

  /** Returns a handler whose calls end as described at the top of this file. */
  guard({ name, responseStream }: Method, handler: AnyHandler): AnyHandler {
    // The error tells the client that nothing has happened, so a unary request is never ended after it was sent.
    // The exception is a login, which is safe to retry.
    if (!responseStream && name !== 'Authenticate') return handler;
    return (input, call, responses) =>
      this.#runUntilCutOff(name, call, () => handler(input, call, responses));
  }

  async #runUntilCutOff<Output>(
    name: MethodName,
    call: ApiCall,
    callHandler: () => Promise<Output>,
  ): Promise<Output> {
    if (call.requiresLeader !== true && this.#findError(name, call) !== null) {
      await sleep(REFUSAL_DELAY_MS);
      if (call.signal.aborted) throw apiError('cancelled');
    }
    const refusal = this.#findError(name, call);
    if (refusal !== null) throw new RefusedCall(refusal);
    // A watch without `hasleader` is ended by `endWatches`, which first reports the watch's progress.
    if (name === 'Watch' && call.requiresLeader !== true) return callHandler();
    return new Promise((resolve, reject) => {
      this.#listen(call, () => {
        const error = this.#findError(name, call);
        if (error !== null) reject(error);
      });
      callHandler().then(resolve, reject);
    });
  }

  /**
   * Returns the error that ends this call now, or null if the call may continue. Only the Go client sends `apiVersion`.
   */
  #findError(name: MethodName, { requiresLeader, apiVersion }: ApiCall): RelevoError | null {
    if (this.#cutOffReason === null) return null;
    if (requiresLeader === true) return apiError('leader-required');
    const mustEnd =
      name === 'LeaseKeepAlive' ||
      (name === 'Authenticate' && apiVersion !== undefined) ||
      ((name === 'Watch' || name === 'Observe') && this.#cutOffReason === 'no-node');
    return mustEnd ? apiError('cut-off', NO_CONNECTION_MESSAGE) : null;
  }

  /** Whether a unary call must not be sent yet, because it could not be ended afterwards. */
  mustWaitForLeader({ requiresLeader }: ApiCall): boolean {
    return requiresLeader === true && !this.#hasLeader;
  }

  /** Resolves when there is a leader. Rejects with a RelevoError if the proxy is cut off, or the call ends. */
  waitForLeader(call: ApiCall): Promise<void> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        if (this.#hasLeader) resolve();
        else if (this.isCutOff) reject(apiError('leader-required'));
      };
      call.signal.addEventListener('abort', () => reject(apiError('cancelled')));
      this.#listen(call, check);
      check();
    });
  }

  /** Adds a listener until the end of the call. */
  #listen({ signal }: ApiCall, listener: () => void): void {
    if (signal.aborted) return;
    this.#listeners.add(listener);
    signal.addEventListener('abort', () => this.#listeners.delete(listener));
  }
}
