/** Reads and writes `.env` files. In both directions, dotenv alone decides what a line means. */
import { parse } from 'dotenv';
import { PreconditionFailed } from '../exit-code.js';
import { formatBytes } from '../output/bytes.js';
import type { Entry } from '../undo/plan.js';
import { invalid, sortUnique, type LocatedEntry } from './entries.js';

/** A line must keep its meaning before these lines, which would close any quote that it leaves open. */
const CLOSING_QUOTES = '#\'\n#"\n#`\n';

// dotenv does not say which lines it has used. These patterns follow its grammar, but only to find the other lines.
const BLANK = String.raw`[^\S\n]`;
const QUOTED = ["'", '"', '`']
  .map((quote) => String.raw`${quote}(?:\\${quote}|[^${quote}])*${quote}`)
  .join('|');
const NAME = String.raw`(?:export${BLANK}+)?(?<name>[\w.-]+)(?:${BLANK}*=|:${BLANK})`;
const VALUE = String.raw`\s*(?<quoted>${QUOTED})${BLANK}*|[^#\n]*`;
/** Matches an assignment, whose quoted value may span lines, or a comment, or an empty line. */
const STATEMENT = String.raw`${BLANK}*(?:${NAME}(?:${VALUE}))?(?:#[^\n]*)?(?:\n|$)`;
/** Matches a line whose first `#` has no space before it, as in `PASSWORD=abc#def`. */
const CUT_BY_HASH = /^[^#]*[^#\s]#/;

/**
 * Returns sorted entries. Throws a PreconditionFailed if dotenv would drop a line, or the end of a value. The error has
 * the number of the line but not its text, which may be a secret.
 */
export function parseEnv(content: string, file: string): Entry[] {
  const text = content.replace(/\r\n?/g, '\n');
  const values = new Map(Object.entries(parse(text)));
  const statements = new RegExp(STATEMENT, 'y');
  const entries: LocatedEntry[] = [];
  for (let line = 1; statements.lastIndex < text.length;) {
    const location = `${file}, line ${line}`;
    const match = statements.exec(text);
    if (match === null)
      throw invalid(
        location,
        'expected NAME=value, with only A-Z, a-z, 0-9, _, . and - in the name',
      );
    const [statement] = match;
    line += statement.split('\n').length - 1;
    const { name, quoted } = match.groups ?? {};
    if (name === undefined) continue;
    const value = values.get(name);
    if (value === undefined) throw invalid(location, 'dotenv cannot read this name');
    if (quoted === undefined && CUT_BY_HASH.test(statement))
      throw invalid(
        location,
        '# begins a comment. Put quotes around the value, or a space before the comment',
      );
    entries.push({ key: Buffer.from(name), value: Buffer.from(value), location });
  }
  return sortUnique(entries);
}

/** Throws a PreconditionFailed for the first setting that dotenv would not read back unchanged. */
export function formatEnv(settings: ReadonlyMap<string, string>, needsAscii: boolean): string {
  // The format has no escape for characters that would control a terminal, or that the shell would convert.
  const unprintable = needsAscii ? /[^ -~\t\r\n]/ : /[^\P{Cc}\t\r\n]/u;
  const lines = Array.from(settings, ([name, value]) => {
    if (formatLine(name, '') === undefined) throw cannotHold('the name', name);
    const line = formatLine(name, value);
    if (line === undefined || unprintable.test(line)) throw cannotHold('the value of', name);
    return line;
  });
  return lines.join('');
}

function formatLine(name: string, value: string): string | undefined {
  const escaped = value.replaceAll('\n', '\\n').replaceAll('\r', '\\r');
  const isPlain = /^[\w.,:/@+=-]*$/.test(value);
  const spellings = isPlain ? [value] : [`'${value}'`, `"${escaped}"`, value, `\`${value}\``];
  return spellings
    .map((spelling) => `${name}=${spelling}\n`)
    .find((line) => parse(line + CLOSING_QUOTES)[name] === value);
}

const cannotHold = (what: string, name: string): Error =>
  new PreconditionFailed(
    `a .env file can't hold ${what} "${formatBytes(Buffer.from(name))}"; use --format json`,
  );
