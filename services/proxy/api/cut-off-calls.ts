/**
 * Ends calls while this proxy is cut off (core/cut-off.ts), so that their clients try another proxy. All other calls wait in the queue.
 *
 * - Calls with the metadata `hasleader: true` get etcd's error. etcd's Go client sends it with each keep-alive stream, and Kubernetes
 *   with each watch. etcd refuses such calls during every election; here they wait for its end. Source: etcd's v3rpc/interceptor.go.
 * - Other keep-alive streams end too, because the lease would expire while they wait.
 * - Other watches end only if the proxy reaches no node. That is what clients see when a member of etcd is down.
 * - The Go client logs in before it opens a stream, so its login must not wait. It repeats the login by itself.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { MethodName } from '../../../core/api/methods.js';
import { RelevoError } from '../../client/index.js';
import type { CutOffReason, RouterReport } from '../core/types.js';
import type { Endpoint } from './dispatch.js';
import { apiError } from './errors.js';
import type { ApiCall, Responses, UnaryHandler } from './handler.js';

/** Clients repeat a call without `hasleader` at once. This delay keeps those that know no other proxy from spinning. */
const REFUSAL_DELAY_MS = 250;

/** After exactly this text, etcd's Go client repeats any call at its next endpoint (`isSafeRetryMutableRPC` in retry.go). */
const CUT_OFF = 'there is no connection available';

type Handler<Input, Output> = (
  input: Input,
  call: ApiCall,
  responses: Responses,
) => Promise<Output>;

/** The error of a call that was not begun. So gRPC may repeat it by itself. */
export class NotBegun extends RelevoError {
  constructor({ code, outcome, message }: RelevoError) {
    super(code, outcome, message);
  }
}

export class CutOffCalls {
  #hasLeader = false;
  #reason: CutOffReason | null = null;
  /** They are called after each change. */
  readonly #listeners = new Set<() => void>();
  readonly #endWatches: () => void;

  /** `endWatches`: tells all watches how far they are, and then ends their streams. */
  constructor(endWatches: () => void) {
    this.#endWatches = endWatches;
  }

  get isCutOff(): boolean {
    return this.#reason !== null;
  }

  /** Takes each report of the router. */
  follow(report: RouterReport): void {
    if (report.type === 'cut-off') this.#reason = report.reason;
    else if (report.type === 'no-leader') this.#hasLeader = false;
    else if (report.type === 'leader' || report.type === 'through-follower') this.#hasLeader = true;
    else return;
    for (const listener of this.#listeners) listener();
    // Later, because the router is still handling its event.
    if (report.type === 'cut-off' && report.reason === 'no-node') queueMicrotask(this.#endWatches);
  }

  guard(endpoint: Endpoint): Endpoint {
    const { name } = endpoint.method;
    switch (endpoint.kind) {
      case 'unary':
        return { ...endpoint, handle: this.#unary(name, endpoint.handle) };
      case 'serverStream':
        return { ...endpoint, handle: this.#ending(name, endpoint.handle) };
      case 'duplex':
        return { ...endpoint, handle: this.#ending(name, endpoint.handle) };
    }
  }

  /** The error says that nothing has happened. So a request is not sent before there is a leader, and only a login is ended later. */
  #unary(name: MethodName, handle: UnaryHandler): UnaryHandler {
    if (name === 'Authenticate')
      return (request, call) => this.#run(name, call, () => handle(request, call));
    return (request, call) =>
      call.requiresLeader !== true || this.#hasLeader
        ? handle(request, call)
        : this.#untilLeader(call).then(() => handle(request, call));
  }

  #ending<Input>(name: MethodName, handle: Handler<Input, void>): Handler<Input, void> {
    return (input, call, responses) => this.#run(name, call, () => handle(input, call, responses));
  }

  async #run<Output>(
    name: MethodName,
    call: ApiCall,
    begin: () => Promise<Output>,
  ): Promise<Output> {
    if (call.requiresLeader !== true && this.#errorFor(name, call) !== null) {
      await sleep(REFUSAL_DELAY_MS);
      if (call.signal.aborted) throw apiError('cancelled');
    }
    const refusal = this.#errorFor(name, call);
    if (refusal !== null) throw new NotBegun(refusal);
    if (name === 'Watch' && call.requiresLeader !== true) return begin();
    return new Promise((resolve, reject) => {
      this.#listen(call, () => {
        const error = this.#errorFor(name, call);
        if (error !== null) reject(error);
      });
      begin().then(resolve, reject);
    });
  }

  /** Null: the call may go on. */
  #errorFor(name: MethodName, { requiresLeader, apiVersion }: ApiCall): RelevoError | null {
    if (this.#reason === null) return null;
    if (requiresLeader === true) return apiError('leader-required');
    const ends =
      name === 'LeaseKeepAlive' ||
      (name === 'Authenticate' && apiVersion !== undefined) ||
      ((name === 'Watch' || name === 'Observe') && this.#reason === 'no-node');
    return ends ? apiError('cut-off', CUT_OFF) : null;
  }

  #untilLeader(call: ApiCall): Promise<void> {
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

  /** Until the end of the call. */
  #listen({ signal }: ApiCall, listener: () => void): void {
    if (signal.aborted) return;
    this.#listeners.add(listener);
    signal.addEventListener('abort', () => this.#listeners.delete(listener));
  }
}
