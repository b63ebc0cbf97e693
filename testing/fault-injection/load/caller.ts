/**
 * One caller makes one call at a time. Callers of several processes share keys. Every few seconds they all turn to new
 * keys, so that the history of each key stays short enough to check.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Action, Answer } from '#simulator/cluster/oracle/history.js';
import type { Random } from '#simulator/cluster/random.js';
import { monotonicMs, type RecordedCall } from './record.js';
import { CallFailed, type Store } from '../clients/store.js';
import type { Mix, SlotKind } from './plan.js';

export interface Slot {
  readonly kind: SlotKind;
  readonly number: number;
}

const GENERATION_MS = 3_000;
const READ_BACK_CHANCE = 0.15;
const ONCE_CHANCE = 0.06;

export class Caller {
  #calls = 0;
  #subject = '';
  /** The value that this caller saw last. Its next compare-and-swap expects it. */
  #seen: string | null = null;
  #revision = 0;
  /** The key of the last put that wrote a new key. */
  #lastNewKey: string | null = null;

  constructor(
    private readonly store: Store,
    private readonly slot: Slot,
    private readonly number: number,
    private readonly mix: Mix,
    private readonly random: Random,
    private readonly record: (call: RecordedCall) => void,
  ) {}

  /** `mayCall` resolves when the next call may begin, or to false if the caller must end. */
  async run(turnMs: number, mayCall: () => Promise<boolean>): Promise<void> {
    let dueMs = monotonicMs() + this.random.between(0, turnMs);
    for (;;) {
      await pause(Math.max(0, dueMs - monotonicMs()));
      if (!(await mayCall())) return;
      await this.#one();
      dueMs = Math.max(dueMs + this.random.between(0.5, 1.5) * turnMs, monotonicMs());
    }
  }

  async #one(): Promise<void> {
    this.#turn();
    const action = this.#action();
    const invokedAt = monotonicMs();
    const call = { caller: this.number, action, invokedAt };
    const about = { code: '', requestId: '', answer: null };
    try {
      const answer = await this.store.perform(action, this.random.pick(this.mix.timeoutsMs));
      this.record({ ...call, ...about, returnedAt: monotonicMs(), outcome: 'ok', answer });
      this.#learn(action, answer);
    } catch (error) {
      if (!(error instanceof CallFailed)) throw error;
      const { code, requestId, message, endpoint } = error;
      // A read that failed changed nothing.
      const outcome = action.kind === 'get' ? 'none' : error.outcome;
      this.record({
        ...call,
        ...about,
        returnedAt: monotonicMs(),
        outcome,
        code,
        requestId,
        message,
        endpoint,
      });
    }
  }

  #turn(): void {
    const generation = Math.floor(monotonicMs() / GENERATION_MS);
    const subject = `${this.slot.kind}-${this.slot.number}-${generation}`;
    if (subject === this.#subject) return;
    this.#subject = subject;
    this.#seen = null;
  }

  #action(): Action {
    this.#calls += 1;
    const value = `${this.number}.${this.#calls}`;
    if (this.slot.kind !== 'pair' && this.random.chance(ONCE_CHANCE)) return this.#putNewKey(value);
    switch (this.slot.kind) {
      case 'once':
        if (this.#lastNewKey === null || !this.random.chance(READ_BACK_CHANCE))
          return this.#putNewKey(value);
        return {
          kind: 'get',
          subject: this.#lastNewKey,
          pair: false,
          stale: false,
          minRevision: 0,
        };
      case 'register':
        return this.#registerAction(value);
      case 'counter':
        return this.random.chance(0.4) ? this.#get(false) : this.#raise();
      case 'pair':
        if (this.random.chance(0.55)) return this.#get(true);
        return { kind: 'put', subject: this.#subject, pair: true, value };
    }
  }

  #putNewKey(value: string): Action {
    this.#lastNewKey = `once-${value}`;
    return { kind: 'put', subject: this.#lastNewKey, pair: false, value };
  }

  #registerAction(value: string): Action {
    const dice = this.random.next();
    const subject = this.#subject;
    if (dice < 0.5) return this.#get(false);
    if (dice < 0.78) return { kind: 'put', subject, pair: false, value };
    if (dice < 0.85) return { kind: 'delete', subject };
    return { kind: 'cas', subject, expected: this.#seen, value };
  }

  #get(pair: boolean): Action {
    const stale = this.store.hasStaleReads && this.random.chance(this.mix.staleShare);
    const minRevision = stale && this.random.chance(0.5) ? this.#revision : 0;
    return { kind: 'get', subject: this.#subject, pair, stale, minRevision };
  }

  #raise(): Action {
    const value = String(Number(this.#seen ?? '0') + 1);
    return { kind: 'cas', subject: this.#subject, expected: this.#seen, value };
  }

  #learn(action: Action, answer: Answer): void {
    this.#revision = Math.max(this.#revision, answer.revision);
    if (action.subject !== this.#subject || (action.kind === 'get' && action.stale)) return;
    if (answer.status !== null) this.#seen = answer.status.value;
    else if (action.kind === 'cas' && answer.succeeded === true) this.#seen = action.value;
  }
}
