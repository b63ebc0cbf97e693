/**
 * Turns YAML into keys. Nested names are joined with `/`, and a list is one JSON value. This reads the syntax tree,
 * because JavaScript's values would lose the text of `1.10`, and the lines for errors.
 */
import {
  Composer,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  Parser,
  visit,
} from 'yaml';
import type { Alias, CST, Document, ErrorCode, Node, YAMLMap } from 'yaml';
import { escapeControl } from '#core/text/safe-text.js';
import { DEPTH_MAX, invalid, TOO_DEEP } from '../input-limits.js';
import type { Entry } from '../undo/plan.js';
import { EntryList } from './entries.js';

/** Any other tag, such as `!Ref` or `!!binary`, means that the value is something else than its text. */
const PLAIN_TAG = /^tag:yaml\.org,2002:(str|int|float|bool|null|map|seq)$/;
/** RFC 8259, section 6. */
const JSON_NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/;
/** The spellings of true, false and null in YAML 1.2.2, section 10.3.2. `yes` and `no` are text there. */
const YAML_WORD = /^(true|True|TRUE|false|False|FALSE|null|Null|NULL)$/;
/** The syntax tree takes some hundred bytes for each token. A line such as `  port: 80` has eight. */
const TOKENS_MAX = 3_000_000;
/** Text from a web page has no-break spaces as indents and after `:`. YAML takes them for letters. */
export const FALSE_SPACE = /^\u00a0|:\u00a0/;
const USE_SPACES =
  'it has a no-break space (U+00A0); replace that with a space, or put quotes around the text';
const ADD_QUOTES = 'if this is text, put single quotes around it';
const BAD_TAG = `a tag, which begins with !, is not supported; write the value itself, or ${ADD_QUOTES}`;
const BAD_ALIAS = `an alias, which begins with *, must name a value that has ended before it; ${ADD_QUOTES}`;
/**
 * The errors that text causes if it lacks quotes, such as `@name@` and `a: b`, or has double ones: `"C:\Users"`. That
 * text may be a password, which the library's messages would quote.
 */
const QUOTING_ERRORS: Partial<Record<ErrorCode, string>> = {
  BAD_SCALAR_START: `a value begins with a reserved character; ${ADD_QUOTES}`,
  BAD_DQ_ESCAPE: `a backslash begins no valid escape sequence; ${ADD_QUOTES}`,
  BLOCK_AS_IMPLICIT_KEY: `a nested object or list needs a line of its own; ${ADD_QUOTES}`,
  UNEXPECTED_TOKEN: `it has unexpected characters; ${ADD_QUOTES}`,
  TAG_RESOLVE_FAILED: BAD_TAG,
  BAD_ALIAS,
};
/** Aliases may repeat this many characters in all. A few lines of nested aliases could otherwise fill the memory. */
const REPEATED_CHARACTERS_MAX = 4_000_000;

/**
 * Returns sorted entries. Throws a PreconditionFailed, with the line, if the text is broken or ambiguous. A text with
 * several documents needs `documentNumber`, which counts from 1.
 */
export function parseYaml(text: string, name: string, documentNumber?: number): Entry[] {
  // In YAML, CR alone ends a line too, but the library does not know that.
  return new YamlFile(text.replace(/\r\n?/g, '\n'), name, documentNumber).entries();
}

/** Returns the JSON for a plain scalar in a list. Returns null if it is a string. */
function toJsonLiteral(text: string): string | null {
  if (text === '' || text === '~') return 'null';
  if (YAML_WORD.test(text)) return text.toLowerCase();
  return JSON_NUMBER.test(text) ? text : null;
}

class YamlFile {
  readonly #entries = new EntryList();
  readonly #name: string;
  readonly #lines = new LineCounter();
  readonly #document: Document;
  readonly #aliasTargets = new Map<Alias, Node>();
  #repeatedCharacters = 0;

