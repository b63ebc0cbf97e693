/** Reads Java's `.properties`, as `Properties.load` does. A name keeps its dots: `a` and `a.b` may both exist. */
import { Properties, type PropertyNode } from 'properties-file/parser';
import { invalid } from '../input-limits.js';
import type { Entry } from '../undo/plan.js';
import { EntryList } from './entries.js';

/** The parser keeps some hundred bytes for each line. */
const LINES_MAX = 1_000_000;
const BROKEN_ESCAPE = /^(?![ \t\f]*[#!]).*(?<!\\)(?:\\\\)*\\u(?![\da-fA-F]{4})/;

/**
 * Returns sorted entries. Throws a PreconditionFailed, with the line, for what would silently get another meaning.
 * `warn` gets the first value between quotes, which Java keeps, although its author may not expect that.
 */
export function parseProperties(text: string, file: string, warn: (text: string) => void): Entry[] {
  const entries = new EntryList();
  const nodes = readNodes(text, file);
  const quoted = nodes.find(({ escapedValue }) => /^(["']).*\1$/.test(escapedValue));
  if (quoted !== undefined)
    warn(`${file}, line ${quoted.startingLineNumber}: as in Java, quotes are a part of the value`);
  for (const node of nodes) {
    const location = `${file}, line ${node.startingLineNumber}`;
    const problem = findProblem(node);
    if (problem !== null) throw invalid(location, problem);
    entries.add({ key: Buffer.from(node.key), value: Buffer.from(node.value) }, location);
  }
  return entries.sorted();
}

function readNodes(text: string, file: string): PropertyNode[] {
  const lines = text.split(/\r\n?|\n/, LINES_MAX + 2);
  if (lines.length > LINES_MAX + 1)
    throw invalid(file, `it has more than ${LINES_MAX} lines, the limit for .properties`);
  try {
    return new Properties(text).getProperties();
  } catch (error) {
    // The library's error has no line.
    const at = lines.findIndex((line) => BROKEN_ESCAPE.test(line));
    if (!String(error).includes('malformed escaped unicode')) throw error;
    throw invalid(
      at === -1 ? file : `${file}, line ${at + 1}`,
      String.raw`\u needs four hexadecimal digits; for a backslash, write \\`,
    );
  }
}

function findProblem({ key, escapedKey, value, rawLines }: PropertyNode): string | null {
  if (/\p{Surrogate}/u.test(`${key}=${value}`)) return 'it has half of a surrogate pair';
  if (escapedKey.startsWith('\ufeff'))
    return 'it begins with a byte order mark, as from joined files; remove that';
  if (escapedKey.includes('\u00a0'))
    return 'its name has a no-break space (U+00A0); replace that with a space';
  // After such a line, Java still looks for a comment, but the library does not.
  if (rawLines[0]?.trim() === '\\') return 'it has only a backslash; remove that';
  // For Java, the `#---` between Spring's documents is only a comment.
  if (key.startsWith('spring.config.activate.'))
    return 'Spring uses these settings only under a condition; put them into a file of their own, without this line';
  return null;
}
