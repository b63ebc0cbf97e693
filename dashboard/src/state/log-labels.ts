/**
 * Makes labels of a few characters for the log entries (cells) in the Cluster view. Real keys are long and much alike,
 * so a label shows the part in which its key differs from the other visible keys.
 */
import type { LogCell } from '#proto/generated/relevo/v1/status.js';
import { isHousekeeping } from './log-columns.js';

const SYMBOLS: Readonly<Record<string, string>> = { snapshot: '▣', membership: '⚇' };
const NAME_LENGTH_MIN = 3;
const SEPARATOR = /[/_.:-]/;

/** Returns a function that labels one of the visible `cells` with at most `lengthMax` characters. */
export function createLabeller(
  cells: readonly LogCell[],
  lengthMax: number,
): (cell: LogCell) => string {
  const keys = [...new Set(cells.flatMap((cell) => cell.key ?? []))];
  return (cell) => {
    const { kind, operation = '', key, value } = cell;
    if (isHousekeeping(cell)) return SYMBOLS[kind] ?? '∗';
    if (key === undefined) return SYMBOLS[kind] ?? truncate(operation, lengthMax);
    const sign = operation === 'delete' ? '−' : '';
    if (value !== undefined && key.length <= lengthMax / 2)
      return truncate(`${key}=${value}`, lengthMax);
    return sign + distinctPart(key, keys, lengthMax - sign.length);
  };
}

const truncate = (text: string, lengthMax: number): string =>
  text.length <= lengthMax ? text : `${text.slice(0, lengthMax - 1)}…`;

/** Shortens a key, but keeps the word in which it first differs from the most similar other key. */
function distinctPart(key: string, keys: readonly string[], lengthMax: number): string {
  if (key.length <= lengthMax) return key;
  const others = keys.filter((b) => b !== key);
  const differsAt =
    others.length === 0 ? key.length : Math.max(...others.map((b) => commonPrefixLength(key, b)));
  const toSeparator = key.slice(differsAt).search(SEPARATOR);
  const end = toSeparator < 0 ? key.length : differsAt + Math.max(1, toSeparator);
  if (end - differsAt >= lengthMax) return truncate(key.slice(differsAt), lengthMax);
  if (end < lengthMax) return truncate(key, lengthMax);
  const part = key.slice(end - lengthMax + 1, end);
  // If a slash precedes the difference and enough text follows it, start there. Such a name needs no ellipsis.
  const slash = part.lastIndexOf('/', differsAt - (end - lengthMax + 1) - 1);
  return slash >= 0 && slash < part.length - NAME_LENGTH_MIN ? part.slice(slash + 1) : `…${part}`;
}

function commonPrefixLength(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length += 1;
  return length;
}
