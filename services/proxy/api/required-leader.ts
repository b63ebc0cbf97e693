/**
 * Calls with the metadata `hasleader: true` fail while this proxy knows no leader, so that their clients try another proxy. etcd's Go
 * client sends it with each keep-alive stream, and Kubernetes with each watch. etcd refuses such calls during every election. Here they
 * wait for a short one. Source: etcd's v3rpc/interceptor.go.
 */
import type { RouterReport } from '../core/types.js';
import type { Endpoint } from './dispatch.js';
import { apiError } from './errors.js';
import type { ApiCall, Responses, UnaryHandler } from './handler.js';

/** Longer than an election with the default timers. etcd ends its streams after 2 to 3 s. */
const ELECTION_MS_MAX = 2_500;

type StreamHandler<Input> = (input: Input, call: ApiCall, responses: Responses) => Promise<void>;

export class RequiredLeader {
  #state: 'known' | 'awaited' | 'missing' = 'known';
  #timer: NodeJS.Timeout | undefined;
  /** They are called when the state becomes `known` or `missing`. */
  readonly #listeners = new Set<() => void>();

  constructor() {
    this.#await();
  }

  /** Takes each report of the router. */
  follow({ type }: RouterReport): void {
    if (type === 'no-leader') this.#await();
    else if (type === 'leader' || type === 'through-follower') this.#settle('known');
  }

  guard(endpoint: Endpoint): Endpoint {
    switch (endpoint.kind) {
      case 'unary':
        return { ...endpoint, handle: this.#unary(endpoint.handle) };
      case 'serverStream':
        return { ...endpoint, handle: this.#stream(endpoint.handle) };
      case 'duplex':
        return { ...endpoint, handle: this.#stream(endpoint.handle) };
    }
  }

  /** The error says that nothing has happened. So a request is not sent before there is a leader, and is not ended afterwards. */
  #unary(handle: UnaryHandler): UnaryHandler {
    return (request, call) =>
      call.requiresLeader !== true || this.#state === 'known'
        ? handle(request, call)
        : this.#untilKnown(call).then(() => handle(request, call));
  }

  #stream<Input>(handle: StreamHandler<Input>): StreamHandler<Input> {
    return (input, call, responses) => {
      if (call.requiresLeader !== true) return handle(input, call, responses);
      if (this.#state === 'missing') return Promise.reject(apiError('leader-required'));
      return new Promise((resolve, reject) => {
        this.#listen(call, () => {
          if (this.#state === 'missing') reject(apiError('leader-required'));
        });
        handle(input, call, responses).then(resolve, reject);
      });
    };
  }

  #untilKnown(call: ApiCall): Promise<void> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        if (this.#state === 'known') resolve();
        if (this.#state === 'missing') reject(apiError('leader-required'));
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

  #await(): void {
    this.#state = 'awaited';
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#settle('missing'), ELECTION_MS_MAX).unref();
  }

  #settle(state: 'known' | 'missing'): void {
    this.#state = state;
    clearTimeout(this.#timer);
    for (const listener of this.#listeners) listener();
  }
}
