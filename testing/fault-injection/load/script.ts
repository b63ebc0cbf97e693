/**
 * What a caller does. Callers of several processes share keys. Every few seconds they all turn to new keys, so that the
 * history of each key stays short enough to check.
 */
import type { Action, Answer } from '#simulator/cluster/oracle/history.js';
import type { Random } from '#simulator/cluster/random.js';
import type { SlotKind } from './plan.js';
import { monotonicMs } from './record.js';

export interface Script<Step> {
  next(): Step;
  /** Gets the answer to the last step, if that has succeeded. */
  learn(step: Step, answer: Answer): void;
}

export interface Slot {
  readonly kind: SlotKind;
  readonly number: number;
}

const GENERATION_MS = 3_000;
const READ_BACK_CHANCE = 0.15;
const ONCE_CHANCE = 0.06;

export const currentKey = ({ kind, number }: Slot): string =>
  `${kind}-${number}-${Math.floor(monotonicMs() / GENERATION_MS)}`;

/** For the library and for etcd's API. */
export class KeyScript implements Script<Action> {
  #calls = 0;
  #subject = '';
  /** The value that this caller saw last. Its next compare-and-swap expects it. */
  #seen: string | null = null;
  #revision = 0;
  /** The key of the last put that wrote a new key. */
  #lastNewKey: string | null = null;

  constructor(
    private readonly slot: Slot,
    private readonly number: number,
    private readonly staleShare: number,
    private readonly random: Random,
  ) {}

  next(): Action {
    const subject = currentKey(this.slot);
    if (subject !== this.#subject) [this.#subject, this.#seen] = [subject, null];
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
    const stale = this.staleShare > 0 && this.random.chance(this.staleShare);
    const minRevision = stale && this.random.chance(0.5) ? this.#revision : 0;
    return { kind: 'get', subject: this.#subject, pair, stale, minRevision };
  }

  #raise(): Action {
    const value = String(Number(this.#seen ?? '0') + 1);
    return { kind: 'cas', subject: this.#subject, expected: this.#seen, value };
  }

  learn(action: Action, answer: Answer): void {
    this.#revision = Math.max(this.#revision, answer.revision);
    if (action.subject !== this.#subject || (action.kind === 'get' && action.stale)) return;
    if (answer.status !== null) this.#seen = answer.status.value;
    else if (action.kind === 'cas' && answer.succeeded === true) this.#seen = action.value;
  }
}
