/**
 * Prints the output of all commands in the format that `--output` selects. Keys, values and names are untrusted, so
 * every method except `bytes` escapes control characters.
 */
import { randomUUID } from 'node:crypto';
import stringWidth from 'string-width';
import { escapeLines, printable, printableLine } from '#core/text/safe-text.js';
import type { OutputFormat } from '../settings.js';
import type { Output, CliEnvironment } from '../environment.js';

/** These ANSI codes move the cursor to the start of the screen or line, and erase from there. */
export const CLEAR_SCREEN = '\x1b[H\x1b[J';
export const CLEAR_LINE = '\r\x1b[K';

type Colors = Record<
  'plain' | 'bold' | 'dim' | 'red' | 'green' | 'yellow',
  (text: string) => string
>;

/**
 * The placeholder for ESC in our colour codes, so that they survive escaping. It is random, so that input cannot forge
 * it.
 */
const ESCAPE_PLACEHOLDER = randomUUID();

function createColors(isOn: boolean): Colors {
  // The numbers are the ANSI SGR codes that switch a style on and off.
  const style = (on: number, off: number) => (text: string) =>
    isOn ? `${ESCAPE_PLACEHOLDER}[${on}m${text}${ESCAPE_PLACEHOLDER}[${off}m` : text;
  return {
    plain: (text) => text,
    bold: style(1, 22),
    dim: style(2, 22),
    red: style(31, 39),
    green: style(32, 39),
    yellow: style(33, 39),
  };
}

/** Escapes all control characters for the terminal, except our colours, line breaks and tabs. */
export function render(text: string): string {
  return printable(text, '\n\t').replaceAll(ESCAPE_PLACEHOLDER, '\x1b');
}

export class Printer {
  readonly format: OutputFormat;
  /** These colours work only in text that goes to `line` or `render`. */
  readonly colors: Colors;
  readonly #stdout: Output;
  readonly #stderr: Output;

  constructor(format: OutputFormat, cli: CliEnvironment) {
    this.format = format;
    this.#stdout = cli.stdout;
    this.#stderr = cli.stderr;
    const { NO_COLOR, TERM } = cli.environment;
    const plain = (NO_COLOR !== undefined && NO_COLOR !== '') || TERM === 'dumb';
    this.colors = createColors(cli.stdout.isTerminal && !plain);
  }

  /** Whether a person reads a table on a terminal. */
  get isInteractive(): boolean {
    return this.#stdout.isTerminal && this.format === 'table';
  }

  get isJson(): boolean {
    return this.format === 'json' || this.format === 'ndjson';
  }

  line(text: string): void {
    this.#stdout.write(`${render(text)}\n`);
  }

  bytes(data: Uint8Array): void {
    this.#stdout.write(data);
  }

  /** Writes to standard error, so that the text is not mistaken for an answer. */
  note(text: string): void {
    this.#stderr.write(`${printable(text)}\n`);
  }

  /** Writes one whole answer: indented with `json`, on one line with `ndjson`. */
  json(value: unknown): void {
    this.line(escapeLines(JSON.stringify(value, stringifyBigInt, this.format === 'json' ? 2 : 0)));
  }

  /** Prints aligned columns on a terminal, and otherwise tab-separated rows without a header. */
  table(head: readonly string[], rows: readonly (readonly string[])[]): void {
    if (!this.isInteractive) {
      for (const row of rows) this.line(row.map(printableLine).join('\t'));
      return;
    }
    const [headerLine = '', ...rowLines] = formatTable(head, rows);
    for (const line of [this.colors.dim(headerLine), ...rowLines]) this.line(line);
  }

  /** Prints aligned columns with a header, even into a pipe. */
  aligned(head: readonly string[], rows: readonly (readonly string[])[]): void {
    for (const line of formatTable(head, rows)) this.line(line);
  }
}

/** A lease id from 2^53 on is written as a string, because many readers of JSON would round the number. */
function stringifyBigInt(_name: string, value: unknown): unknown {
  return typeof value === 'bigint' ? String(value) : value;
}

/** Returns the lines of a table with aligned columns. `head` may be empty. */
export function formatTable(
  head: readonly string[],
  rows: readonly (readonly string[])[],
): readonly string[] {
  const lines = [head, ...rows.map((row) => row.map(printableLine))]
    .filter((row) => row.length > 0)
    .map((row) => row.map((text) => ({ text, width: stringWidth(text) })));
  const widths: number[] = [];
  for (const cells of lines) {
    for (const [at, { width }] of cells.entries()) widths[at] = Math.max(widths[at] ?? 0, width);
  }
  return lines.map((cells) =>
    cells
      .map(({ text, width }, at) => text + ' '.repeat((widths[at] ?? 0) - width))
      .join('  ')
      .trimEnd(),
  );
}
