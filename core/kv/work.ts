/**
 * Divides long operations into slices, so that a node can handle other events, such as heartbeats, between them.
 *
 * A pure state machine has no clock during an event, so it counts its work in units. One unit is a visited key, or 256
 * bytes that are read, written or copied. A unit takes about a microsecond.
 */
export const BYTES_OF_UNIT = 256;

/**
 * The number of keys that a range deletion removes in one unit, because the deletion takes many keys from the tree at
 * once. The number is a power of two, so that fractions of units add up exactly, wherever a slice ends.
 */
export const KEYS_DELETED_PER_UNIT = 4;

export function unitsOf(bytes: number): number {
  return Math.ceil(bytes / BYTES_OF_UNIT);
}

/** Counts the work on one state, and shows when an operation must pause. */
export class WorkCounter {
  /** The units of work done so far. Each function adds its own work here. */
  total = 0;
  #sliceEnd = Infinity;

  beginSlice(units: number): void {
    this.#sliceEnd = this.total + units;
  }

  /** The remaining units of this slice. At 0 or less, the operation must pause. */
  get left(): number {
    return this.#sliceEnd - this.total;
  }
}

/** An operation that may take several events. It pauses with `yield` when its slice is full. */
export type Steps<T> = Generator<undefined, T, undefined>;

/** Runs all steps without a pause. */
export function finish<T>(steps: Steps<T>): T {
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  return step.value;
}
