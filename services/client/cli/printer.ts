/** Writes answers in the requested format. */
import Table from 'cli-table3';
import pc from 'picocolors';
import type { Pair } from '../index.js';
import { shown } from './bytes.js';
import { printable } from './escapes.js';
import type { Form } from './settings.js';
import type { Output, CliEnvironment } from './environment.js';
import { bytesJson } from '../results.js';

type Colors = ReturnType<typeof pc.createColors>;

export class Printer {
  readonly form: Form;
  readonly colors: Colors;
  readonly #stdout: Output;
  readonly #stderr: Output;

  constructor(form: Form, cli: CliEnvironment) {
    this.form = form;
    this.#stdout = cli.stdout;
    this.#stderr = cli.stderr;
    const { NO_COLOR, TERM } = cli.environment;
    const plain = (NO_COLOR !== undefined && NO_COLOR !== '') || TERM === 'dumb';
    this.colors = pc.createColors(cli.stdout.isTerminal && !plain);
  }

  /** Whether a person reads a table on a terminal. */
  get decorated(): boolean {
    return this.#stdout.isTerminal && this.form === 'table';
  }

  get isJson(): boolean {
    return this.form === 'json' || this.form === 'ndjson';
  }

  line(text: string): void {
    this.#stdout.write(`${text}\n`);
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
    this.line(JSON.stringify(value, withLongIds, this.form === 'json' ? 2 : 0));
  }

  /** Aligned columns on a terminal, otherwise tab-separated rows without a header. */
  table(head: readonly string[], rows: readonly (readonly string[])[]): void {
    if (!this.decorated) {
      for (const row of rows) this.line(row.join('\t'));
      return;
    }
    this.aligned(
      head.map((name) => this.colors.dim(name)),
      rows,
    );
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
  table.push(...rows.map((row) => [...row]));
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
