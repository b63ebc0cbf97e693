/**
 * The log of a node or a proxy, written with winston: JSON lines for machines, or coloured lines on a terminal. It has one line
 * for each change of state. Requests, keys and values are never logged.
 *
 * The length of a line, the rate of each event, and the output that nobody has read are all limited. Lost lines are reported.
 */
import { performance } from 'node:perf_hooks';
import type { Writable } from 'node:stream';
import picocolors from 'picocolors';
import winston from 'winston';
import { escapeControl } from '../../core/text/safe-text.js';
import { TokenBucket } from '../rpc/limits/token-bucket.js';
import { toJson, type JsonValue } from './json-value.js';
import { LostLines } from './lost-lines.js';

export type LogLevel = 'error' | 'warn' | 'info' | 'debug';

/** The data of an event. Common fields are `term`, `request` (the id `session:sequence`) and `error`. */
export type LogFields = Readonly<Record<string, unknown>>;

/** Writes one line to the log: the name of an event, and its data. The data never contains stored keys or values. */
export type Log = (level: LogLevel, event: string, fields: LogFields) => void;

export interface LoggerOptions {
  /** The name of the node or proxy. */
  readonly name: string;
  readonly level: LogLevel;
  /** `auto` means `pretty` on a terminal, and otherwise `json`. */
  readonly format: 'json' | 'pretty' | 'auto';
  /** Where the lines go. The default is the standard output. */
  readonly stream?: Writable & { readonly isTTY?: boolean };
  /** Returns the time of a line. The default is the wall clock. */
  readonly now?: () => Date;
}

const LEVELS: Readonly<Record<LogLevel, number>> = { error: 0, warn: 1, info: 2, debug: 3 };

/** Each event has its own limit, so that a flood of one event cannot hide another. */
const EVENT_BURST_LINES = 2_000;
const EVENT_LINES_PER_SECOND = 5;
/** The characters of all fields of a line, as JSON. */
const FIELDS_LENGTH_MAX = 16 * 1024;
/** Node keeps in memory what the reader of a pipe has not taken. */
const UNREAD_BYTES_MAX = 1024 * 1024;

/** winston declares this class only as an interface. */
const StreamTransport: new (options: {
  readonly stream: Writable;
  readonly eol: string;
}) => winston.transport = winston.transports.Stream;

