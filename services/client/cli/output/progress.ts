import type { Invocation } from '../invocation.js';

/** Shorter work reports nothing. */
const EVERY_MS = 5_000;
const MIB = 1024 * 1024;

/** Reports the progress of long work on standard error, every few seconds. */
export class Progress {
  readonly #invocation: Invocation;
  #toldAt: number;

  constructor(invocation: Invocation) {
    this.#invocation = invocation;
    this.#toldAt = invocation.cli.now();
  }

  /** `what`: as in "checked 120 MiB". `total`: in bytes; null: unknown. */
  moved(what: string, bytes: number, total: number | null): void {
    const now = this.#invocation.cli.now();
    if (now - this.#toldAt < EVERY_MS) return;
    this.#toldAt = now;
    const of = total === null ? '' : ` of ${Math.ceil(total / MIB)}`;
    this.#invocation.print.note(`${what} ${Math.floor(bytes / MIB)}${of} MiB ...`);
  }
}
