/**
 * Dials a list of addresses for `PeerSearch` and for the command's status, one after the other, and begins the next
 * *round* after a pause.
 *
 * A silent address does not lose its attempt. The next address is dialled beside it, as in Happy Eyeballs (RFC 8305).
 * So a short patience cannot starve a slow line or a busy peer, and the transport alone decides when a dial has failed.
 */
import type { Welcome } from '#core/envelope/frames.js';
import { Stopwatch } from '#core/failure-detector/stopwatch.js';
import type { Addresses } from './addresses.js';
import { Jitter } from './jitter.js';
import type { LinkPorts } from './session-types.js';

/** The patience with a process that has shown that it runs. */
export const PATIENT_MS = 4_000;
/** How long an address may be silent at first, before the next one is dialled too. */
const IMPATIENT_MS = 500;

/** All clients of a proxy search at the same moment, so their handshakes queue. More dials would only add to that. */
export const growingPatienceMs = (doublings: number): number =>
  Math.min(PATIENT_MS, IMPATIENT_MS * 2 ** doublings);

export function patienceWithEndpointMs(
  { endpoints, nodes }: Addresses,
  silentDials: number,
  hasEverConnected: boolean,
): number {
  const hasChoice = endpoints.length + nodes.length > 1;
  // A first dial to the only address is more likely slow than at a frozen proxy behind a balancer.
  if (!hasChoice && !hasEverConnected) return growingPatienceMs(2 + silentDials);
  return growingPatienceMs(Math.floor(silentDials / endpoints.length));
}

export const rotate = (list: readonly string[], start: number): string[] => [
  ...list.slice(start),
  ...list.slice(0, start),
];

export interface Pace {
  /** The addresses of the next round. */
  order(): string[];
  /** When the first round may begin. */
  beginsAt(): number;
  /** The pause after this many rounds. */
  pauseMs(rounds: number): number;
  /** How long the next address waits for a silent one, after this many were silent. */
  patienceMs(silentDials: number): number;
}

export interface Attempt {
  readonly id: number;
  readonly address: string;
  /** It is null until the greeting. */
  welcome: Welcome | null;
  /** The events so far. The first may be TCP's handshake, which the host of a frozen process completes too. */
  steps: number;
  lastStepAt: number;
  lastStepMs: number;
  /** The shorter of the last two steps. A single slow step was only a pause of the peer. */
  roundTripMs: number;
}

interface Shared {
  readonly ports: Pick<LinkPorts, 'dial' | 'hangUp'>;
  readonly seed: number;
  readonly ids: { last: number };
}

export class Rounds {
  readonly #shared: Shared;
  readonly #pace: Pace;
  readonly #jitter: Jitter;
  /** The oldest comes first. An address has at most two. */
  #attempts: Attempt[] = [];
  /** The attempt for which the round waits, and the time since its last step. */
  #awaited: { readonly attempt: Attempt; readonly stopwatch: Stopwatch } | null = null;
  /** The addresses that this round has not dialled yet. */
  #left: string[] = [];
  #rounds = 0;
  #silentDials = 0;
  #roundEndedAt = 0;
  #pauseFactor = 1;

  constructor(shared: Shared, pace: Pace) {
    this.#shared = shared;
    this.#pace = pace;
    this.#jitter = new Jitter(shared.seed);
  }

  get attempts(): readonly Attempt[] {
    return this.#attempts;
  }

  /** Whether the round waits for a handshake that has begun. */
  get isGreeting(): boolean {
    return (this.#awaited?.attempt.steps ?? 0) > 0;
  }

  /** When `tick` and `advance` are due, or Infinity. */
  get dueAt(): number {
    if (this.#awaited !== null) return this.#awaited.stopwatch.nextStepAt;
    if (this.#left.length > 0) return -Infinity;
    if (this.#rounds === 0) return this.#pace.beginsAt();
    return this.#roundEndedAt + this.#pauseFactor * this.#pace.pauseMs(this.#rounds);
  }

  /** Gives up the other addresses. An endpoint may turn out to be a node, and a node may leave the cluster. */
  keepOnly(addresses: readonly string[], now: number): void {
    this.#left = this.#left.filter((address) => addresses.includes(address));
    const others = this.#attempts.filter(({ address }) => !addresses.includes(address));
    for (const { id } of others) this.hangUp(id, now);
  }

  /** Dials the next address, if that is due. */
  advance(now: number): void {
    if (this.#awaited !== null || now < this.dueAt) return;
    if (this.#left.length === 0) this.#left = this.#pace.order();
    const address = this.#left.shift();
    if (address === undefined) return;

    // The oldest attempt may only be slow. The newest may reach another process behind the same address.
    const [, second] = this.#attempts.filter((each) => each.address === address);
    if (second !== undefined) this.hangUp(second.id, now);

    const id = (this.#shared.ids.last += 1);
    const times = { lastStepAt: now, lastStepMs: 0, roundTripMs: 0 };
    const attempt: Attempt = { id, address, welcome: null, steps: 0, ...times };
    this.#attempts.push(attempt);
    this.#awaited = { attempt, stopwatch: new Stopwatch(now) };
    this.#shared.ports.dial(id, address);
  }

  /** Stops waiting for an address that has been silent for too long, and returns it. Otherwise it returns null. */
  tick(now: number): string | null {
    if (this.#awaited === null) return null;
    const { attempt, stopwatch } = this.#awaited;
    stopwatch.step(now);
    if (!stopwatch.hasReached(this.#patienceMs())) return null;
    this.#silentDials += 1;
    this.#goOn(now);
    return attempt.address;
  }

  /** Records an event of a connection. Returns its attempt, or undefined if it has none here. */
  step(id: number, now: number): Attempt | undefined {
    const attempt = this.#attempts.find((each) => each.id === id);
    if (attempt === undefined) return undefined;
    const stepMs = now - attempt.lastStepAt;
    attempt.roundTripMs = Math.min(attempt.lastStepMs, stepMs);
    attempt.lastStepMs = stepMs;
    attempt.lastStepAt = now;
    attempt.steps += 1;
    // An attempt that was only slow holds up the next dial again.
    const awaited = this.#awaited?.attempt ?? (attempt.steps > 1 ? attempt : null);
    if (awaited === attempt) this.#awaited = { attempt, stopwatch: new Stopwatch(now) };
    return attempt;
  }

  hangUp(id: number, now: number): void {
    if (this.release(id, now)) this.#shared.ports.hangUp(id);
  }

  /** Ends an attempt, but not its connection. Returns false if there is no such attempt. */
  release(id: number, now: number): boolean {
    const at = this.#attempts.findIndex((each) => each.id === id);
    if (at < 0) return false;
    this.#attempts.splice(at, 1);
    if (this.#awaited?.attempt.id === id) this.#goOn(now);
    return true;
  }

  /** Hangs up all attempts. The next round is a first round again. */
  stop(): void {
    if (this.#rounds + this.#attempts.length + this.#left.length === 0) return;
    for (const { id } of this.#attempts) this.#shared.ports.hangUp(id);
    this.#attempts = [];
    this.#left = [];
    this.#awaited = null;
    this.#rounds = this.#silentDials = 0;
  }

  #patienceMs(): number {
    const isRunning = (this.#awaited?.attempt.steps ?? 0) > 1;
    return Math.max(this.#pace.patienceMs(this.#silentDials), isRunning ? PATIENT_MS : 0);
  }

  #goOn(now: number): void {
    this.#awaited = null;
    if (this.#left.length > 0) return;
    this.#rounds += 1;
    this.#roundEndedAt = now;
    this.#pauseFactor = this.#jitter.vary(1);
  }
}
