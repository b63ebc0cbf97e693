/**
 * Decides for `ClientSession` which endpoint to dial, and when. After a lost connection it fails over to the next
 * endpoint at once. When all endpoints have failed, it retries with exponential backoff and jitter. The peer is the
 * proxy or node at the other end.
 */
import type { Welcome } from '../../../core/session/frames.js';
import { Stopwatch } from '../../../core/failure-detector/stopwatch.js';
import type { SessionConfig, SessionPorts } from './session-types.js';
import { backoffMs } from './retry-policy.js';

/** In the phase `idle`, no connection is needed yet. In `pausing`, the dialer waits until `dueAt`. */
export type Phase = 'idle' | 'dialing' | 'up' | 'pausing' | 'closed';

/** This is longer than an election, so that a failover of the leader does not make clients change their proxy. */
const REPLY_TIMEOUT_MS_MIN = 2_500;
const REPLY_TIMEOUT_MS_MAX = 40_000;
/** How long a dial may take if there is another endpoint. It doubles when all endpoints were too slow. */
const DIAL_TIMEOUT_MS_MIN = 700;
/** The backoff varies by this share in both directions, so that clients do not all dial at the same time. */
const JITTER = 0.25;
const JITTER_STEPS = 1024;

export class Dialer {
  readonly #config: SessionConfig;
  readonly #ports: SessionPorts;
  #phase: Phase = 'idle';
  #redialAt = 0;
  #nodeId = 0;
  #lastFailure = '';
  #replyTimeoutMs = REPLY_TIMEOUT_MS_MIN;
  #endpoint = 0;
  /** Measures the current dial. It is null if there is no other endpoint to fail over to. */
  #dialTime: Stopwatch | null = null;
  /** How long the last successful dial took. */
  #lastDialMs = 0;
  /** Dials that were too slow since the last connection. */
  #slowDials = 0;
  /** When the client last left a peer that was cut off from the cluster. */
  #leftIsolatedPeerAt = -Infinity;
  /** Attempts that failed since the last connection. */
  #failures = 0;
  /** The state of a random number generator (xorshift32); never 0. */
  #random: number;

  constructor(config: SessionConfig, ports: SessionPorts) {
    this.#config = config;
    this.#ports = ports;
    this.#random = config.seed >>> 0 || 1;
  }

  get phase(): Phase {
    return this.#phase;
  }

  /**
   * How long a peer may leave all calls unanswered. It doubles with each peer that times out, because some calls take
   * long everywhere.
   */
  get replyTimeoutMs(): number {
    return this.#replyTimeoutMs;
  }

  get peerIsNode(): boolean {
    return this.#nodeId !== 0;
  }

  /** The time to dial again or to call `isTooSlow`, or Infinity if neither is due. */
  get dueAt(): number {
    if (this.#phase === 'dialing') return this.#dialTime?.nextStepAt ?? Infinity;
    return this.#phase === 'pausing' ? this.#redialAt : Infinity;
  }

  /** The state of the connection, as the end of an error message. */
  get status(): string {
    if (this.#phase === 'up') return 'The connection is open.';
    return this.#lastFailure === ''
      ? 'There is no connection yet.'
      : `There is no connection: ${this.#lastFailure}.`;
  }

  doubleReplyTimeout(): void {
    this.#replyTimeoutMs = Math.min(REPLY_TIMEOUT_MS_MAX, 2 * this.#replyTimeoutMs);
  }

  /** Call this when the peer has answered a call. */
  resetReplyTimeout(): void {
    this.#replyTimeoutMs = REPLY_TIMEOUT_MS_MIN;
  }

  /**
   * Decides whether to leave a peer that has lost contact with the cluster. It returns false if the client has just
   * left another such peer, because then the whole cluster may be down.
   */
  tryLeaveIsolatedPeer(now: number): boolean {
    if (now < this.#leftIsolatedPeerAt + REPLY_TIMEOUT_MS_MIN) return false;
    this.#leftIsolatedPeerAt = now;
    return true;
  }

  /** Whether the dial should be given up for the next endpoint. */
  isTooSlow(now: number): boolean {
    if (this.#dialTime === null) return false;
    this.#dialTime.step(now);
    const rounds = Math.floor(this.#slowDials / this.#config.endpoints);
    const limitMs = Math.max(DIAL_TIMEOUT_MS_MIN * 2 ** rounds, 2 * this.#lastDialMs);
    if (!this.#dialTime.hasReached(limitMs)) return false;
    this.#slowDials += 1;
    return true;
  }

  /** Cancels the redial. The next call dials again. */
  becomeIdle(): void {
    this.#phase = 'idle';
  }

  dial(now: number): void {
    this.#phase = 'dialing';
    this.#dialTime = this.#config.endpoints > 1 ? new Stopwatch(now) : null;
    this.#ports.dial(this.#endpoint);
  }

  onConnected({ nodeId }: Welcome): void {
    this.#phase = 'up';
    this.#nodeId = nodeId;
    this.#failures = 0;
    this.#slowDials = 0;
    this.#lastDialMs = this.#dialTime?.elapsedMs ?? 0;
  }

  /** The next endpoint is dialled at `dueAt`, after at least `pauseMs`. */
  onLost(reason: string, now: number, pauseMs: number): void {
    const pause = this.#advanceEndpoint(this.#phase === 'up');
    this.#lastFailure = reason;
    this.#phase = 'pausing';
    this.#redialAt = now + Math.max(pause, pauseMs);
  }

  disconnect(): void {
    if (this.#phase === 'up' || this.#phase === 'dialing') this.#ports.hangUp();
  }

  close(): void {
    this.disconnect();
    this.#phase = 'closed';
  }

  /** Moves to the next endpoint, and returns the pause before the next dial, in milliseconds. */
  #advanceEndpoint(wasConnected: boolean): number {
    const { endpoints } = this.#config;
    this.#endpoint = (this.#endpoint + 1) % endpoints;
    if (wasConnected) return 0;
    this.#failures += 1;
    if (this.#failures < endpoints) return 0;
    const round = Math.floor(this.#failures / endpoints) - 1;
    const fraction = (this.#nextRandom() % JITTER_STEPS) / JITTER_STEPS;
    return backoffMs(this.#config, round) * (1 - JITTER + 2 * JITTER * fraction);
  }

  #nextRandom(): number {
    let x = this.#random;
    x ^= x << 13;
    x ^= x >>> 17;
    x ^= x << 5;
    this.#random = x >>> 0;
    return this.#random;
  }
}
