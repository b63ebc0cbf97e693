/** Knows which seeds are running, and names those that take very long. */

/** Most seeds take a few seconds. */
const SLOW_MS = 60_000;

export class RunningSeeds {
  readonly #timers = new Map<number, NodeJS.Timeout>();
  /** The seeds that were named, also those that have ended since. */
  readonly slow = new Set<number>();

  constructor(private readonly print: (line: string) => void) {}

  get seeds(): readonly number[] {
    return [...this.#timers.keys()];
  }

  add(seed: number): void {
    let elapsedMs = 0;
    const timer = setInterval(() => {
      elapsedMs += SLOW_MS;
      this.slow.add(seed);
      this.print(`seed ${seed} has run for ${elapsedMs / 1_000} s, and has not ended`);
    }, SLOW_MS);
    this.#timers.set(seed, timer.unref());
  }

  delete(seed: number): void {
    clearInterval(this.#timers.get(seed));
    this.#timers.delete(seed);
  }
}
