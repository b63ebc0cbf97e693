/**
 * Writes keys as nested YAML, which `yaml.ts` turns into the same keys. A value is plain, and a list is a list,
 * wherever that gives the same bytes. So `port: 5432` comes back as it went in.
 */
import { parseTree, type Node } from 'jsonc-parser';
import { PreconditionFailed } from '../exit-code.js';
import { DEPTH_MAX } from '../input-limits.js';
import { parseJson } from './json.js';
import { FALSE_SPACE, toJsonLiteral } from './yaml.js';

/** What a plain scalar in a block cannot have (YAML 1.2.2, section 7.3.3), and what begins or ends a document. */
const NOT_PLAIN = /^$|^[ ,[\]{}#&*!|>'"%@`]|^(?:[?-]|---|\.\.\.)(?: |$)|:(?: |$)| #| $/;
const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\uFFFE\uFFFF]/gu;
const NOT_ASCII = /[^ -~]/gu;
/** A longer name needs `?` before it (section 7.4.2). */
const NAME_LENGTH_MAX = 1000;

/** Text that follows its name or dash on the same line, or else the lines of a block. */
type Rendered = string | string[];

export function formatYaml(settings: ReadonlyMap<string, string>, needsAscii: boolean): string {
  const lines = new YamlWriter(needsAscii ? NOT_ASCII : UNPRINTABLE).folder(settings, 1);
  return `${lines.length === 0 ? '{}' : lines.join('\n')}\n`;
}

class YamlWriter {
  readonly #escaped: RegExp;

  constructor(escaped: RegExp) {
    this.#escaped = escaped;
  }

  /** A name keeps its slashes if its folder is a key too, as with `a` and `a/b`, or if it ends after the slash. */
  folder(settings: ReadonlyMap<string, string>, depth: number): string[] {
    const fields = new Map<string, string | Map<string, string>>();
    for (const [name, value] of settings) {
      const [, head, rest = ''] = /^(.[^/]*)\/(.+)$/s.exec(name) ?? [];
      if (head === undefined || settings.has(head) || depth === DEPTH_MAX) {
        fields.set(name, value);
        continue;
      }
      const folder = fields.get(head);
      fields.set(
        head,
        (folder instanceof Map ? folder : new Map<string, string>()).set(rest, value),
      );
    }
    return [...fields].flatMap(([name, field]) =>
      this.#field(
        name,
        field instanceof Map ? this.folder(field, depth + 1) : this.#value(field, depth),
      ),
    );
  }

  #value(text: string, depth: number): Rendered {
    if (text === '' || (text === '{}' && depth < DEPTH_MAX)) return text;
    const list = isStoredList(text, depth) ? parseTree(text) : undefined;
    return list === undefined ? this.#scalar(text) : this.#item(list, text);
  }

  /** Renders a part of the list `json`. */
  #item({ type, offset, length, value, children = [] }: Node, json: string): Rendered {
    if (typeof value === 'string') return this.#scalar(value, toJsonLiteral(value) !== null);
    if (children.length === 0) return json.slice(offset, offset + length);
    return children.flatMap((child) => {
      const [name, field] = type === 'object' ? (child.children ?? []) : [];
      if (name && field) return this.#field(String(name.value), this.#item(field, json));
      return [this.#item(child, json)].flat().map((line, at) => (at === 0 ? '- ' : '  ') + line);
    });
  }

  #field(name: string, value: Rendered): string[] {
    const key = this.#scalar(name, name === '<<' || FALSE_SPACE.test(name));
    const [before, start] = key.length > NAME_LENGTH_MAX ? [[`? ${key}`], ':'] : [[], `${key}:`];
    if (typeof value === 'string') return [...before, value === '' ? start : `${start} ${value}`];
    return [...before, start, ...value.map((line) => `  ${line}`)];
  }

  #scalar(text: string, needsQuotes = false): string {
    if (text.search(this.#escaped) === -1) {
      if (!needsQuotes && !NOT_PLAIN.test(text)) return text;
      if (/["\\]/.test(text)) return `'${text.replaceAll("'", "''")}'`;
    }
    return JSON.stringify(text).replace(this.#escaped, (character) => {
      const code = (character.codePointAt(0) ?? 0).toString(16);
      return code.length > 4 ? `\\U${code.padStart(8, '0')}` : `\\u${code.padStart(4, '0')}`;
    });
  }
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
