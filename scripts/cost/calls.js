// Reads V8's coverage reports.

/** Functions with fewer calls per operation are ignored. They belong to timers or rare cases. */
const CALLS_MIN = 0.75;

/**
 * Adds up the calls of the functions that each operation runs through. `report`: V8's counts of one process during
 * `operations` operations. `isCounted` gets the URL of each file.
 */
export function countCalls(report, operations, isCounted) {
  return report.result
    .filter(({ url }) => isCounted(url))
    .flatMap(({ functions }) => functions.map(({ ranges: [whole] }) => whole.count))
    .filter((count) => count >= CALLS_MIN * operations)
    .reduce((total, count) => total + count, 0);
}
