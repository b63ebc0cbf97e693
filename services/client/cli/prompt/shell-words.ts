/**
 * Splits the lines of the prompt into words. The rules differ from
 * those of a shell so that a user can type JSON without quoting it.
 */
import { UsageError } from '../exit-code.js';

/**
 * Splits a line at whitespace. Most words are kept exactly as they were typed. A word that begins with a quote is read
 * as a shell reads it. A word that begins with a bracket ends only after the closing bracket. Throws a UsageError if a
 * quote is not closed.
 */
export function splitWords(line: string): readonly string[] {
  const words: string[] = [];
  let at = 0;
  for (;;) {
    while (at < line.length && isBlank(line.charAt(at))) at += 1;
    if (at >= line.length) return words;
    const { word, end } = readWord(line, at);
    words.push(word);
    at = end;
  }
}

interface ParsedWord {
  readonly word: string;
  /** Where the rest of the line begins. */
  readonly end: number;
}

function readWord(line: string, start: number): ParsedWord {
  // The value of an option begins after its `=`.
  const [option = ''] = /^--?[\w-]+=/.exec(line.slice(start)) ?? [];
  const from = start + option.length;
  const { word, end } = isQuote(line.charAt(from))
    ? readQuotedWord(line, from)
    : readBareWord(line, from);
  return { word: option + word, end };
}

/** A backslash escapes whitespace, or a quote at the start of the word. Any other backslash is literal. */
function readBareWord(line: string, start: number): ParsedWord {
  const closingAt = isOpeningBracket(line.charAt(start)) ? findClosingBracket(line, start) : null;
  let at = closingAt === null ? start : closingAt + 1;
  let word = line.slice(start, at);
  while (at < line.length && !isBlank(line.charAt(at))) {
    const next = line.charAt(at + 1);
    const isEscapable = isBlank(next) || (at === start && isQuote(next));
    if (line.charAt(at) === '\\' && isEscapable) {
      word += next;
      at += 2;
    } else {
      word += line.charAt(at);
      at += 1;
    }
  }
  return { word, end: at };
}

/** `'...'` is literal. A backslash escapes any character outside of quotes, but only a special character in `"..."`. */
function readQuotedWord(line: string, start: number): ParsedWord {
  let word = '';
  // The quote character that is currently open, or '' outside of quotes.
  let quote = '';
  let at = start;
  for (; at < line.length && (quote !== '' || !isBlank(line.charAt(at))); at += 1) {
    const character = line.charAt(at);
    const isEscapable = quote === '' || (quote === '"' && /["\\$`]/.test(line.charAt(at + 1)));
    if (character === '\\' && isEscapable && at + 1 < line.length) {
      at += 1;
      word += line.charAt(at);
    } else if (character === quote) quote = '';
    else if (quote === '' && isQuote(character)) quote = character;
    else word += character;
  }
  if (quote === '') return { word, end: at };
  throw new UsageError(
    `the closing ${quote} is missing; add it, or write \\${quote} for a literal ${quote}`,
  );
}

/** Returns the position of the matching bracket, or null if there is none. Brackets in JSON strings do not count. */
function findClosingBracket(line: string, start: number): number | null {
  let depth = 0;
  let inString = false;
  for (let at = start; at < line.length; at += 1) {
    const character = line.charAt(at);
    if (inString && character === '\\') at += 1;
    else if (character === '"') inString = !inString;
    else if (inString) continue;
    else if (isOpeningBracket(character)) depth += 1;
    else if (character === '}' || character === ']') depth -= 1;
    if (depth === 0) return at;
  }
  return null;
}

function isBlank(character: string): boolean {
  return /^\s$/.test(character);
}

function isQuote(character: string): boolean {
  return character === '"' || character === "'";
}

function isOpeningBracket(character: string): boolean {
  return character === '{' || character === '[';
}

/** Whether a command may contain a password. Such a command is never printed or saved. */
export function mayHavePassword(line: string): boolean {
  // Matches --user, --password, `user add`, `user set`, `user password`, `auth enable`, and a URL with credentials.
  return /(?:^|\s)(?:--user|--password|user\s.*\b(?:add|set|password)\s|auth\s.*\benable\s)|:\/\/\S*@/s.test(
    line,
  );
}
