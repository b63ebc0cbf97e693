/** Reads `.env` files. dotenv alone decides what a line means. */
import { readEnvStatements, type EnvStatement } from '#runtime/text/env-statements.js';
import { invalid } from '../input-limits.js';
import type { Entry } from '../undo/plan.js';
import { EntryList } from './entries.js';

/**
 * Returns sorted entries. Throws a PreconditionFailed if dotenv would drop a line, or the end of a value. The error has
 * the number of the line but not its text, which may be a secret.
 */
export function parseEnv(text: string, file: string, warn?: (text: string) => void): Entry[] {
  const entries = new EntryList();
  const withDollar: EnvStatement[] = [];
  for (const statement of readEnvStatements(text)) {
    const { line, name, value, problem } = statement;
    if (value?.includes('$') === true) withDollar.push(statement);
    const location = `${file}, line ${line}`;
    if (problem !== null) throw invalid(location, problem);
    entries.add({ key: Buffer.from(name), value: Buffer.from(value ?? '') }, location);
  }
  const sorted = entries.sorted();
  const [first, ...more] = findReferences(withDollar, sorted);
  if (first !== undefined) {
    const others = more.length === 0 ? '' : ` (and ${more.length} more)`;
    warn?.(
      `Warning: ${file}, line ${first.line}: ${first.name}${others} refers to a variable. Relevo does not expand \${NAME} or $NAME, so programs get that text; write the whole value.`,
    );
  }
  return sorted;
}

/** Compose and others expand these. Passwords often have a `$`, so without braces, the file must define the name. */
function findReferences(statements: EnvStatement[], entries: readonly Entry[]): EnvStatement[] {
  const names = new Set(entries.map(({ key }) => key.toString()));
  return statements.filter(({ value }) =>
    [...(value ?? '').matchAll(/\$(\{?)([A-Za-z_]\w*)/g)].some(
      ([, brace, name = '']) => brace !== '' || names.has(name),
    ),
  );
}