  constructor(text: string, name: string, documentNumber: number | undefined) {
    this.#name = name;
    const composer = new Composer({
      // In this schema, each scalar is a string.
      schema: 'failsafe',
      // The library's check takes quadratic time, so `#fields` does it.
      uniqueKeys: false,
    });
    this.#document = this.#choose([...composer.compose(this.#parse(text))], documentNumber);
    const [error] = this.#document.errors;
    if (error !== undefined) {
      if (FALSE_SPACE.test(text.slice(error.pos[0], error.pos[1])))
        throw invalid(this.#locate(error.pos[0]), USE_SPACES);
      const problem = QUOTING_ERRORS[error.code] ?? escapeControl(error.message);
      throw invalid(this.#locate(error.pos[0]), problem);
    }
    this.#checkTagsAndAliases();
  }

  entries(): Entry[] {
    const root = this.#document.contents;
    if (!isMap(root)) throw this.#invalid(root, 'expected an object, which has names and values');
    this.#flatten(root, '', 1);
    return this.#entries.sorted();
  }

  /** Feeds the parser token by token, to stop at a limit before the tree fills the memory or the stack. */
  *#parse(text: string): Generator<CST.Token> {
    const parser = new Parser(this.#lines.addNewLine);
    this.#lines.addNewLine(0);
    let tokens = 0;
    for (const token of new Lexer().lex(text)) {
      yield* parser.next(token);
      tokens += 1;
      if (tokens > TOKENS_MAX)
        throw invalid(this.#name, `it has more than ${TOKENS_MAX} tokens, the limit for YAML`);
      // The stack also has the document, and a scalar.
      if (parser.stack.length > DEPTH_MAX + 2) throw invalid(this.#locate(parser.offset), TOO_DEEP);
    }
    yield* parser.end();
  }

  #choose(documents: readonly Document.Parsed[], number: number | undefined): Document {
    // A spare `---` adds an empty document.
    const [first, second] = documents.filter(
      ({ contents, errors }) => errors.length > 0 || !isScalar(contents) || contents.source !== '',
    );
    if (first === undefined) throw invalid(this.#name, 'it has no keys');
    if (number === undefined && second !== undefined) {
      const problem = `a second document begins. Choose one with --document N, from 1 to ${documents.length}`;
      throw invalid(this.#locate(second.range[0]), problem);
    }
    const chosen = number === undefined ? first : documents[number - 1];
    if (chosen !== undefined) return chosen;
    throw invalid(this.#name, `it has no document ${number}; the last one is ${documents.length}`);
  }

  #flatten(map: YAMLMap, prefix: string, depth: number): void {
    for (const [name, node] of this.#fields(map, depth)) {
      if (isMap(node) && node.items.length > 0) {
        this.#flatten(node, `${prefix}${name}/`, depth + 1);
        continue;
      }
      const text = isMap(node) || isSeq(node) ? this.#toJson(node, depth + 1) : this.#textOf(node);
      const location = this.#locate((node ?? map).range?.[0]);
      this.#entries.add({ key: Buffer.from(prefix + name), value: Buffer.from(text) }, location);
    }
  }

  #toJson(node: Node | null, depth: number): string {
    if (isSeq(node)) {
      this.#checkDepth(node, depth);
      return `[${node.items.map((item) => this.#toJson(this.#resolve(item), depth + 1)).join()}]`;
    }
    if (isMap(node)) {
      const fields = [...this.#fields(node, depth)];
      return `{${fields.map(([name, value]) => `${JSON.stringify(name)}:${this.#toJson(value, depth + 1)}`).join()}}`;
    }
    const text = this.#textOf(node);
    const isString = isScalar(node) && (node.type !== 'PLAIN' || node.tag?.endsWith(':str'));
    return (isString ? null : toJsonLiteral(text)) ?? JSON.stringify(text);
  }

  /** Aliases and merges add levels that the parser does not see. */
  #checkDepth(node: Node, depth: number): void {
    if (depth > DEPTH_MAX) throw this.#invalid(node, TOO_DEEP);
  }

  /** Includes the fields that `<<` merges in. Own fields win, and then earlier ones (yaml.org/type/merge.html). */
  #fields(map: YAMLMap, depth: number): Map<string, Node | null> {
    this.#checkDepth(map, depth);
    const fields = new Map<string, Node | null>();
    const ownNames = new Set<string>();
    for (const pair of map.items) {
      const [key, value] = [this.#resolve(pair.key), this.#resolve(pair.value)];
      if (!isScalar(key))
        throw this.#invalid(key, `a name must be text, so this may be a template; ${ADD_QUOTES}`);
      const name = this.#textOf(key);
      if (key.type === 'PLAIN' && FALSE_SPACE.test(name)) throw this.#invalid(key, USE_SPACES);
      if (key.type === 'PLAIN' && name.startsWith('\ufeff'))
        throw this.#invalid(
          key,
          'it begins with a byte order mark, as from joined files; remove that',
        );
      if (ownNames.has(name)) throw this.#invalid(key, `the name "${name}" comes a second time`);
      ownNames.add(name);
      if (name === '<<' && key.type === 'PLAIN') this.#merge(fields, value, depth + 1);
      else fields.set(name, value);
    }
    return fields;
  }

  #merge(fields: Map<string, Node | null>, sources: Node | null, depth: number): void {
    for (const item of isSeq(sources) ? sources.items : [sources]) {
      const source = this.#resolve(item);
      if (!isMap(source)) throw this.#invalid(source, '<< can merge only objects');
      for (const [name, value] of this.#fields(source, depth)) {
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
        if (node.tag !== undefined && !PLAIN_TAG.test(node.tag)) throw this.#invalid(node, BAD_TAG);
        if (node.anchor !== undefined) anchors.set(node.anchor, node);
      },
      Alias: (_, alias, ancestors) => {
        const target = anchors.get(alias.source);
        if (target === undefined || ancestors.includes(target))
          throw this.#invalid(alias, BAD_ALIAS);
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
