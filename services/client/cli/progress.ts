import type { Call } from './call.js';

/** Shorter work reports nothing. */
const EVERY_MS = 5_000;
const MIB = 1024 * 1024;

/** Reports the progress of long work on standard error, every few seconds. */
export class Progress {
  readonly #call: Call;
  #toldAt: number;

  constructor(call: Call) {
    this.#call = call;
    this.#toldAt = call.cli.now();
  }

  /** `what`: as in "checked 120 MiB". `total`: in bytes; null: unknown. */
  moved(what: string, bytes: number, total: number | null): void {
    const now = this.#call.cli.now();
    if (now - this.#toldAt < EVERY_MS) return;
    this.#toldAt = now;
    const of = total === null ? '' : ` of ${Math.ceil(total / MIB)}`;
    this.#call.print.note(`${what} ${Math.floor(bytes / MIB)}${of} MiB ...`);
  }
}
