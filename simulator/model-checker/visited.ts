/**
 * The visited worlds, with 64 bits of hash for each and the world from which it was first reached. The table has a
 * fixed size and uses 12 bytes for each place. A place identifies its world.
 */
const FULL = 0.85;

export class Visited {
  readonly capacity: number;
  size = 0;
  private readonly low: Uint32Array;
  private readonly high: Uint32Array;
  /** The place of the previous world, plus one; 0: the place is free. */
  private readonly from: Uint32Array;
  private readonly mask: number;

  /** The table has room for at least this many `worlds`. */
  constructor(worlds: number) {
    this.capacity = 2 ** Math.ceil(Math.log2(Math.max(16, worlds) / FULL));
    this.mask = this.capacity - 1;
    this.low = new Uint32Array(this.capacity);
    this.high = new Uint32Array(this.capacity);
    this.from = new Uint32Array(this.capacity);
  }

  get isFull(): boolean {
    return this.size >= FULL * this.capacity;
  }

  get bytes(): number {
    return 12 * this.capacity;
  }

  /** Returns the place of a new world; -1 if it is known. `before`: the place of the previous world; -1: none. */
  add(low: number, high: number, before: number): number {
    let place = low & this.mask;
    while (this.from[place] !== 0) {
      if (this.low[place] === low && this.high[place] === high) return -1;
      place = (place + 1) & this.mask;
    }
    this.low[place] = low;
    this.high[place] = high;
    this.from[place] = before < 0 ? place + 1 : before + 1;
    this.size += 1;
    return place;
  }

  /** The places from the first world to this one. */
  path(place: number): number[] {
    const path = [place];
    for (let at = place; ;) {
      const before = (this.from[at] ?? 0) - 1;
      if (before === at || before < 0) break;
      path.push(before);
      at = before;
    }
    return path.reverse();
  }

  is(place: number, low: number, high: number): boolean {
    return this.low[place] === low && this.high[place] === high;
  }
}
