/**
 * The connection to one of several endpoints: which one to dial, when, and when to give up a peer that does not answer.
 * After a lost connection it dials the next endpoint immediately. When all have failed, it waits longer each time.
 */
import type { Welcome } from '../../../core/session/frames.js';
import { Stopwatch } from '../../../core/failure-detector/stopwatch.js';
import type { SessionConfig, SessionPorts } from './session-types.js';

/** `idle`: no connection is needed yet. `pausing`: waits for `dueAt`. */
export type Phase = 'idle' | 'dialing' | 'up' | 'pausing' | 'closed';

/** Longer than an election. */
const PATIENCE_MS_MIN = 2_500;
const PATIENCE_MS_MAX = 40_000;
/** How long a dial may take if there is another endpoint. It doubles when all endpoints were too slow. */
const DIAL_MS_MIN = 700;

export class Dialer {
  readonly #config: SessionConfig;
  readonly #ports: SessionPorts;
  #phase: Phase = 'idle';
  #redialAt = 0;
  #nodeId = 0;
  #lastFailure = '';
  #patienceMs = PATIENCE_MS_MIN;
  #endpoint = 0;
  /** Runs during a dial, if there is another endpoint. */
  #dialTime: Stopwatch | null = null;
  /** How long the last successful dial took. */
  #lastDialMs = 0;
  /** Dials that were too slow since the last connection. */
  #slowDials = 0;
  /** When the client last left a peer that was cut off from the cluster. */
  #leftCutOffAt = -Infinity;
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

  /** How long a peer may answer nothing. Doubled for each peer that does so, because some calls take long everywhere. */
  get patienceMs(): number {
    return this.#patienceMs;
  }

  get peerIsNode(): boolean {
    return this.#nodeId !== 0;
  }

  /** When to dial again, or to call `isTooSlow`; Infinity: neither is due. */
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

  giveUp(): void {
    this.#patienceMs = Math.min(PATIENCE_MS_MAX, 2 * this.#patienceMs);
  }

  /** The peer has answered, so the next silence gets the normal time again. */
  heard(): void {
    this.#patienceMs = PATIENCE_MS_MIN;
  }

  /** The peer is cut off. Returns false if the last one was too, a moment ago: the whole cluster may be down. */
  leavesCutOffPeer(now: number): boolean {
    if (now < this.#leftCutOffAt + PATIENCE_MS_MIN) return false;
    this.#leftCutOffAt = now;
    return true;
  }

  /** Whether the dial should be given up for the next endpoint. */
  isTooSlow(now: number): boolean {
    if (this.#dialTime === null) return false;
    this.#dialTime.step(now);
    const rounds = Math.floor(this.#slowDials / this.#config.endpoints);
    const limitMs = Math.max(DIAL_MS_MIN * 2 ** rounds, 2 * this.#lastDialMs);
    if (!this.#dialTime.hasReached(limitMs)) return false;
    this.#slowDials += 1;
    return true;
  }

  /** Cancels the redial. The next call dials again. */
  rest(): void {
    this.#phase = 'idle';
  }

  dial(now: number): void {
    this.#phase = 'dialing';
    this.#dialTime = this.#config.endpoints > 1 ? new Stopwatch(now) : null;
    this.#ports.dial(this.#endpoint);
  }

  connected({ nodeId }: Welcome): void {
    this.#phase = 'up';
    this.#nodeId = nodeId;
    this.#failures = 0;
    this.#slowDials = 0;
    this.#lastDialMs = this.#dialTime?.elapsedMs ?? 0;
  }

  /** The next endpoint is dialled at `dueAt`, after at least `pauseMs`. */
  lost(reason: string, now: number, pauseMs: number): void {
    const pause = this.#next(this.#phase === 'up');
    this.#lastFailure = reason;
    this.#phase = 'pausing';
    this.#redialAt = now + Math.max(pause, pauseMs);
  }

  hangUp(): void {
    if (this.#phase === 'up' || this.#phase === 'dialing') this.#ports.hangUp();
  }

  close(): void {
    this.hangUp();
    this.#phase = 'closed';
  }

  /** Moves to the next endpoint, and returns the pause before the next dial, in milliseconds. */
  #next(wasConnected: boolean): number {
    const { endpoints, retryMsMin, retryMsMax } = this.#config;
    this.#endpoint = (this.#endpoint + 1) % endpoints;
    if (wasConnected) return 0;
    this.#failures += 1;
    if (this.#failures < endpoints) return 0;
    const round = Math.floor(this.#failures / endpoints) - 1;
    const pause = Math.min(retryMsMax, retryMsMin * 2 ** Math.min(round, 16));
    return pause * (0.75 + (0.5 * (this.#draw() % 1024)) / 1024);
  }

  #draw(): number {
    let x = this.#random;
    x ^= x << 13;
    x ^= x >>> 17;
    x ^= x << 5;
    this.#random = x >>> 0;
    return this.#random;
  }
}
