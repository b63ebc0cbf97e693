/**
 * A client with a counter that may expire. Nobody else writes its key, so it knows each answer in advance:
 * an increment adds exactly one, and the key is there until its time to live has passed, and no longer.
 * After an unknown outcome, it takes a new key.
 */
import { decode } from '#core/protobuf/index.js';
import { CompareTarget, ModifyResponse } from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import type { Settlement } from '#library/session/session-types.js';
import { ClientProcess } from './client-process.js';
import { PropertyBroken } from '../invariants/broken.js';
import type { Timer } from '../process.js';

/** `put` and `cas` also raise the counter by one. */
const KINDS = ['increment', 'increment', 'increment', 'put', 'cas', 'renew'] as const;
/** With 0, the key keeps its time. */
const TTLS_MS = [0, 0, 250, 1_000, 2_500];
/** Some calls come this close to the end of the key, in ms. */
const NEAR_MS = 100;
/** An outvoted leader knows the clock of another node only up to a round trip, and by its own monotonic clock. */
const BORROWED_CLOCK_ERROR_MS = 5_000;

interface Call {
  readonly kind: (typeof KINDS)[number];
  readonly ttlMs: number;
  readonly sentAt: number;
}

export class CounterClient extends ClientProcess {
  /** While this is true, it makes new calls. */
  calling = true;
  private keyNumber = 0;
  /** It is 0 while the key does not exist. */
  private count = 0;
  /** With correct clocks, the key must exist until this time. It is Infinity without a time to live. */
  private aliveUntil = Infinity;
  /** With correct clocks, a call that is sent after this time must not find the key. */
  private goneAfter = Infinity;
  private pending: Call | null = null;

  get busy(): boolean {
    return this.pending !== null;
  }

  private get key(): string {
    return `leased-${this.name}-${this.keyNumber}`;
  }

  /** One clock may have been behind at the write, and another one ahead now, or the reverse. */
  private get clockSpreadMs(): number {
    const { farClocks, wallClockErrorMsMax: errorMsMax = 0 } = this.world.plan;
    if (farClocks !== undefined) return Infinity;
    return 2 * errorMsMax + (errorMsMax > 1_000 ? BORROWED_CLOCK_ERROR_MS : 0);
  }

  protected override boot(): void {
    super.boot();
    this.wait();
  }

  protected override timerDue(timer: Timer): void {
    if (timer.kind !== 'call' || this.pending !== null || !this.calling) return;
    const { key, count, random } = this;
    const kind = count === 0 ? 'increment' : random.pick(KINDS);
    // The answer to a put does not tell whether the key was gone, so a put always sets a new time.
    const ttlMs = Math.max(random.pick(TTLS_MS), kind === 'put' ? 500 : 0);
    const value = String(count + 1);
    const compare = [{ key, target: CompareTarget.VALUE, value: String(count) }];
    const change = { increment: { add: 1 }, put: { value }, cas: { value, compare }, renew: {} }[
      kind
    ];
    this.pending = { kind, ttlMs, sentAt: this.world.now };
    this.send(encodeRequest('Modify', { key, ttlMs, ...change }));
  }

  protected settle(_callId: number, settlement: Settlement): void {
    const call = this.pending;
    if (call === null) return;
    this.pending = null;
    this.world.count(`counter ${call.kind} ${settlement.outcome}`);
    if (settlement.outcome === 'ok') this.check(call, decode(ModifyResponse, settlement.payload));
    else if (settlement.code === 'key-not-found') {
      this.expired();
      // The key is due, but may still wait for its deletion. By another wrong clock, it could be alive again.
      if (this.clockSpreadMs > 0) this.keyNumber += 1;
    } else if (settlement.outcome === 'unknown') {
      this.keyNumber += 1;
      this.forgetCounter();
    }
    this.wait();
  }

  private check({ kind, ttlMs, sentAt }: Call, { succeeded, sum }: ModifyResponse): void {
    if (!succeeded || (kind === 'increment' && sum === 1 && this.count > 0)) this.expired();
    if (!succeeded) return;

    const lateMs = sentAt - this.goneAfter - this.clockSpreadMs;
    if (kind !== 'put' && lateMs > 0)
      throw new PropertyBroken(
        'counter',
        `${this.key} was revived ${lateMs.toFixed(1)} ms after its time`,
      );

    if (kind !== 'renew') this.count += 1;
    if (kind === 'increment' && sum !== this.count)
      throw new PropertyBroken(
        'counter',
        `an increment of ${this.key} gave ${sum}, and not ${this.count}`,
      );
    if (ttlMs > 0 && (kind !== 'increment' || this.aliveUntil === Infinity)) {
      this.aliveUntil = Math.floor(sentAt) + ttlMs;
      this.goneAfter = Math.ceil(this.world.now) + ttlMs;
    }
  }

  private expired(): void {
    const earlyMs = this.aliveUntil - this.world.now - this.clockSpreadMs;
    if (earlyMs > 0)
      throw new PropertyBroken(
        'counter',
        `${this.key} is gone or changed, ${earlyMs.toFixed(1)} ms before its time`,
      );
    this.world.count('counter expired');
    this.forgetCounter();
  }

  private forgetCounter(): void {
    this.count = 0;
    this.aliveUntil = Infinity;
    this.goneAfter = Infinity;
  }

  private wait(): void {
    const { random, aliveUntil, world } = this;
    const ms =
      aliveUntil < Infinity && random.chance(0.15)
        ? Math.max(0, aliveUntil - world.now + random.between(-NEAR_MS, 2 * NEAR_MS))
        : random.exponential(30);
    world.schedule(this, ms, { type: 'timer', timer: { kind: 'call', caller: 0 } });
  }
}
