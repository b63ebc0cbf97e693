/** Short labels for log entries. Real keys are long and much alike, so a label has the part that tells them apart. */
import type { LogCell } from '../../../proto/generated/relevo/v1/status.js';

const SYMBOLS: Readonly<Record<string, string>> = { empty: '∗', snapshot: '▣', membership: '⚇' };
const SEPARATOR = /[/_.:-]/;

/** `cells`: all that are shown together. Returns a function that labels one of them with at most `most` characters. */
export function labeller(cells: readonly LogCell[], most: number): (cell: LogCell) => string {
  const keys = [...new Set(cells.flatMap((cell) => cell.key ?? []))];
  return ({ kind, operation = '', key, value }) => {
    if (key === undefined) return SYMBOLS[kind] ?? cut(operation, most);
    const sign = operation === 'delete' ? '−' : '';
    if (value !== undefined && key.length <= most / 2) return cut(`${key}=${value}`, most);
    return sign + tellingPart(key, keys, most - sign.length);
  };
}

const cut = (text: string, most: number): string =>
  text.length <= most ? text : `${text.slice(0, most - 1)}…`;

/** The part that ends with the word in which the key first differs from the key that is most like it. */
function tellingPart(key: string, keys: readonly string[], most: number): string {
  if (key.length <= most) return key;
  const others = keys.filter((other) => other !== key);
  const difference =
    others.length === 0 ? key.length : Math.max(...others.map((other) => sharedLength(key, other)));
  const toSeparator = key.slice(difference).search(SEPARATOR);
  const end = toSeparator < 0 ? key.length : difference + Math.max(1, toSeparator);
  if (end - difference >= most) return cut(key.slice(difference), most);
  if (end < most) return cut(key, most);
  const part = key.slice(end - most + 1, end);
  // After a slash, the name is complete.
  const slash = part.lastIndexOf('/', difference - (end - most + 1) - 1);
  return slash >= 0 && slash < part.length - 3 ? part.slice(slash + 1) : `…${part}`;
}

function sharedLength(one: string, other: string): number {
  let length = 0;
  while (length < one.length && one[length] === other[length]) length += 1;
  return length;
}
