/**
 * Decides how a proxy stops: what it waits for, in which order, and for how long.
 *
 *     serving -> finishing -> draining -> leaving -> closed
 *
 * `begin` makes the first transition. `tick` makes each other one, when the state has nothing left to wait for, or at
 * its `endsAt`. The proxy's process and the simulator both run this state machine. Times are milliseconds on a
 * monotonic clock.
 *
 * A *call* comes from a client, and may need several *requests* at the router. So the proxy refuses new calls first,
 * and new requests only later. Otherwise this could happen:
 * 1. The leader applies a put with `prev_kv`, and dies. The shutdown begins.
 * 2. The next leader answers the retry, but without the previous pair.
 * 3. The router refuses the read of that pair, and the put fails although it was applied.
 *
 * Without a leader, an accepted call waits until the end of `finishing` before its client tries another proxy.
 */
import type { MethodName } from '#core/api/methods.js';

type State =
  /** The proxy accepts calls. */
  | { readonly name: 'serving' }
  /** New calls are refused. The proxy waits for the accepted calls, and the router serves all their requests. */
  | { readonly name: 'finishing'; readonly endsAt: number; readonly begunAt: number }
  /** The router refuses each request that it has never sent. The proxy waits for the answers to the others. */
  | { readonly name: 'draining'; readonly endsAt: number }
  /** The proxy waits for the clients with a session in this process to leave. */
  | { readonly name: 'leaving'; readonly endsAt: number }
  /** The waiting is over. The owner closes all connections, which ends watches, keep-alives and waiting locks. */
  | { readonly name: 'closed' };

/** What a shutdown needs of its proxy. */
export interface ShutdownPorts {
  toRouter(event: { readonly type: 'refuse-streams' | 'stop' }): void;
  /** The calls of envelope streams that the router has accepted and not answered, without watches. */
  countStreamCalls(): number;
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
/** The limit for `finishing`. The rest of the time lets a write that was never sent end as "not done". */
const FINISH_TIMEOUT_MS = 2_500;
/** The limit for `leaving`, because an idle client does not notice the shutdown. */
const LEAVE_TIMEOUT_MS = 500;

const ENDLESS_METHODS = new Set<MethodName>([
  'Watch',
  'LeaseKeepAlive',
  'Observe',
  'Lock',
  'Campaign',
]);

/** Whether a shutdown waits for the calls of this method. The other calls may stay open for ever. */
export const endsByItself = (method: MethodName): boolean => !ENDLESS_METHODS.has(method);

/** What the ways into the proxy need: they refuse new calls once the shutdown has begun, and count the others. */
export type CallGate = Pick<Shutdown, 'hasBegun' | 'callAccepted' | 'callEnded'>;

export class Shutdown {
  readonly #ports: ShutdownPorts;
  #state: State = { name: 'serving' };
  /** The calls between `callAccepted` and `callEnded`, wherever they wait. */
  #openCalls = 0;

  constructor(ports: ShutdownPorts) {
    this.#ports = ports;
  }

  get hasBegun(): boolean {
    return this.#state.name !== 'serving';
  }

  get isClosed(): boolean {
    return this.#state.name === 'closed';
  }

  /** Counts a call that ends by itself. Exactly one `callEnded` must follow. */
  callAccepted(): void {
    this.#openCalls += 1;
  }

  callEnded(): void {
    this.#openCalls -= 1;
  }

  /** Begins the shutdown. A second call does nothing. */
  begin(now: number): void {
    if (this.hasBegun) return;
    this.#startFinishing(now);
    this.tick(now);
  }

  /** Makes all transitions that are due. */
  tick(now: number): void {
    if (this.#state.name === 'finishing') {
      const { endsAt, begunAt } = this.#state;
      if (this.#isFinished() || now >= endsAt) this.#startDraining(begunAt);
    }

    if (this.#state.name === 'draining') {
      const { endsAt } = this.#state;
      if (this.#isDrained() || now >= endsAt) this.#startLeaving(now, endsAt);
    }

    if (this.#state.name === 'leaving') {
      const { endsAt } = this.#state;
      if (!this.#ports.hasLocalSessions() || now >= endsAt) this.#close();
    }
  }

  #isFinished(): boolean {
    return this.#openCalls + this.#ports.countStreamCalls() === 0;
  }

  /** A request in the fair queue needs its refusal too. Without it, the client cannot know that nothing was done. */
  #isDrained(): boolean {
    return (
      this.#isFinished() && !this.#ports.hasOpenRequests() && !this.#ports.hasWaitingRequests()
    );
  }

  #startFinishing(now: number): void {
    this.#state = { name: 'finishing', endsAt: now + FINISH_TIMEOUT_MS, begunAt: now };
    this.#ports.toRouter({ type: 'refuse-streams' });
  }

  #startDraining(begunAt: number): void {
    this.#state = { name: 'draining', endsAt: begunAt + SHUTDOWN_TIMEOUT_MS };
    this.#ports.toRouter({ type: 'stop' });
  }

  #startLeaving(now: number, latestEnd: number): void {
    this.#state = { name: 'leaving', endsAt: Math.min(now + LEAVE_TIMEOUT_MS, latestEnd) };
  }

  #close(): void {
    this.#state = { name: 'closed' };
  }
}
