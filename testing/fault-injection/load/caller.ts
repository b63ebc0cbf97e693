/** One caller makes one call at a time, and records it. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Random } from '#simulator/cluster/random.js';
import { monotonicMs, type RecordedCall } from './record.js';
import { CallFailed, type Store } from '../clients/store.js';
import type { Mix } from './plan.js';
import type { Script } from './script.js';

export class Caller<Step extends RecordedCall['action']> {
  constructor(
    private readonly store: Store<Step>,
    private readonly script: Script<Step>,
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
    const action = this.script.next();
    const invokedAt = monotonicMs();
    const call = { caller: this.number, action, invokedAt };
    const about = { code: '', requestId: '', answer: null };
    try {
      const answer = await this.store.perform(action, this.random.pick(this.mix.timeoutsMs));
      this.record({ ...call, ...about, returnedAt: monotonicMs(), outcome: 'ok', answer });
      this.script.learn(action, answer);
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
}
