/** Lets time pass for several processes at once, with libfaketime. Their wall clock and their monotonic clock jump. */
import { renameSync, writeFileSync } from 'node:fs';
import type { Environment } from '../service.js';

export const DAY_SECONDS = 86_400;

export class Clocks {
  /** A process that starts with these variables has these clocks. */
  readonly environment: Environment;
  readonly #file: string;

  /** `library` is the path of libfaketime. `file` is created, and holds the offset from the true time. */
  constructor(library: string, file: string) {
    this.#file = file;
    // Without a cache, no process sees a jump later than another.
    this.environment = {
      LD_PRELOAD: library,
      FAKETIME_TIMESTAMP_FILE: file,
      FAKETIME_NO_CACHE: '1',
    };
    this.jumpTo(0);
  }

  /** Sets the clocks to this many days after the true time. */
  jumpTo(day: number): void {
    // A process that read a half-written file would see its monotonic clock go back.
    writeFileSync(`${this.#file}.new`, `+${day * DAY_SECONDS}\n`);
    renameSync(`${this.#file}.new`, this.#file);
  }
}
