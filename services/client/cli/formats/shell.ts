/**
 * Writes settings as commands for `sh`, and reads these commands again. Between single quotes, a shell replaces
 * nothing, so a value is never run.
 */
import { invalid } from '../input-limits.js';
import type { Entry } from '../undo/plan.js';
import { EntryList } from './entries.js';

/** It ends the quotes, adds an escaped quote, and begins the quotes again. */
const INNER_QUOTE = String.raw`'\''`;
/** Matches an empty line, a comment, or one command. No variable has more quotes; they would overflow the stack. */
const STATEMENT = /(?:#.*|export ([A-Za-z_]\w*)='([^']*(?:'\\''[^']*){0,131072})')?(?:\r?\n|$)/y;
const NOT_AN_EXPORT =
  "expected export NAME='value', as from export --format shell. If it is a .env file, add --format env";

/** Bash keeps its own values for these variables. */
export const NAMES_OF_BASH: ReadonlySet<string> = new Set(
  '_ DIRSTACK EPOCHREALTIME EPOCHSECONDS EUID FUNCNAME GROUPS LINENO PIPESTATUS PPID UID'.split(
    ' ',
  ),
);

/** The names must be those of variables. */
export function formatShell(variables: ReadonlyMap<string, string>): string {
  const quote = (value: string): string => `'${value.replaceAll("'", INNER_QUOTE)}'`;
  return Array.from(variables, ([name, value]) => `export ${name}=${quote(value)}\n`).join('');
}

/** Returns sorted entries. Throws a PreconditionFailed for any other command, whose meaning only a shell knows. */
export function parseShell(text: string, file: string): Entry[] {
  const entries = new EntryList();
  for (let [offset, line] = [0, 1]; offset < text.length;) {
    const location = `${file}, line ${line}`;
    STATEMENT.lastIndex = offset;
    const [source, name, quoted = ''] = STATEMENT.exec(text) ?? [];
    if (source === undefined) throw invalid(location, NOT_AN_EXPORT);
    const value = Buffer.from(quoted.replaceAll(INNER_QUOTE, "'"));
    if (name !== undefined) entries.add({ key: Buffer.from(name), value }, location);
    offset += source.length;
    line += source.split('\n').length - 1;
  }
  return entries.sorted();
}
