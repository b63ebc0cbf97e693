/**
 * Limits the uploads of *extra* bases: bases that are not due, or whose upload fails. Without a limit, an error that
 * repeats would make the archiver download and upload all data again and again.
 */
const HOUR_MS = 3_600_000;
/** This many extra bases in an hour are allowed, whatever their size. */
const EXTRA_BASES_MIN = 2;

export class BaseBudget {
  readonly #bytesPerHour: number;
  #charges: { readonly at: number; readonly bytes: number }[] = [];

  constructor(bytesPerHour: number) {
    this.#bytesPerHour = bytesPerHour;
  }

  allowsBase(now: number): boolean {
    this.#charges = this.#charges.filter(({ at }) => at > now - HOUR_MS);
    const spentBytes = this.#charges.reduce((sum, { bytes }) => sum + bytes, 0);
    return this.#charges.length < EXTRA_BASES_MIN || spentBytes < this.#bytesPerHour;
  }

  /** Call it before the upload of every base, because any upload may fail. */
  charge(now: number, bytes: number): void {
    this.#charges.push({ at: now, bytes });
  }

  /** Takes back the last `charge`. Call it if that base was due, and has succeeded. */
  refundLast(): void {
    this.#charges.pop();
  }
}
