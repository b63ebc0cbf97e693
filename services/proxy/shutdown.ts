/**
 * Decides how a proxy stops: what it waits for, in which order, and for how long.
 *
 *     serving -> draining -> leaving -> closed
 *
 * `begin` makes the first transition. `tick` makes each other one, when the state has nothing left to wait for, or at
 * its `endsAt`. The proxy's process and the simulator both run this state machine. Times are milliseconds on a
 * monotonic clock.
 */

type State =
  /** The proxy accepts calls. */
  | { readonly name: 'serving' }
  /** The router refuses each request that it has never sent. The proxy waits for the answers to the others. */
  | { readonly name: 'draining'; readonly endsAt: number }
  /** The proxy waits for the clients with a session in this process to leave. */
  | { readonly name: 'leaving'; readonly endsAt: number }
  /** The waiting is over. The owner closes all connections, which ends watches, keep-alives and waiting locks. */
  | { readonly name: 'closed' };

/** What a shutdown needs of its proxy. */
export interface ShutdownPorts {
  toRouter(event: { readonly type: 'stop' }): void;
  /** Whether the router still owes an answer. Running watches do not count. */
  hasOpenRequests(): boolean;
  /** Whether a request waits in the fair queue. */
  hasWaitingRequests(): boolean;
  /** Whether a connected client has its session in this process. Closing its stream makes its writes `unknown`. */
  hasLocalSessions(): boolean;
}

/** How often the owner calls `tick` during a shutdown. With polling, the end of a request needs to notify nobody. */
export const SHUTDOWN_TICK_MS = 5;
/** The limit for all states together. */
const SHUTDOWN_TIMEOUT_MS = 3_000;
/** The limit for `leaving`, because an idle client does not notice the shutdown. */
const LEAVE_TIMEOUT_MS = 500;

export class Shutdown {
  readonly #ports: ShutdownPorts;
  #state: State = { name: 'serving' };

  constructor(ports: ShutdownPorts) {
    this.#ports = ports;
  }

  get hasBegun(): boolean {
    return this.#state.name !== 'serving';
  }

  get isClosed(): boolean {
    return this.#state.name === 'closed';
  }

  /** Begins the shutdown. A second call does nothing. */
  begin(now: number): void {
    if (this.hasBegun) return;
    this.#startDraining(now + SHUTDOWN_TIMEOUT_MS);
    this.tick(now);
  }

  /** Makes all transitions that are due. */
  tick(now: number): void {
    if (this.#state.name === 'draining') {
      const { endsAt } = this.#state;
      if (this.#isDrained() || now >= endsAt) this.#startLeaving(now, endsAt);
    }

    if (this.#state.name === 'leaving') {
      const { endsAt } = this.#state;
      if (!this.#ports.hasLocalSessions() || now >= endsAt) this.#close();
    }
  }

  /** A request in the fair queue needs its refusal too. Without it, the client cannot know that nothing was done. */
  #isDrained(): boolean {
    return !this.#ports.hasOpenRequests() && !this.#ports.hasWaitingRequests();
  }

  #startDraining(endsAt: number): void {
    this.#state = { name: 'draining', endsAt };
    this.#ports.toRouter({ type: 'stop' });
  }

  #startLeaving(now: number, latestEnd: number): void {
    this.#state = { name: 'leaving', endsAt: Math.min(now + LEAVE_TIMEOUT_MS, latestEnd) };
  }

  #close(): void {
    this.#state = { name: 'closed' };
  }
}
