/**
 * A map from ranges of keys to values. A node uses this map to find the watches that a changed key belongs to. Single
 * keys and prefixes are in hash maps, so their number does not matter. Other ranges are rare, and are compared one by
 * one.
 */
import type { ByteString, KeyRange } from '../types.js';
import { asPrefix, inRange } from '../data/key-range.js';
import { check, checkEqual, checkSameMembers } from '../../invariants/checks.js';

export class RangeMap<Value> {
  readonly #singleKeys = new Map<ByteString, Set<Value>>();
  readonly #prefixes = new Map<ByteString, Set<Value>>();
  /** The number of prefixes of each length. A lookup tries only these lengths. */
  readonly #lengths = new Map<number, number>();
  readonly #otherRanges = new Map<Value, KeyRange>();

  /** A value may have only one range at a time. */
  add(range: KeyRange, value: Value): void {
    const prefix = asPrefix(range);
    if (range.end === null) addTo(this.#singleKeys, range.key, value);
    else if (prefix === null) this.#otherRanges.set(value, range);
    else if (addTo(this.#prefixes, prefix, value)) {
      this.#lengths.set(prefix.length, (this.#lengths.get(prefix.length) ?? 0) + 1);
    }
  }

  /** `range` must be the range that the value was added with. */
  delete(range: KeyRange, value: Value): void {
    const prefix = asPrefix(range);
    if (range.end === null) deleteFrom(this.#singleKeys, range.key, value);
    else if (prefix === null) this.#otherRanges.delete(value);
    else if (deleteFrom(this.#prefixes, prefix, value)) {
      const left = (this.#lengths.get(prefix.length) ?? 0) - 1;
      if (left > 0) this.#lengths.set(prefix.length, left);
      else this.#lengths.delete(prefix.length);
    }
  }

  values(): Value[] {
    const sets = [...this.#singleKeys.values(), ...this.#prefixes.values()];
    return [...sets.flatMap((values) => [...values]), ...this.#otherRanges.keys()];
  }

  /** Returns the values whose range contains the key, in no particular order. */
  containing(key: ByteString): Value[] {
    const found = [...(this.#singleKeys.get(key) ?? [])];
    for (const length of this.#lengths.keys()) {
      if (length > key.length) continue;
      const values = this.#prefixes.get(key.slice(0, length));
      // Clients decide the number of values, and `push(...values)` overflows the stack at about 120,000.
      if (values !== undefined) for (const value of values) found.push(value);
    }
    for (const [value, range] of this.#otherRanges) if (inRange(key, range)) found.push(value);
    return found;
  }

  checkInvariants(): void {
    for (const values of [...this.#singleKeys.values(), ...this.#prefixes.values()])
      check('a range without values is removed', values.size > 0);

    const lengths = [...this.#prefixes.keys()].map(({ length }) => length);
    checkSameMembers('a lookup tries the lengths of the prefixes', this.#lengths.keys(), lengths);
    for (const [length, count] of this.#lengths)
      checkEqual(
        'each prefix counts for its length',
        count,
        lengths.filter((each) => each === length).length,
      );
  }
}

/** Returns true if the key is new. */
function addTo<Value>(map: Map<ByteString, Set<Value>>, key: ByteString, value: Value): boolean {
  const values = map.get(key);
  if (values === undefined) map.set(key, new Set([value]));
  else values.add(value);
  return values === undefined;
}

/** Returns true if this removed the last value of the key. */
function deleteFrom<Value>(
  map: Map<ByteString, Set<Value>>,
  key: ByteString,
  value: Value,
): boolean {
  const values = map.get(key);
  if (values?.delete(value) !== true || values.size > 0) return false;
  map.delete(key);
  return true;
}
