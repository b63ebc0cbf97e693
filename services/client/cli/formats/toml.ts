/**
 * Turns TOML 1.1, which includes 1.0, into keys. Nested names are joined with `/`, and a list is one JSON value. This
 * reads the syntax tree, because JavaScript's values would lose the text of `1.10` and the microseconds of a time.
 *
 * The parser needs much memory, so the limits for TOML are low. Its version is held, because later ones need Node.js
 * 20.19.
 */
import { ParseError, parseTOML, type AST } from 'toml-eslint-parser';
import { escapeControl } from '#core/text/safe-text.js';
import { DEPTH_MAX, invalid, TOO_DEEP } from '../input-limits.js';
import type { Entry } from '../undo/plan.js';
import { EntryList, nameLookalike } from './entries.js';

/** The parser passes the characters of a string as arguments, so it runs out of stack at about twice this length. */
const STRING_LENGTH_MAX = 65_536;
const TOO_LONG = `a value has more than ${STRING_LENGTH_MAX} characters, the limit for TOML`;

/** The syntax tree takes up to 5 KiB for each of these characters. The parser can't be stopped, so they count first. */
const MARKS = /[=,.[#]/;
const MARKS_MAX = 200_000;

/** A list is a Map too, whose names are its indexes. */
interface Branch {
  readonly isList: boolean;
  readonly line: number;
  readonly children: Map<Name, Branch | AST.TOMLValue>;
}
type Name = string | number;

/** Returns sorted entries. Throws a PreconditionFailed, with the line, if the text is broken. */
export function parseToml(text: string, file: string): Entry[] {
  if (text.split(MARKS, MARKS_MAX + 2).length > MARKS_MAX + 1)
    throw invalid(
      file,
      `it has more than ${MARKS_MAX} of the characters = , . [ #, the limit for TOML`,
    );
  // A string that spans lines must not depend on the line ends of the editor.
  return new TomlFile(file).read(text.replace(/\r\n?/g, '\n'));
}

class TomlFile {
  readonly #file: string;
  readonly #root: Branch = { isList: false, line: 1, children: new Map() };
  readonly #entries = new EntryList();

  constructor(file: string) {
    this.#file = file;
  }

  read(text: string): Entry[] {
    for (const node of this.#parse(text).body[0].body) {
      if (node.type === 'TOMLKeyValue') {
        this.#addField([], node);
        continue;
      }
      this.#branchAt(node.resolvedKey, false, node.loc.start.line);
      for (const field of node.body) this.#addField(node.resolvedKey, field);
    }
    this.#flatten(this.#root, '');
    return this.#entries.sorted();
  }

  #parse(text: string): AST.TOMLProgram {
    try {
      return parseTOML(text, { tomlVersion: '1.1' });
    } catch (error) {
      if (error instanceof ParseError)
        throw invalid(
          this.#locate(error.lineNumber),
          `invalid TOML: ${escapeControl(error.message)}${nameLookalike(text, error.index)}`,
        );
      if ((error as Error).name !== 'RangeError') throw error;
      throw invalid(this.#file, `${TOO_LONG}, or ${TOO_DEEP}`);
    }
  }

  #addField(table: readonly Name[], { key, value }: AST.TOMLKeyValue): void {
    const names = key.keys.map((part) => (part.type === 'TOMLBare' ? part.name : part.value));
    this.#add([...table, ...names], value);
  }

  #add(path: readonly Name[], node: AST.TOMLContentNode): void {
    const { line } = node.loc.start;
    if (node.type === 'TOMLValue') {
      if (node.kind === 'string' && node.value.length > STRING_LENGTH_MAX)
        throw invalid(this.#locate(line), TOO_LONG);
      const name = path.at(-1) ?? '';
      this.#branchAt(path.slice(0, -1), typeof name === 'number', line).children.set(name, node);
      return;
    }
    this.#branchAt(path, node.type === 'TOMLArray', line);
    if (node.type === 'TOMLArray')
      node.elements.forEach((element, index) => this.#add([...path, index], element));
    else for (const field of node.body) this.#addField(path, field);
  }

  /** Creates the branches that are missing. The parser has refused each name that is defined twice. */
  #branchAt(path: readonly Name[], isList: boolean, line: number): Branch {
    if (path.length >= DEPTH_MAX) throw invalid(this.#locate(line), TOO_DEEP);
    return path.reduce<Branch>(({ children }, name, at) => {
      const child = children.get(name) ?? {
        isList: at === path.length - 1 ? isList : typeof path[at + 1] === 'number',
        line,
        children: new Map(),
      };
      if (!isBranch(child)) throw invalid(this.#locate(line), 'a value cannot become a table');
      children.set(name, child);
      return child;
    }, this.#root);
  }

  #flatten({ children }: Branch, prefix: string): void {
    for (const [name, child] of children) {
      if (isBranch(child) && !child.isList && child.children.size > 0) {
        this.#flatten(child, `${prefix}${name}/`);
        continue;
      }
      const [text, line] = isBranch(child)
        ? [toJson(child), child.line]
        : [textOf(child), child.loc.start.line];
      const entry = { key: Buffer.from(`${prefix}${name}`), value: Buffer.from(text) };
      this.#entries.add(entry, this.#locate(line));
    }
  }

  #locate(line: number): string {
    return `${this.#file}, line ${line}`;
  }
}

const isBranch = (node: Branch | AST.TOMLValue): node is Branch => 'children' in node;

/** A number gets JSON's spelling, because few programs read `1_000` or `0o755`. It keeps all its digits. */
function textOf(node: AST.TOMLValue): string {
  if (node.kind === 'integer') return String(node.bigint);
  if (node.kind === 'float') return node.number.replace(/^\+/, '');
  return 'datetime' in node ? node.datetime : String(node.value);
}

function toJson(node: Branch | AST.TOMLValue): string {
  if (!isBranch(node)) {
    const text = textOf(node);
    // JSON has no dates, and no `inf` or `nan`.
    const isText = node.kind === 'string' || 'datetime' in node || /inf|nan/.test(text);
    return isText ? JSON.stringify(text) : text;
  }
  if (node.isList) return `[${Array.from(node.children.values(), toJson).join()}]`;
  const fields = Array.from(
    node.children,
    ([name, each]) => `${JSON.stringify(name)}:${toJson(each)}`,
  );
  return `{${fields.join()}}`;
}
