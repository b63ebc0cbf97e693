/**
 * Decides which endpoint `ClientSession` dials, and when. After a lost connection it fails over at once. When all
 * endpoints have failed, it retries with exponential backoff and jitter. The peer is the connected proxy or node.
 * It dials only endpoints. A connection to a last resort comes from `fallback.ts`.
 */
import { connectTimeoutMs } from '#core/failure-detector/connect-timeout.js';
import type { Welcome } from '#core/envelope/frames.js';
import { Stopwatch } from '#core/failure-detector/stopwatch.js';
import type { Addresses } from './addresses.js';
import { Jitter } from './jitter.js';
import type { SessionConfig, SessionPorts } from './session-types.js';
import { backoffMs } from './retry-policy.js';

/** In the phase `idle`, no connection is needed yet. In `pausing`, the dialer waits until `dueAt`. */
export type Phase = 'idle' | 'dialing' | 'up' | 'pausing' | 'closed';

export const NO_ANSWER = 'the server did not answer';

/** This is longer than an election, so that a failover of the leader does not make clients change their proxy. */
const REPLY_TIMEOUT_MS_MIN = 2_500;
const REPLY_TIMEOUT_MS_MAX = 40_000;
/**
 * The timeout for each step of a dial, if there is another endpoint. The timeout doubles when all endpoints were too
 * slow.
 */
const DIAL_TIMEOUT_MS_MIN = 700;
/** A step of a dial that takes this long is a reason to look for a node. */
const SLOW_STEP_MS = 400;
/** A peer that answers no call is dialled again at most this often in a row. */
const REDIALS_MAX = 5;

export class Dialer {
  readonly #config: SessionConfig;
  readonly #ports: SessionPorts;
  readonly #addresses: Addresses;
  #phase: Phase = 'idle';
  #hasEverConnected = false;
  #redialAt = 0;
  #peerIsNode = false;
  #peerHasLocalSessions = false;
  #redials = 0;
  #replyTimeoutMs = REPLY_TIMEOUT_MS_MIN;
  /** The address of the peer, or of the next dial. */
  #address: string;
  #isAtLastResort = false;
  /** The stopwatch for the current step of the dial, or null if there is no other peer to fail over to. */
  #dialStopwatch: Stopwatch | null = null;
  #previousStepMs = 0;
  /** How long the last successful dial has waited for its greeting. */
  #lastGreetingMs = 0;
  /** The number of dials that timed out since the last connection. */
  #slowDials = 0;
  #leftIsolatedPeerAt = -Infinity;
  /** The number of dials that failed since the last connection. */
  #failedDials = 0;
  readonly #jitter: Jitter;

  constructor(config: SessionConfig, ports: SessionPorts, addresses: Addresses) {
    this.#addresses = addresses;
    this.#address = addresses.endpoints[0] ?? '';
    this.#config = config;
    this.#ports = ports;
    this.#jitter = new Jitter(config.seed);
  }

  get phase(): Phase {
    return this.#phase;
  }

  get address(): string {
    return this.#address;
  }

  /** Whether the client is connected to a node instead of its endpoints. */
  get isAtLastResort(): boolean {
    return this.#isAtLastResort;
  }

  /** Whether the client can simply hang up and dial the next endpoint. */
  get hasOtherEndpoint(): boolean {
    return this.#addresses.endpoints.length > 1 && !this.#isAtLastResort;
  }

  /** Whether a dial has failed since the last connection, or the current one is slow. */
  get isFailing(): boolean {
    const isSlow = this.#phase === 'dialing' && this.#dialStopwatch?.hasReached(SLOW_STEP_MS);
    return this.#failedDials > 0 || isSlow === true;
  }

  /**
   * How long a peer may leave all calls unanswered. This time doubles whenever it is exceeded: the call itself may be
   * slow.
   */
  get replyTimeoutMs(): number {
    return this.#replyTimeoutMs;
  }

  /** Whether only this peer can deduplicate the writes that were sent to it. */
  get peerHasLocalSessions(): boolean {
    return this.#peerHasLocalSessions;
  }

