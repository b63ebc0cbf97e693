/** Writes answers in the requested format. Only `bytes` lets a control character of another source through. */
import { randomUUID } from 'node:crypto';
import Table from 'cli-table3';
import { escapeLines, printable, printableLine } from '../../../../core/text/safe-text.js';
import type { Pair } from '../../index.js';
import { shown } from './bytes.js';
import type { Form } from '../settings.js';
import type { Output, CliEnvironment } from '../environment.js';
import { bytesJson } from '../../library/results.js';

type Colors = Record<
  'plain' | 'bold' | 'dim' | 'red' | 'green' | 'yellow',
  (text: string) => string
>;

/** Stands for the escape character in our colours until the text is printed. No other source can know it. */
const OUR_ESCAPE = randomUUID();

function colorsOf(isOn: boolean): Colors {
  const style = (on: number, off: number) => (text: string) =>
    isOn ? `${OUR_ESCAPE}[${on}m${text}${OUR_ESCAPE}[${off}m` : text;
  return {
    plain: (text) => text,
    bold: style(1, 22),
    dim: style(2, 22),
    red: style(31, 39),
    green: style(32, 39),
    yellow: style(33, 39),
  };
}

/** The text for the terminal: with our colours, line breaks and tabs, and with all other control characters escaped. */
export function rendered(text: string): string {
  return printable(text, '\n\t').replaceAll(OUR_ESCAPE, '\x1b');
}

export class Printer {
  readonly form: Form;
  /** For a text that goes to `line` or `rendered`. */
  readonly colors: Colors;
  readonly #stdout: Output;
  readonly #stderr: Output;

  constructor(form: Form, cli: CliEnvironment) {
    this.form = form;
    this.#stdout = cli.stdout;
    this.#stderr = cli.stderr;
    const { NO_COLOR, TERM } = cli.environment;
    const plain = (NO_COLOR !== undefined && NO_COLOR !== '') || TERM === 'dumb';
    this.colors = colorsOf(cli.stdout.isTerminal && !plain);
  }

  /** Whether a person reads a table on a terminal. */
  get decorated(): boolean {
    return this.#stdout.isTerminal && this.form === 'table';
  }

  get isJson(): boolean {
    return this.form === 'json' || this.form === 'ndjson';
  }

  line(text: string): void {
    this.#stdout.write(`${rendered(text)}\n`);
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
    this.line(escapeLines(JSON.stringify(value, withLongIds, this.form === 'json' ? 2 : 0)));
  }

  /** Aligned columns on a terminal, otherwise tab-separated rows without a header. */
  table(head: readonly string[], rows: readonly (readonly string[])[]): void {
    if (!this.decorated) {
      for (const row of rows) this.line(row.map(printableLine).join('\t'));
      return;
    }
    const [first = '', ...others] = tableLines(head, rows);
    for (const line of [this.colors.dim(first), ...others]) this.line(line);
  }

  /** Aligned columns, also if no terminal shows them. */
  aligned(head: readonly string[], rows: readonly (readonly string[])[]): void {
    for (const line of tableLines(head, rows)) this.line(line);
  }
}

/** A lease id from 2^53 on is written as a string, because many readers of JSON would round the number. */
function withLongIds(_name: string, value: unknown): unknown {
  return typeof value === 'bigint' ? String(value) : value;
}

export function tableLines(
  head: readonly string[],
  rows: readonly (readonly string[])[],
): readonly string[] {
  const table = new Table({
    head: [...head],
    chars: NO_BORDERS,
    style: { head: [], border: [], 'padding-left': 0, 'padding-right': 2 },
  });
  table.push(...rows.map((row) => row.map(printableLine)));
  return table
    .toString()
    .split('\n')
    .map((line) => line.trimEnd());
}

/** `key` and `value` if they are text, else `key64` and `value64` in base64. */
export function pairJson(pair: Pair): Record<string, unknown> {
  return {
    ...bytesJson('key', pair.key),
    ...bytesJson('value', pair.value),
    createRevision: pair.createRevision,
    modRevision: pair.modRevision,
    version: pair.version,
    ...(pair.lease === 0 ? {} : { lease: pair.lease }),
  };
}

export function pairRow(pair: Pair): readonly string[] {
  return [shown(pair.key), shown(pair.value), String(pair.modRevision), String(pair.version)];
}

export const PAIR_HEAD = ['KEY', 'VALUE', 'REVISION', 'VERSION'];

const NO_BORDERS = {
  top: '',
  'top-mid': '',
  'top-left': '',
  'top-right': '',
  bottom: '',
  'bottom-mid': '',
  'bottom-left': '',
  'bottom-right': '',
  left: '',
  'left-mid': '',
  mid: '',
  'mid-mid': '',
  right: '',
  'right-mid': '',
  middle: '',
};
