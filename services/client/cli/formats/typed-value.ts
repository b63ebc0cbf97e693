/**
 * The store has only text, but YAML and nested JSON have types. A value gets a type only if that loses nothing: an
 * import stores the same text again, and a reader that prints the value prints that text. So `5432` is a number, but
 * `1.10` and `007` stay text.
 */
import { parseTree, type Node } from 'jsonc-parser';
import type { Tree } from '#library/settings/tree.js';
import { PreconditionFailed } from '../exit-code.js';
import { DEPTH_MAX } from '../input-limits.js';
import { parseJson } from './json.js';

/** A number, `true`, `false` or `null`, as JSON spells it. JavaScript's numbers would lose digits. */
export class Literal {
  readonly json: string;

  constructor(json: string) {
    this.json = json;
  }
}

export type TypedValue = string | Literal | TypedValue[] | Map<string, TypedValue>;

/** Many readers print a number below 0.0001 with an exponent. */
const DECIMAL = /^-?(?!0\.0000)\d+(\.\d+)?$/;

export function toTypedTree(tree: Tree, depth = 1): TypedValue {
  return new Map(
    Array.from(tree, ([name, field]) => [
      name,
      field instanceof Map ? toTypedTree(field, depth + 1) : toTypedValue(field.value, depth),
    ]),
  );
}

/**
 * Nests names without ever losing or refusing one. A name keeps its slashes if it ends after the slash, or if its
 * folder is a key too, as with `a` and `a/b`. `onClash` gets each such folder once.
 */
export function nestAnyNames(
  settings: ReadonlyMap<string, string>,
  onClash: (name: string) => void = () => undefined,
): TypedValue {
  const clashes = new Set<string>();
  function nest(names: ReadonlyMap<string, string>, path: string, depth: number): TypedValue {
    const fields = new Map<string, string | Map<string, string>>();
    for (const [name, value] of names) {
      const [, head, rest = ''] = /^(.[^/]*)\/(.+)$/s.exec(name) ?? [];
      if (head === undefined || names.has(head) || depth === DEPTH_MAX) {
        if (head !== undefined && names.has(head)) clashes.add(path + head);
        fields.set(name, value);
        continue;
      }
      const folder = fields.get(head);
      fields.set(
        head,
        (folder instanceof Map ? folder : new Map<string, string>()).set(rest, value),
      );
    }
    return new Map(
      Array.from(fields, ([name, field]) => [
        name,
        field instanceof Map
          ? nest(field, `${path}${name}/`, depth + 1)
          : toTypedValue(field, depth),
      ]),
    );
  }
  const root = nest(settings, '', 1);
  for (const name of clashes) onClash(name);
  return root;
}

/** `depth` is the number of objects around the value. */
function toTypedValue(text: string, depth: number): TypedValue {
  if (['true', 'false', 'null'].includes(text) || isExactNumber(text)) return new Literal(text);
  if (text === '{}' && depth < DEPTH_MAX) return new Map();
  const list = isStoredList(text, depth) ? parseTree(text) : undefined;
  return list === undefined ? text : fromTree(list, text);
}

function isExactNumber(text: string): boolean {
  const number = Number(text);
  return DECIMAL.test(text) && String(number) === text && Number.isSafeInteger(Math.trunc(number));
}

/** Whether an import stores a list at this depth as exactly this text. It would remove the space from `[1, 2]`. */
function isStoredList(text: string, depth: number): boolean {
  if (!text.startsWith('[')) return false;
  try {
    const [entry] = parseJson('{"a":'.repeat(depth) + text + '}'.repeat(depth), '');
    return entry?.value.toString() === text;
  } catch (error) {
    if (error instanceof PreconditionFailed) return false;
    throw error;
  }
}

function fromTree({ type, offset, length, value, children = [] }: Node, json: string): TypedValue {
  if (typeof value === 'string') return value;
  if (type === 'array') return children.map((item) => fromTree(item, json));
  if (type !== 'object') return new Literal(json.slice(offset, offset + length));
  const fields = new Map<string, TypedValue>();
  for (const { children: [name, field] = [] } of children) {
    if (name && field) fields.set(String(name.value), fromTree(field, json));
  }
  return fields;
}
