/** Reads settings and Consul's keys from JSON. */
import { escapeControl } from '#core/text/safe-text.js';
import { invalid } from '../input-limits.js';
import type { Entry } from '../undo/plan.js';
import { decodeBase64, EntryList } from './entries.js';
import { walkJson, type JsonListener } from './json-walk.js';

/** Returns sorted entries. Nested names are joined with `/`, and a list is one JSON value. */
export function parseJson(text: string, file: string): Entry[] {
  const entries = new EntryList();
  walkJson(text, file, new Flattener(file, entries));
  return entries.sorted();
}

/** An object or a list that has begun, but not ended. */
interface Level {
  readonly line: number;
  /** What the keys of its fields begin with. */
  readonly prefix: string;
  /** The names so far; null for a list. */
  readonly names: Set<string> | null;
  /** In a list, and at all levels inside one: the JSON of the items so far. Null where fields become keys. */
  readonly items: string[] | null;
  /** The name whose value comes next. */
  name: string;
}

class Flattener implements JsonListener {
  readonly #file: string;
  readonly #entries: EntryList;
  readonly #levels: Level[] = [];

  constructor(file: string, entries: EntryList) {
    this.#file = file;
    this.#entries = entries;
  }

  open(kind: 'object' | 'list', line: number): void {
    const isList = kind === 'list';
    const parent = isList ? this.#current(line) : this.#levels.at(-1);
    this.#levels.push({
      line,
      prefix: parent === undefined ? '' : `${parent.prefix}${parent.name}/`,
      names: isList ? null : new Set(),
      items: isList || parent?.items ? [] : null,
      name: '',
    });
  }

  name(name: string, line: number): void {
    const level = this.#current(line);
    if (level.names?.has(name) === true)
      throw invalid(this.#locate(line), escapeControl(`the name "${name}" comes a second time`));
    level.names?.add(name);
    level.name = name;
  }

  scalar(text: string, isString: boolean, line: number): void {
    const { prefix, name, names, items } = this.#current(line);
    if (items === null) {
      const [key, value] = [Buffer.from(prefix + name), Buffer.from(text)];
      this.#entries.add({ key, value }, this.#locate(line));
      return;
    }
    const json = isString ? JSON.stringify(text) : text;
    items.push(names === null ? json : `${JSON.stringify(name)}:${json}`);
  }

  close(): void {
    const level = this.#levels.pop();
    if (level === undefined || this.#levels.length === 0) return;
    const { line, names, items } = level;
    if (items === null && names?.size !== 0) return;
    const content = items?.join() ?? '';
    this.scalar(names === null ? `[${content}]` : `{${content}}`, false, line);
  }

  #current(line: number): Level {
    const level = this.#levels.at(-1);
    if (level !== undefined) return level;
    throw invalid(this.#locate(line), 'expected an object, which has names and values');
  }

  #locate(line: number): string {
    return `${this.#file}, line ${line}`;
  }
}

/**
 * Returns the sorted entries of `[{ key, flags, value }]`, whose values are base64. Consul's HTTP API writes these
 * names with capitals. The store has no place for the flags.
 */
export function parseConsul(text: string, file: string): Entry[] {
  walkJson(text, file);
  const pairs: unknown = JSON.parse(text);
  if (!Array.isArray(pairs)) throw invalid(file, 'an export of Consul must be a list');
  const entries = new EntryList();
  pairs.forEach((pair: Record<string, unknown> | null, index) => {
    const location = `${file}, item ${index + 1}`;
    const { Key, Value, key = Key, value = Value } = pair ?? {};
    if (typeof key !== 'string' || value === undefined)
      throw invalid(location, 'expected "key" and "value", as from consul kv export');
    entries.add({ key: Buffer.from(key), value: decodeBase64(value ?? '', location) }, location);
  });
  return entries.sorted();
}
