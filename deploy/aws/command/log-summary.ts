/** Shortens the table of `relevo inspect` for `files`, so that the writes of a probe hide no others. */

const LINES_MAX = 12;
/** The columns are the index, the term, the state and the entry. */
const ROW = /^ +(\d+) +(\d+) +\S.*? {2,}(.+)$/gm;
const PROBE_WRITE = /^(?:put|delete the keys with the prefix) probe\/[\da-f]{8}\//;

interface Row {
  readonly index: string;
  readonly term: string;
  readonly entry: string;
}

/**
 * Returns a table with the newest writes, one line for consecutive writes of the probe, and each change of the term.
 * It has only what Raft replicates. Sizes, checksums and states depend on when each node has synced its files.
 */
export function summariseLog(inspection: string): string[] {
  const writes = [...inspection.matchAll(ROW)].map(([, index = '', term = '', entry = '']) => ({
    index,
    term,
    entry,
  }));
  if (writes.length === 0) return ['(none since its last snapshot)'];
  const terms = [...new Set(writes.map(({ term }) => term))];
  const rows = terms.flatMap((term, at) => [
    ...(at > 0 ? [{ index: '', term, entry: `(a new leader begins term ${term})` }] : []),
    ...foldProbe(writes.filter((write) => write.term === term)),
  ]);
  const table = [{ index: 'INDEX', term: 'TERM', entry: 'ENTRY' }, ...rows.slice(-LINES_MAX)];
  const width = Math.max(...table.map(({ index }) => index.length));
  return table.map(
    ({ index, term, entry }) => `${index.padEnd(width)}  ${term.padEnd(4)}  ${entry}`,
  );
}

/** Another write ends a row of the probe, so that the indexes stay in order. */
function foldProbe(writes: readonly Row[]): Row[] {
  const isOfProbe = (at: number) => PROBE_WRITE.test(writes[at]?.entry ?? '');
  return writes.flatMap((write, at) => {
    if (!isOfProbe(at)) return [write];
    if (isOfProbe(at - 1)) return [];
    let last = at;
    while (isOfProbe(last + 1)) last += 1;
    const index = last === at ? write.index : `${write.index}-${writes[last]?.index}`;
    return [{ ...write, index, entry: '(writes of the probe)' }];
  });
}