export class Logger {
  readonly #name: string;
  readonly #threshold: number;
  readonly #now: () => Date;
  readonly #winston: winston.Logger;
  readonly #stream: Writable;
  /** The names of events are fixed words, so this map stays small. */
  readonly #rates = new Map<string, TokenBucket>();
  readonly #lostLines = new LostLines('process', (fields) =>
    this.#write('error', 'log lines lost', fields),
  );

  constructor(options: LoggerOptions) {
    const stream = options.stream ?? process.stdout;
    const isPretty =
      options.format === 'pretty' || (options.format === 'auto' && stream.isTTY === true);
    this.#stream = stream;
    this.#name = options.name;
    this.#threshold = LEVELS[options.level];
    this.#now = options.now ?? (() => new Date());
    // If the reader of the output is gone, or its disk is full, the process must still serve.
    if (stream.listenerCount('error') === 0)
      stream.on('error', (error: Error) => this.#lostLines.add(error.message));
    this.#winston = winston.createLogger({
      levels: { ...LEVELS },
      level: options.level,
      format: winston.format.printf(
        isPretty ? createPrettyFormat(stream.isTTY === true) : formatJson,
      ),
      transports: [new StreamTransport({ stream, eol: '\n' })],
    });
  }

  /** Writes a line if `level` is enabled. `event` says what happened in a few fixed words, so that users can search for it. */
  log(level: LogLevel, event: string, fields: LogFields = {}): void {
    if (LEVELS[level] > this.#threshold) return;
    const now = performance.now();
    const rate =
      this.#rates.get(event) ?? new TokenBucket(EVENT_BURST_LINES, EVENT_LINES_PER_SECOND, now);
    this.#rates.set(event, rate);
    if (!rate.tryTake(now)) this.#lostLines.add(`too many lines "${event}"`);
    else if (!this.#write(level, event, fields)) this.#lostLines.add('the output was not read');
  }

  error(event: string, fields?: LogFields): void {
    this.log('error', event, fields);
  }

  warn(event: string, fields?: LogFields): void {
    this.log('warn', event, fields);
  }

  info(event: string, fields?: LogFields): void {
    this.log('info', event, fields);
  }

  /** Returns false if the line is dropped, because too much output is unread. */
  #write(level: LogLevel, event: string, fields: LogFields): boolean {
    if (this.#stream.writableLength > UNREAD_BYTES_MAX) return false;
    const time = this.#now().toISOString();
    // The fields are in an object of their own, so that they can't overwrite `time` or `name`.
    this.#winston.log({ level, message: event, line: { time, name: this.#name, fields } });
    return true;
  }
}

interface LogRecord {
  readonly time: string;
  readonly name: string;
  readonly fields: LogFields;
}

function formatJson(info: winston.Logform.TransformableInfo): string {
  const { time, name, fields } = info['line'] as LogRecord;
  const standardFields = { time, level: info.level, node: name, event: String(info.message) };
  const { term, request, ...others } = convertFields(fields);
  // A field whose name is already in `standardFields` gets the suffix `_`, so that it does not overwrite the standard field.
  const renamed = Object.entries(others).map(
    ([key, value]) => [key in standardFields ? `${key}_` : key, value] as const,
  );
  const ordered = { ...standardFields, term, request, ...Object.fromEntries(renamed) };
  // JSON escapes only the control characters below U+0020, but terminals interpret further ones.
  return escapeControl(JSON.stringify(ordered));
}

function createPrettyFormat(
  isTerminal: boolean,
): (info: winston.Logform.TransformableInfo) => string {
  const colors = picocolors.createColors(isTerminal && picocolors.isColorSupported);
  const colorByLevel: Readonly<Record<string, (text: string) => string>> = {
    error: colors.red,
    warn: colors.yellow,
    info: colors.green,
    debug: colors.gray,
  };
  return (info) => {
    const { time, name, fields } = info['line'] as LogRecord;
    const { error, ...others } = convertFields(fields);
    const level = (colorByLevel[info.level] ?? String)(info.level.toUpperCase().padEnd(5));
    const fieldTexts = Object.entries(others).map(
      ([key, value]) => `${colors.dim(`${escapeControl(key)}=`)}${formatValue(value)}`,
    );
    const failure = error === undefined ? [] : [colors.red(formatError(error))];
    const event = escapeControl(String(info.message));
    const timeOfDay = time.slice(time.indexOf('T') + 1, -'Z'.length);
    return [colors.dim(timeOfDay), level, colors.bold(name), event, ...fieldTexts, ...failure].join(
      ' ',
    );
  };
}

function convertFields(fields: LogFields): Record<string, JsonValue> {
  const defined = Object.entries(fields).filter(([, value]) => value !== undefined);
  let lengthLeft = FIELDS_LENGTH_MAX;
  const fit = (value: JsonValue): JsonValue => {
    const { length } = escapeControl(JSON.stringify(value));
    if (length > lengthLeft) return `(${length} characters)`;
    lengthLeft -= length;
    return value;
  };
  return Object.fromEntries(defined.map(([key, value]) => [key, fit(toJson(value))]));
}

function formatValue(value: JsonValue): string {
  const isPlainWord = typeof value === 'string' && !/[\s"=]/.test(value);
  return escapeControl(isPlainWord ? value : JSON.stringify(value));
}

/** Returns the error's stack, which is the only value that takes several lines. */
function formatError(error: JsonValue): string {
  const stack =
    typeof error === 'object' && error !== null && !Array.isArray(error)
      ? error['stack']
      : undefined;
  const text = typeof stack === 'string' ? stack : formatValue(error);
  return text.split('\n').map(escapeControl).join('\n  ');
}
