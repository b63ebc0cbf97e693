/** Short labels for log entries. Real keys are long and much alike, so a label has the part that tells them apart. */
import type { LogCell } from '../../../proto/generated/relevo/v1/status.js';

const SYMBOLS: Readonly<Record<string, string>> = { empty: '∗', snapshot: '▣', membership: '⚇' };
const SEPARATOR = /[/_.:-]/;

interface Write {
  readonly sign: string;
  readonly key: string;
  readonly value?: string;
}

/** Null: the entry names no key. */
function writeOf({ kind, text }: LogCell): Write | null {
  if (kind !== 'command') return null;
  const [, key, value = ''] = /^put (.*?) = (.*)$/s.exec(text) ?? [];
  if (key !== undefined) return { sign: '', key, value };
  const [, verb, other] = /^(delete|txn on) (.*)$/s.exec(text) ?? [];
  return other === undefined ? null : { sign: verb === 'delete' ? '−' : '', key: other };
}

/** `cells`: all that are shown together. Returns a function that labels one of them with at most `most` characters. */
export function labeller(cells: readonly LogCell[], most: number): (cell: LogCell) => string {
  const keys = [...new Set(cells.flatMap((cell) => writeOf(cell)?.key ?? []))];
  return (cell) => {
    const write = writeOf(cell);
    if (write === null) return SYMBOLS[cell.kind] ?? cut(cell.text.split(' ', 1)[0] ?? '', most);
    const { sign, key, value } = write;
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
