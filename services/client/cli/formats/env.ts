/** Reads `.env` files. dotenv alone decides what a line means. */
import { readEnvStatements } from '#runtime/text/env-statements.js';
import { invalid } from '../input-limits.js';
import type { Entry } from '../undo/plan.js';
import { EntryList } from './entries.js';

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
