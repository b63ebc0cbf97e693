/**
 * Chooses whether the data browser shows a value as JSON, as text or as a hex dump, and divides it into lines. A value
 * may have megabytes of hostile content, so each step has a limit.
 */
import { escapeHidden, toHex, toText, type Bytes } from './bytes.js';

export type Format = 'json' | 'text' | 'hex';

/** Longer lines are divided, so that the dashboard draws only the visible part of a large value. */
const LINE_LENGTH_MAX = 2_000;
/** Deeper levels are not indented further. Otherwise a value of a million brackets would grow quadratically. */
const INDENT_DEPTH_MAX = 24;
const JSON_LINES_MAX = 100_000;
/** How much of a value a list shows: of a text, and of other bytes. */
const SHORT_TEXT_LENGTH = 160;
const SHORT_HEX_BYTES = 16;

/** Returns the formats that can show the value, the best first. */
export function detectFormats(value: Bytes): readonly [Format, ...Format[]] {
  const text = toText(value);
  if (text === null) return ['hex'];
  if (/^\s*[[{]/.test(text) && isJson(text)) {
    // Each opening bracket or comma adds a line. Indenting very many lines takes seconds, so text then comes first.
    const isHuge = text.length - text.replace(/[[{,]/g, '').length > JSON_LINES_MAX;
    return isHuge ? ['text', 'json', 'hex'] : ['json', 'text', 'hex'];
  }
  // The pattern matches control characters other than tabs and line ends.
  return /[^\P{Cc}\t\n\r]/u.test(text) ? ['hex', 'text'] : ['text', 'hex'];
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Indents valid JSON. It changes only white space: `JSON.parse` would round large numbers, and drop repeated names. */
export function indentJson(json: string): string {
  const parts: string[] = [];
  let depth = 0;
  const newLine = (): string => `\n${'  '.repeat(Math.min(depth, INDENT_DEPTH_MAX))}`;
  let previous = '';
  for (const token of tokenize(json)) {
    const followsOpening = previous === '{' || previous === '[';
    if (token === '}' || token === ']') {
      depth -= 1;
      if (!followsOpening) parts.push(newLine());
    } else if (followsOpening || previous === ',') parts.push(newLine());
    parts.push(token === ':' ? ': ' : token);
    if (token === '{' || token === '[') depth += 1;
    previous = token;
  }
  return parts.join('');
}

function* tokenize(json: string): Generator<string> {
  const tokenPattern = /[{}[\],:"]|[^\s{}[\],:"]+/g;
  for (let match = tokenPattern.exec(json); match !== null; match = tokenPattern.exec(json)) {
    if (match[0] === '"') {
      // A string is one token. Find its closing quote, and skip escaped characters.
      let end = match.index + 1;
      while (end < json.length && json[end] !== '"') end += json[end] === '\\' ? 2 : 1;
      tokenPattern.lastIndex = end + 1;
    }
    yield json.slice(match.index, tokenPattern.lastIndex);
  }
}

/** Splits a text into lines of a limited length. The caller must still escape invisible characters. */
export function splitLines(text: string): readonly string[] {
  const chunkPattern = new RegExp(`.{1,${LINE_LENGTH_MAX}}`, 'gsu');
  return text
    .split('\n')
    .flatMap((line) => (line.length <= LINE_LENGTH_MAX ? line : (line.match(chunkPattern) ?? [])));
}

/** Formats the beginning of a value as one line, with its invisible characters escaped. */
export function formatShortValue(value: Bytes): string {
  const text = toText(value);
  if (text === null)
    return toHex(value.slice(0, SHORT_HEX_BYTES)) + (value.length > SHORT_HEX_BYTES ? '…' : '');
  // The cut must not leave half of a surrogate pair.
  const head = text.slice(0, SHORT_TEXT_LENGTH).replace(/\p{Surrogate}$/u, '');
  return escapeHidden(head.replace(/\r?\n[\t ]*/g, '↵')) + (head === text ? '' : '…');
}
