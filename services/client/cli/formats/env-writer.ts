/**
 * Writes `.env` files. The format has no standard, and no escape that all its readers know. So each value gets the
 * first spelling that dotenv, Node's `--env-file` and Compose all read correctly. If there is none, dotenv decides,
 * because an import must give the same value. `other-readers.long.test.ts` compares these rules with the real programs.
 */
import { readEnvStatements } from '#runtime/text/env-statements.js';
import { PreconditionFailed } from '../exit-code.js';
import { formatBytes } from '../output/bytes.js';

/** A line must keep its meaning before these lines, which would close any quote that it leaves open. */
const CLOSING_QUOTES = '#\'\n#"\n#`\n';
const PLAIN = /^[\w.,:/@+=-]*$/;

interface Spelling {
  spell(value: string): string;
  /** For each other reader: the values that it gets wrong, of those that dotenv gets right. */
  readonly misread: Readonly<Record<'Node' | 'Compose', RegExp>>;
}

/**
 * Node drops CR, and knows no `\r`. Both readers end a value at the first closing quote. Compose knows no backticks.
 * Outside single quotes it replaces variables, and inside double quotes the escapes of C.
 */
const SPELLINGS: readonly Spelling[] = [
  {
    spell: (value) => (PLAIN.test(value) ? value : `'${value}'`),
    misread: { Node: /'/, Compose: /'/ },
  },
  {
    spell: (value) => `"${value.replaceAll('\n', '\\n').replaceAll('\r', '\\r')}"`,
    misread: { Node: /["\r]/, Compose: /"|\$[$A-Za-z_{]|\\(?:[abcftv0$\\\n\r]|$)/ },
  },
  {
    spell: (value) => value,
    misread: { Node: /^["'`]/, Compose: /^["']|\$[$A-Za-z_{]/ },
  },
  { spell: (value) => `\`${value}\``, misread: { Node: /`/, Compose: /^/ } },
  {
    spell: (value) => `"${value}"`,
    misread: { Node: /"/, Compose: /"|\$[$A-Za-z_{]|\\(?:[abcftv0$\\]|$)/ },
  },
];

/**
 * Calls `warn` for each value that another reader would get wrong. Throws a PreconditionFailed for the first setting
 * that dotenv would not read back unchanged.
 */
export function formatEnv(
  settings: ReadonlyMap<string, string>,
  needsAscii: boolean,
  warn: (name: string, readers: readonly string[]) => void,
): string {
  // The format has no escape for characters that would control a terminal, or that the shell would convert.
  const unprintable = needsAscii ? /[^ -~\t\r\n]/ : /[^\P{Cc}\t\r\n]/u;
  const lines = Array.from(settings, ([name, value]) => {
    if (!isReadBack(`${name}=\n`, name, '')) throw cannotHold('the name', name);
    const best = unprintable.test(value) ? undefined : chooseLine(name, value);
    if (best === undefined) throw cannotHold('the value of', name);
    if (best.wrongReaders.length > 0) warn(name, best.wrongReaders);
    return best.line;
  });
  return lines.join('');
}

interface Choice {
  readonly line: string;
  readonly wrongReaders: readonly string[];
}

function chooseLine(name: string, value: string): Choice | undefined {
  let first: Choice | undefined;
  for (const spelling of SPELLINGS) {
    const line = `${name}=${spelling.spell(value)}\n`;
    if (!isReadBack(line, name, value)) continue;
    const wrongReaders = Object.entries(spelling.misread)
      .filter(([, values]) => values.test(value))
      .map(([reader]) => reader);
    if (wrongReaders.length === 0) return { line, wrongReaders };
    first ??= { line, wrongReaders };
  }
  return first;
}

function isReadBack(line: string, name: string, value: string): boolean {
  const [read] = readEnvStatements(line + CLOSING_QUOTES);
  return read?.name === name && read.value === value && read.problem === null;
}

const cannotHold = (what: string, name: string): Error =>
  new PreconditionFailed(
    `a .env file can't hold ${what} "${formatBytes(Buffer.from(name))}"; use --format json or shell`,
  );
