/** Gives each distinct value a number, and stores its hashes for all permutations of the nodes. */
import { Hasher, Lanes } from './hash.js';
import type { Permutation } from './permutation.js';
import { PERMUTATIONS } from './permutation.js';

const CELL = 2 ** 21;

export class Catalogue<Thing> {
  readonly things: Thing[] = [];
  readonly lanes = new Lanes();
  /** The numbers by 53 bits of the hash, because a JavaScript number holds no more. */
  private readonly numbers = new Map<number, number[]>();
  private readonly hasher = new Hasher();

  constructor(
    private readonly encode: (to: Hasher, thing: Thing, order: Permutation) => void,
    /** Converts a new value to the form in which it is stored. */
    private readonly kept: (thing: Thing) => Thing = (thing) => thing,
  ) {}

  /** Returns the number of a value. Values with the same encoding have the same number. */
  number(thing: Thing): number {
    const [first] = PERMUTATIONS;
    if (first === undefined) throw new RangeError('there must be at least one permutation');
    this.encode(this.hasher, thing, first);
    const { low, high } = this.hasher.finish();
    const key = low * CELL + (high >>> 11);
    const alike = this.numbers.get(key);
    for (const known of alike ?? []) if (this.lanes.get(known, 1) === high) return known;
    const number = this.things.length;
    this.things.push(this.kept(thing));
    if (alike === undefined) this.numbers.set(key, [number]);
    else alike.push(number);
    for (const [at, order] of PERMUTATIONS.entries()) {
      this.encode(this.hasher, thing, order);
      this.hasher.finish();
      this.lanes.set(number, 2 * at, this.hasher.low);
      this.lanes.set(number, 2 * at + 1, this.hasher.high);
    }
    return number;
  }

  get(number: number): Thing {
    const thing = this.things[number];
    if (thing === undefined) throw new RangeError(`there is no value number ${number}`);
    return thing;
  }

  get size(): number {
    return this.things.length;
  }
}
