/**
 * Reports the progress of a long backup or restore on standard error, so that the user sees that the command still
 * works.
 */
import type { Invocation } from '../invocation.js';

/** The time between two reports. Work that ends sooner reports nothing. */
const EVERY_MS = 5_000;
const MIB = 1024 * 1024;

export class Progress {
  readonly #invocation: Invocation;
  #toldAt: number;

  constructor(invocation: Invocation) {
    this.#invocation = invocation;
    this.#toldAt = invocation.cli.now();
  }

  /** Prints a line such as "checked 120 of 500 MiB" if one is due. `total` is in bytes, or null if it is unknown. */
  moved(what: string, bytes: number, total: number | null): void {
    const now = this.#invocation.cli.now();
    if (now - this.#toldAt < EVERY_MS) return;
    this.#toldAt = now;
    const of = total === null ? '' : ` of ${Math.ceil(total / MIB)}`;
    this.#invocation.print.note(`${what} ${Math.floor(bytes / MIB)}${of} MiB ...`);
  }
}
