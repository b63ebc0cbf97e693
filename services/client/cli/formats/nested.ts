/**
 * Turns YAML into keys, and also JSON, which is a subset of it. Nested names are joined with `/`,
 * and a list is one JSON value. This reads the syntax tree, because JavaScript's values would lose the text of `1.10`,
 * and the lines for errors.
 */
import {
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  parseAllDocuments,
  visit,
} from 'yaml';
import type { Alias, Document, Node, YAMLMap } from 'yaml';
import { escapeControl } from '#core/text/safe-text.js';
import type { Entry } from '../undo/plan.js';
import { invalid, sortUnique, type LocatedEntry } from './entries.js';

/** Any other tag, such as `!Ref` or `!!binary`, means that the value is something else than its text. */
const PLAIN_TAG = /^tag:yaml\.org,2002:(str|int|float|bool|null|map|seq)$/;
/** What JSON writes without quotes (RFC 8259, sections 3 and 6). */
const JSON_LITERAL = /^(true|false|null|-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?)$/;
/** Aliases may repeat this many characters in all. A few lines of nested aliases could otherwise fill the memory. */
const REPEATED_CHARACTERS_MAX = 4_000_000;

/**
 * Returns sorted entries. Throws a PreconditionFailed, with the line, if the text is broken or ambiguous. A text with
 * several documents needs `documentNumber`, which counts from 1.
 */
export function parseNested(text: string, name: string, documentNumber?: number): Entry[] {
  return sortUnique([...new NestedFile(text, name, documentNumber).entries()]);
}

class NestedFile {
  readonly #name: string;
  readonly #lines = new LineCounter();
  readonly #document: Document;
  readonly #aliasTargets = new Map<Alias, Node>();
  #repeatedCharacters = 0;

  constructor(text: string, name: string, documentNumber: number | undefined) {
    this.#name = name;
    const documents = parseAllDocuments(text, {
      // In this schema, each scalar is a string.
      schema: 'failsafe',
      // The library's check takes quadratic time, so `#fields` does it.
      uniqueKeys: false,
      prettyErrors: false,
      lineCounter: this.#lines,
    });
    this.#document = this.#choose(documents, documentNumber);
    const [error] = this.#document.errors;
    if (error !== undefined)
      throw invalid(this.#locate(error.pos[0]), escapeControl(error.message));
    this.#checkTagsAndAliases();
  }

  *entries(): Generator<LocatedEntry> {
    const root = this.#document.contents;
    if (!isMap(root)) throw this.#invalid(root, 'expected an object, which has names and values');
    yield* this.#flatten(root, '');
  }

  #choose(documents: readonly Document.Parsed[], number: number | undefined): Document {
    const [first, second] = documents;
    if (first === undefined) throw invalid(this.#name, 'it has no keys');
    if (number === undefined && second !== undefined) {
      const problem = `a second document begins. Choose one with --document N, from 1 to ${documents.length}`;
      throw invalid(this.#locate(second.range[0]), problem);
    }
    const chosen = documents[(number ?? 1) - 1];
    if (chosen !== undefined) return chosen;
    throw invalid(this.#name, `it has no document ${number}; the last one is ${documents.length}`);
  }

  *#flatten(map: YAMLMap, prefix: string): Generator<LocatedEntry> {
    for (const [name, node] of this.#fields(map)) {
      if (isMap(node) && node.items.length > 0) {
        yield* this.#flatten(node, `${prefix}${name}/`);
        continue;
      }
      const text = isMap(node) || isSeq(node) ? this.#toJson(node) : this.#textOf(node);
      const location = this.#locate((node ?? map).range?.[0]);
      yield { key: Buffer.from(prefix + name), value: Buffer.from(text), location };
    }
  }

  #toJson(node: Node | null): string {
    if (isSeq(node))
      return `[${node.items.map((item) => this.#toJson(this.#resolve(item))).join()}]`;
    if (isMap(node)) {
      const fields = [...this.#fields(node)];
      return `{${fields.map(([name, value]) => `${JSON.stringify(name)}:${this.#toJson(value)}`).join()}}`;
    }
    const text = this.#textOf(node);
    const isString = isScalar(node) && (node.type !== 'PLAIN' || node.tag?.endsWith(':str'));
    if (!isString && text === '') return 'null';
    return !isString && JSON_LITERAL.test(text) ? text : JSON.stringify(text);
  }

  /** Includes the fields that `<<` merges in. Own fields win, and then earlier ones (yaml.org/type/merge.html). */
  #fields(map: YAMLMap): Map<string, Node | null> {
    const fields = new Map<string, Node | null>();
    const ownNames = new Set<string>();
    for (const pair of map.items) {
      const [key, value] = [this.#resolve(pair.key), this.#resolve(pair.value)];
      if (!isScalar(key)) throw this.#invalid(key, 'a name must be text; is this a template?');
      const name = this.#textOf(key);
      if (ownNames.has(name)) throw this.#invalid(key, `the name "${name}" comes a second time`);
      ownNames.add(name);
      if (name === '<<' && key.type === 'PLAIN') this.#merge(fields, value);
      else fields.set(name, value);
    }
    return fields;
  }

  #merge(fields: Map<string, Node | null>, sources: Node | null): void {
    for (const item of isSeq(sources) ? sources.items : [sources]) {
      const source = this.#resolve(item);
      if (!isMap(source)) throw this.#invalid(source, '<< can merge only objects');
      for (const [name, value] of this.#fields(source)) {
        if (!fields.has(name)) fields.set(name, value);
      }
    }
  }

  #textOf(node: Node | null): string {
    const text = isScalar(node) ? (node.source ?? '') : '';
    if (/\p{Surrogate}/u.test(text)) throw this.#invalid(node, 'it has half of a surrogate pair');
    return text;
  }

  /** Follows an alias. Returns null for a value that is left out. */
  #resolve(node: unknown): Node | null {
    if (!isAlias(node)) return isNode(node) ? node : null;
    const target = this.#aliasTargets.get(node) ?? null;
    const [start, end] = target?.range ?? [0, 0];
    this.#repeatedCharacters += end - start;
    if (this.#repeatedCharacters <= REPEATED_CHARACTERS_MAX) return target;
    throw this.#invalid(node, 'the aliases repeat too much text');
  }

  /** Also finds the target of each alias: the last anchor of its name before it. */
  #checkTagsAndAliases(): void {
    const anchors = new Map<string, Node>();
    visit(this.#document, {
      Value: (_, node) => {
        if (node.tag !== undefined && !PLAIN_TAG.test(node.tag))
          throw this.#invalid(node, `the tag ${node.tag} is not supported; write the value itself`);
        if (node.anchor !== undefined) anchors.set(node.anchor, node);
      },
      Alias: (_, alias, ancestors) => {
        const target = anchors.get(alias.source);
        if (target === undefined || ancestors.includes(target))
          throw this.#invalid(alias, `*${alias.source} must name a value that has ended before it`);
        this.#aliasTargets.set(alias, target);
      },
    });
  }

  #invalid(node: Node | null, problem: string): Error {
    return invalid(this.#locate(node?.range?.[0]), escapeControl(problem));
  }

  #locate(offset = 0): string {
    return `${this.#name}, line ${this.#lines.linePos(offset).line}`;
  }
}
