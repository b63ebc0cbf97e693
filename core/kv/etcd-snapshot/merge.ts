/**
 * etcd orders versions by revision, and Relevo by key. Both directions sort them in short runs, which hold only a reference to each
 * version, and merge the runs while they write.
 */

/** Merges sorted runs. Of equal values, that of the earlier run comes first. */
export function merged<Value>(
  runs: readonly Iterable<Value>[],
  isBefore: (one: Value, other: Value) => boolean,
): Iterable<Value> {
  if (runs.length <= 1) return runs[0] ?? [];
  const middle = runs.length >>> 1;
  const early = merged(runs.slice(0, middle), isBefore);
  return mergedPair(early, merged(runs.slice(middle), isBefore), isBefore);
}

function* mergedPair<Value>(
  early: Iterable<Value>,
  late: Iterable<Value>,
  isBefore: (one: Value, other: Value) => boolean,
): Generator<Value, void> {
  const others = late[Symbol.iterator]();
  let other = others.next();
  for (const value of early) {
    for (; other.done !== true && isBefore(other.value, value); other = others.next()) {
      yield other.value;
    }
    yield value;
  }
  for (; other.done !== true; other = others.next()) yield other.value;
}
