/** What a caller of plain HTTP does. Four slots share a key, so that one client process is enough for races. */
import type { Answer } from '#simulator/cluster/oracle/history.js';
import type { Random } from '#simulator/cluster/random.js';
import { HTTP_KEYS, MISSING, type HttpAction } from '../clients/http-store.js';
import { currentKey, type Script, type Slot } from './script.js';

const SLOTS_PER_KEY = 4;

export class HttpScript implements Script<HttpAction> {
  #calls = 0;
  #subject = '';
  #known = MISSING;

  constructor(
    private readonly slot: Slot,
    private readonly number: number,
    private readonly random: Random,
  ) {}

  next(): HttpAction {
    const { kind, number } = this.slot;
    const subject = HTTP_KEYS + currentKey({ kind, number: Math.floor(number / SLOTS_PER_KEY) });
    if (subject !== this.#subject) [this.#subject, this.#known] = [subject, MISSING];
    const value = `${this.number}.${++this.#calls}`;
    const known = this.#known;
    const get = { kind: 'get', subject, pair: false, stale: false, minRevision: 0 } as const;
    const put = { kind: 'put', subject, pair: false, value } as const;
    const dice = this.random.next();
    switch (kind) {
      case 'counter':
        return dice < 0.7 ? { kind: 'add', subject } : get;
      case 'register':
        if (dice < 0.3) return get;
        if (dice < 0.5) return { ...get, known };
        return dice < 0.7 ? put : { kind: 'cas', subject, expected: known.value, value, known };
      // Plain HTTP has no transactions. These callers issue one-time tokens, and compete to redeem them.
      case 'once':
      case 'pair':
        return dice < 0.35 ? put : { kind: 'delete', subject };
    }
  }

  learn(action: HttpAction, { status, revision, succeeded }: Answer): void {
    if (status !== null) this.#known = status;
    else if ('value' in action && succeeded !== false)
      this.#known = { value: action.value, version: 0, modRevision: revision };
  }
}