  /** The shorter of the last two steps of the handshake. A single slow step was only a pause of the peer. */
  get roundTripMs(): number {
    return Math.min(this.#previousStepMs, this.#dialStopwatch?.elapsedMs ?? 0);
  }

  get hasEverConnected(): boolean {
    return this.#hasEverConnected;
  }

  get peerIsNode(): boolean {
    return this.#peerIsNode;
  }

  /** The time to dial again or to call `checkDialTimeout`, or Infinity if neither is due. */
  get dueAt(): number {
    if (this.#phase === 'dialing') return this.#dialStopwatch?.nextStepAt ?? Infinity;
    return this.#phase === 'pausing' ? this.#redialAt : Infinity;
  }

  /** The state of the connection, as a sentence for an error message. */
  get status(): string {
    const failures = this.#addresses.describeFailures();
    if (this.#phase === 'up')
      return `The connection is open.${failures === '' ? '' : ` Other attempts failed: ${failures}.`}`;
    return failures === '' ? 'There is no connection yet.' : `There is no connection: ${failures}.`;
  }

  doubleReplyTimeout(): void {
    this.#replyTimeoutMs = Math.min(REPLY_TIMEOUT_MS_MAX, 2 * this.#replyTimeoutMs);
  }

  onCallAnswered(): void {
    this.#redials = 0;
    this.#replyTimeoutMs = REPLY_TIMEOUT_MS_MIN;
  }

  /**
   * Records a failover from a peer that has lost contact with the cluster, and returns true. Shortly after another such
   * failover it only returns false, because the whole cluster may be down.
   */
  tryLeaveIsolatedPeer(now: number): boolean {
    if (now < this.#leftIsolatedPeerAt + REPLY_TIMEOUT_MS_MIN) return false;
    this.#leftIsolatedPeerAt = now;
    return true;
  }

  /** Advances the stopwatch. If the dial has timed out, counts it as slow and returns true. */
  checkDialTimeout(now: number): boolean {
    if (this.#dialStopwatch === null) return false;
    this.#dialStopwatch.step(now);
    if (!this.hasOtherEndpoint) return false;
    const rounds = Math.floor(this.#slowDials / this.#addresses.endpoints.length);
    const limitMs = connectTimeoutMs(DIAL_TIMEOUT_MS_MIN * 2 ** rounds, this.#lastGreetingMs);
    if (!this.#dialStopwatch.hasReached(limitMs)) return false;
    this.#slowDials += 1;
    return true;
  }

  /** Cancels the redial. The next call dials again. */
  becomeIdle(): void {
    this.#phase = 'idle';
  }

  dial(now: number): void {
    this.#phase = 'dialing';
    const hasOtherPeer = this.hasOtherEndpoint || this.#addresses.hasLastResort;
    this.#dialStopwatch = hasOtherPeer ? new Stopwatch(now) : null;
    this.#ports.dial(this.#address);
  }

  /** Takes over the connection of the spare link. `onConnected` must follow. */
  adopt(address: string): void {
    this.#address = address;
    this.#isAtLastResort = !this.#addresses.endpoints.includes(address);
    this.#dialStopwatch = null;
  }

  /** Restarts the timeout of a dial, because the peer has completed a step of the handshake. */
  advanceHandshake(now: number): void {
    if (this.#phase !== 'dialing' || this.#dialStopwatch === null) return;
    this.#previousStepMs = this.#dialStopwatch.elapsedMs;
    this.#dialStopwatch = new Stopwatch(now);
  }

  onConnected({ nodeId, hasLocalSessions = false }: Welcome): void {
    this.#peerHasLocalSessions = hasLocalSessions;
    this.#phase = 'up';
    this.#hasEverConnected = true;
    // A proxy reports the node id 0.
    this.#peerIsNode = nodeId !== 0;
    this.#failedDials = 0;
    this.#slowDials = 0;
    this.#lastGreetingMs = this.#dialStopwatch?.elapsedMs ?? 0;
  }

  /**
   * Schedules a dial after at least `pauseMsMin`. It goes to the next endpoint, or with `prefersSamePeer` to the
   * endpoint that was lost.
   */
  onLost(reason: string, now: number, pauseMsMin: number, prefersSamePeer: boolean): void {
    this.#addresses.recordFailure(this.#address, reason);
    this.#isAtLastResort = false;
    const keepsEndpoint = prefersSamePeer && this.#redials < REDIALS_MAX;
    this.#redials = keepsEndpoint ? this.#redials + 1 : 0;
    const backoffPauseMs = keepsEndpoint ? 0 : this.#advanceEndpoint(this.#phase === 'up');
    this.#phase = 'pausing';
    this.#redialAt = now + Math.max(backoffPauseMs, pauseMsMin);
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
    const { endpoints } = this.#addresses;
    // After a node, which is not in the list, comes the first endpoint.
    this.#address = endpoints[(endpoints.indexOf(this.#address) + 1) % endpoints.length] ?? '';
    if (wasConnected) return 0;
    this.#failedDials += 1;
    if (this.#failedDials < endpoints.length) return 0;
    // A round is one failed attempt at each endpoint. The first round is followed by the shortest backoff.
    const round = Math.floor(this.#failedDials / endpoints.length) - 1;
    return this.#jitter.vary(backoffMs(this.#config, round));
  }
}
