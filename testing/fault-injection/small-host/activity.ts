/**
 * One occurrence of an activity. Its heavy calls may be refused under overload, but each step must succeed in the end.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { World } from '../faults/fault.js';
import { STEP_MS_MAX, type Scene } from './scene.js';

const RETRY_MS = 250;
const SECONDS_MIN = 5;
const SECONDS_MAX = 60;

export class Activity {
  readonly #endMs: number;
  /** How often each error occurred. */
  readonly #errors = new Map<string, number>();

  constructor(
    readonly world: World,
    readonly scene: Scene,
  ) {
    const longest = Math.min(SECONDS_MAX, SECONDS_MIN + world.row.seconds / 10);
    this.#endMs = performance.now() + 1_000 * world.random.between(SECONDS_MIN, longest);
  }

  /** Whether the time of an activity without a natural end has passed. */
  readonly isOver = (): boolean => performance.now() > this.#endMs;

  /** The errors so far, for the report. */
  get errors(): readonly string[] {
    return [...this.#errors].map(([text, times]) => `${times} x ${text}`);
  }

  /** Retries until the step succeeds. Rejects with its last error after `STEP_MS_MAX`. */
  async retry<Result>(step: () => Promise<Result>): Promise<Result> {
    const deadline = performance.now() + STEP_MS_MAX;
    for (;;) {
      try {
        return await step();
      } catch (error) {
        if (performance.now() > deadline) throw error;
        const text = (error as Error).message.replace(/\d+/g, 'N').replace(/\s+/g, ' ').slice(-160);
        this.#errors.set(text, (this.#errors.get(text) ?? 0) + 1);
        await pause(RETRY_MS);
      }
    }
  }

  /** Each caller repeats the step until `isOver`, at least once. Returns the number of steps. */
  async repeat(
    callers: number,
    step: () => Promise<unknown>,
    isOver = this.isOver,
  ): Promise<number> {
    let steps = 0;
    const call = async (): Promise<void> => {
      do {
        await this.retry(step);
        steps += 1;
      } while (!isOver());
    };
    await Promise.all(Array.from({ length: callers }, call));
    return steps;
  }
}
