/**
 * The grammar of `.env`, for our own settings and for `relevo import`. dotenv decides what a value is. But it silently
 * drops what it does not understand, and does not say which lines it has used. So this module splits the text as
 * dotenv does, and reports each statement of which dotenv would drop something.
 */
import { parse } from 'dotenv';

export interface EnvStatement {
  /** The number of its first line, from 1. */
  readonly line: number;
  /** In a broken line, this is the first word, which may be empty or a secret. */
  readonly name: string;
  /** What dotenv reads, if anything. */
  readonly value: string | null;
  /** It never quotes the line, which may have a secret. */
  readonly problem: string | null;
}

const BLANK = String.raw`[^\S\n]`;
const QUOTED = ["'", '"', '`']
  .map((quote) => String.raw`${quote}[^${quote}]*(?:(?<=\\)${quote}[^${quote}]*)*${quote}`)
  .join('|');
const EXPORT = `(?:export${BLANK}+)?`;
const VALUE = String.raw`\s*(?<quoted>${QUOTED})${BLANK}*|(?<bare>[^#\n]*)`;
const ASSIGNMENT = String.raw`${EXPORT}(?<name>[\w.-]+)(?:${BLANK}*=|:${BLANK})(?:${VALUE})`;
const BROKEN = String.raw`${EXPORT}(?<word>[\w.-]*)[^\n]*`;
/** Matches an assignment, whose quoted value may span lines, or a comment, an empty line or a broken line. */
const STATEMENT = new RegExp(
  String.raw`${BLANK}*(?:(?:${ASSIGNMENT})?(?<comment>#[^\n]*)?|${BROKEN})(?:\n|$)`,
  'g',
);

/** The pattern of dotenv runs out of stack in a quoted value that is a few times as long. */
const STATEMENT_LENGTH_MAX = 4_000_000;
const TOO_LONG = `it has more than ${STATEMENT_LENGTH_MAX} characters, the limit for one value in .env`;
const NO_ASSIGNMENT = 'expected NAME=value, with only A-Z, a-z, 0-9, _, . and - in the name';

/** Yields all statements except comments and empty lines. */
export function* readEnvStatements(text: string): Generator<EnvStatement> {
  let line = 1;
  for (const { 0: source, groups = {} } of text.replace(/\r\n?/g, '\n').matchAll(STATEMENT)) {
    const { name, word } = groups;
    if (word !== undefined) yield { line, name: word, value: null, problem: NO_ASSIGNMENT };
    else if (name !== undefined && source.length > STATEMENT_LENGTH_MAX)
      yield { line, name, value: null, problem: TOO_LONG };
    else if (name !== undefined) {
      const value = new Map(Object.entries(parse(source))).get(name) ?? null;
      const problem = value === null ? 'dotenv cannot read this name' : findCut(source, groups);
      yield { line, name, value, problem };
    }
    line += source.split('\n').length - 1;
  }
}

/** Returns a problem if the comment looks like the rest of the value. */
function findCut(source: string, groups: Partial<Record<string, string>>): string | null {
  const { quoted, bare = '', comment } = groups;
  if (comment === undefined) return null;
  const hasSpace = /\s/.test(source.charAt(source.lastIndexOf(comment) - 1));
  if (quoted === undefined && !hasSpace)
    return '# begins a comment; put quotes around the value, or a space before the comment';
  // In `"["#fff"]"`, the second quote only seems to end the value.
  const quote = quoted === undefined ? findOpenQuote(bare) : hasSpace ? undefined : quoted[0];
  return quote !== undefined && comment.includes(quote)
    ? '# begins a comment between these quotes; put another kind of quotes around the whole value'
    : null;
}

/** Finds the quote in `"{"a":"b #1"}"` or `{"a":"b #1"}` that is open at the `#`. That of `it's` opens nothing. */
function findOpenQuote(bare: string): string | undefined {
  const withoutPairs = bare.replace(/(?<!\w)(?:"[^"]*"|'[^']*')/g, '');
  return (/^\s*(["'`])/.exec(bare) ?? /(?<!\w)(["'])/.exec(withoutPairs))?.[1];
}
