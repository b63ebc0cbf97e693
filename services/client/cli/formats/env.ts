/** Reads and writes `.env` files. In both directions, dotenv alone decides what a line means. */
import { readEnvStatements } from '#runtime/text/env-statements.js';
import { PreconditionFailed } from '../exit-code.js';
import { invalid } from '../input-limits.js';
import { formatBytes } from '../output/bytes.js';
import type { Entry } from '../undo/plan.js';
import { EntryList } from './entries.js';

/** A line must keep its meaning before these lines, which would close any quote that it leaves open. */
const CLOSING_QUOTES = '#\'\n#"\n#`\n';

/**
 * Returns sorted entries. Throws a PreconditionFailed if dotenv would drop a line, or the end of a value. The error has
 * the number of the line but not its text, which may be a secret.
 */
export function parseEnv(text: string, file: string): Entry[] {
  const entries = new EntryList();
  for (const { line, name, value, problem } of readEnvStatements(text)) {
    const location = `${file}, line ${line}`;
    if (problem !== null) throw invalid(location, problem);
    entries.add({ key: Buffer.from(name), value: Buffer.from(value ?? '') }, location);
  }
  return entries.sorted();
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
    .find((line) => {
      const [read] = readEnvStatements(line + CLOSING_QUOTES);
      return read?.name === name && read.value === value && read.problem === null;
    });
}

const cannotHold = (what: string, name: string): Error =>
  new PreconditionFailed(
    `a .env file can't hold ${what} "${formatBytes(Buffer.from(name))}"; use --format json`,
  );
