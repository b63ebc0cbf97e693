/** The two formats of a log line: a sentence for people, and JSON with the same sentence, its code and its fields. */
import picocolors from 'picocolors';
import { escapeControl, escapeLines } from '#core/text/safe-text.js';
import { toJson, type JsonValue } from './json-value.js';

/** The data of an event. Only `withKeys` may quote a request. */
export interface LogFields {
  /** A sentence with all that a person needs. A sentence without a subject is about the process that logs. */
  readonly message: string;
  /** Only the events of core/events have a kind. */
  readonly kind?: string;
  /** An error, whose stack follows the sentence. */
  readonly error?: unknown;
  /** Fields that can have a key. They replace the others in a log that shows keys, and are dropped elsewhere. */
  readonly withKeys?: Readonly<Record<string, unknown>>;
  /** Fields that can have a secret. They replace the others at a terminal, and are dropped elsewhere. */
  readonly atTerminal?: Readonly<Record<string, unknown>>;
  readonly [name: string]: unknown;
}

export interface LogRecord {
  /** ISO 8601, in UTC. */
  readonly time: string;
  readonly level: string;
  /** The name of the node or proxy. */
  readonly node: string;
  readonly event: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** The limit for all fields of a line together, in characters of JSON. */
const FIELDS_LENGTH_MAX = 16 * 1024;

const NO_COLORS = picocolors.createColors(false);
/** The colour of a line, by its level, its event or its kind. */
const COLORS: Readonly<Record<string, Exclude<keyof typeof NO_COLORS, 'isColorSupported'>>> = {
  error: 'red',
  warn: 'yellow',
  debug: 'gray',
  'entry-committed': 'green',
  'entry-applied': 'green',
  'election-won': 'magenta',
  'leader-known': 'magenta',
  role: 'magenta',
  decision: 'cyan',
  routing: 'cyan',
};

export function formatJson({ fields, ...standard }: LogRecord): string {
  // A field gets the suffix `_` if it would overwrite a standard field.
  const renamed = Object.entries(convertFields(fields)).map(
    ([key, value]) => [key in standard ? `${key}_` : key, value] as const,
  );
  // JSON escapes only the control characters below U+0020, but terminals interpret other control characters too.
  return escapeControl(JSON.stringify({ ...standard, ...Object.fromEntries(renamed) }));
}

/** Returns a line such as `12:00:00.123 ada: votes for bob`. Only the stack of an error takes several lines. */
export function formatSentence(record: LogRecord, colors = NO_COLORS): string {
  const { time, level, node, event, fields } = record;
  const { message = event, kind, error } = fields;
  const label = level === 'info' ? '' : `${level.toUpperCase()} `;
  const stack =
    error === undefined ? '' : `: ${escapeLines(toText(error)).replaceAll('\n', '\n  ')}`;
  const text = label + escapeControl(toText(message)) + stack;
  const color =
    COLORS[[level, event, String(kind)].find((name) => Object.hasOwn(COLORS, name)) ?? ''];
  const timeOfDay = time.slice(time.indexOf('T') + 1, -'Z'.length);
  return `${colors.dim(timeOfDay)} ${colors.bold(node)}: ${color ? colors[color](text) : text}`;
}

function convertFields(fields: LogRecord['fields']): Record<string, JsonValue> {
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

/** Converts a value to a text of limited length. For an error, the text is its stack. */
function toText(value: unknown): string {
  const json = toJson((Object(value) as Partial<Error>).stack ?? value);
  return typeof json === 'string' ? json : JSON.stringify(json);
}
