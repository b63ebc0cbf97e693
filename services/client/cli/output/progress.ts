/** Reports the progress of a long backup or restore on standard error, so that the command does not seem to hang. */
import type { Invocation } from '../invocation.js';

/** The time between two reports. Work that ends sooner reports nothing. */
const REPORT_INTERVAL_MS = 5_000;
const MIB = 1024 * 1024;

export class Progress {
  readonly #invocation: Invocation;
  #reportedAt: number;

  constructor(invocation: Invocation) {
    this.#invocation = invocation;
    this.#reportedAt = invocation.cli.now();
  }

  /**
   * Prints a line such as "checked 120 of 500 MiB" if a report is due. `total` is in bytes, or null if it is unknown.
   */
  update(label: string, bytes: number, total: number | null): void {
    const now = this.#invocation.cli.now();
    if (now - this.#reportedAt < REPORT_INTERVAL_MS) return;
    this.#reportedAt = now;
    const totalText = total === null ? '' : ` of ${Math.ceil(total / MIB)}`;
    this.#invocation.print.note(`${label} ${Math.floor(bytes / MIB)}${totalText} MiB ...`);
  }
}
