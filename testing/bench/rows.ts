/** The rows of the benchmark. A row is a load, and what a turn does under it. */
import { FEATURE_ROWS, HTTP_ROWS } from './feature-rows.js';
import { HEAVY_ROWS } from './heavy-rows.js';
import type { Row } from './row.js';

export const ROWS: readonly Row[] = [...FEATURE_ROWS, ...HTTP_ROWS, ...HEAVY_ROWS];
export const DEFAULT_ROWS = 'kill,put1,get1,put,get,library-put,library-get';

/** Takes a list of names, which may end with `*`, and of the word `features`. Throws if one matches no row. */
export function chooseRows(list: string): Row[] {
  const chosen = list.split(',').flatMap((pattern) => {
    if (pattern === 'features') return FEATURE_ROWS;
    const found = ROWS.filter(({ name }) =>
      pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern,
    );
    if (found.length === 0) throw new Error(`there is no row ${pattern}; --list prints the rows`);
    return found;
  });
  return [...new Set(chosen)];
}

/** Groups the rows that use the same clusters. A heavy row would change them for the next. */
export function groupRows(rows: readonly Row[], sharesClusters: boolean): Row[][] {
  const groups = new Map<string, Row[]>();
  for (const row of rows) {
    const isAlone = !sharesClusters || HEAVY_ROWS.includes(row);
    const key = isAlone ? row.name : `${row.isSecure} ${row.isOverHttp}`;
    groups.set(key, [...(groups.get(key) ?? []), row]);
  }
  return [...groups.values()];
}
