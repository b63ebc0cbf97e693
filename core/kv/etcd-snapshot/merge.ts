/**
 * The merge step of a merge sort. etcd orders versions by revision, and Relevo by key, so import and export must sort
 * the versions. Both sort short lists of references, called runs, and merge the runs while they write. So the data is
 * never copied as a whole.
 */

/** Merges sorted runs lazily. If two values are equal, the value of the earlier run comes first. */
export function mergeRuns<Value>(
  runs: readonly Iterable<Value>[],
  isBefore: (a: Value, b: Value) => boolean,
): Iterable<Value> {
  if (runs.length <= 1) return runs[0] ?? [];
  const middle = runs.length >>> 1;
  const early = mergeRuns(runs.slice(0, middle), isBefore);
  return mergeTwo(early, mergeRuns(runs.slice(middle), isBefore), isBefore);
}

function* mergeTwo<Value>(
  early: Iterable<Value>,
  late: Iterable<Value>,
  isBefore: (a: Value, b: Value) => boolean,
): Generator<Value, void> {
  const lateValues = late[Symbol.iterator]();
  let next = lateValues.next();
  for (const value of early) {
    for (; next.done !== true && isBefore(next.value, value); next = lateValues.next()) {
      yield next.value;
    }
    yield value;
  }
  for (; next.done !== true; next = lateValues.next()) yield next.value;
}
