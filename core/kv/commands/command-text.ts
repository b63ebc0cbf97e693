/**
 * Converts a command to the text that the leader proposes to Raft, such as `"put":{"key":"a","value":"b"}`. The text is
 * a JSON object without its braces. core/storage/log/entry-line.ts adds index, term and checksum to make a log line.
 *
 * Each command has exactly one text. `Store` parses the text for each committed entry that came from another node or
 * from the disk. A simple put, also with a time to live, has a fast path, because it is the most frequent command.
 */
import { NO_SESSION } from '../../api/sessions.js';
import { flatten } from '../text/conversions.js';
import { type Command, type Write } from './command.js';
import {
  readCount,
  Malformed,
  readOptionalCount,
  parseObject,
  readString,
  type JsonObject,
} from '../text/json-readers.js';
import * as fields from '../text/json-fields.js';
import { MEMBER_FIELDS } from '../members.js';
import { writeDefinition, type WriteOperation } from '../operations/index.js';
import { WRITES } from '../operations/table.js';
import { COUNT, parseCount, createPairParser, POSITIVE, TEXT } from '../text/fast-parser.js';
import { formatTime, parseTime, timeField } from '../text/time.js';

function defineCodec<Kind extends Command['kind']>(
  kind: Kind,
  codecs: fields.FieldCodecs<Omit<Extract<Command, { kind: Kind }>, 'kind'>>,
) {
  return fields.operation<Command>(kind, codecs);
}

const { optional, positive, requiredCount, requiredInt64, requiredString } = fields;
const TIME = optional('time', timeField);

/** The codecs of the commands that are not writes. Each write has its codec in its definition (`../operations/`). */
export const BOOKKEEPING_CODECS = {
  'open-session': defineCodec('open-session', {
    session: optional('session', requiredCount),
    owner: optional('owner', requiredString),
  }),
  member: defineCodec('member', { node: positive('node'), ...MEMBER_FIELDS }),
  'begin-epoch': defineCodec('begin-epoch', {
    leader: optional('leader', requiredString),
    id: requiredCount('id'),
    clockUs: requiredCount('clock'),
  }),
  'close-session': defineCodec('close-session', { session: requiredCount('session') }),
  'expire-lease': defineCodec('expire-lease', {
    lease: requiredInt64('lease'),
    granted: requiredCount('granted'),
    timeMs: TIME,
  }),
  'expire-keys': defineCodec('expire-keys', {
    timeMs: timeField('time'),
    keysMax: positive('max-keys'),
    bytesMax: positive('max-bytes'),
  }),
  'expire-key': defineCodec('expire-key', { key: fields.bytes('key'), timeMs: timeField('time') }),
  login: defineCodec('login', {
    user: requiredString('user'),
    digest: requiredString('digest'),
    checkedAt: requiredCount('checked'),
  }),
  'expire-login': defineCodec('expire-login', { login: requiredCount('login') }),
  'expire-session': defineCodec('expire-session', {
    session: requiredCount('session'),
    lastActivity: requiredCount('last'),
  }),
};

export function encodeCommand(command: Command): string {
  if (command.kind !== 'write') return BOOKKEEPING_CODECS[command.kind].write(command);
  const operation = writeDefinition(command.operation).text.write(command.operation);
  const user = command.user === undefined ? '' : `,"user":${JSON.stringify(command.user)}`;
  const time = command.timeMs === undefined ? '' : `,"time":"${formatTime(command.timeMs)}"`;
  if (command.session === NO_SESSION) return operation + time + user;
  // These fields deduplicate retries. `low` acknowledges earlier answers, and `sum` is the checksum of the request.
  const { session, sequence, lowestAwaited } = command;
  const sum = command.sum === undefined ? '' : `,"sum":${command.sum}`;
  return `${operation},"session":${session},"seq":${sequence},"low":${lowestAwaited}${sum}${time}${user}`;
}

/**
 * Creates the command of an automatic compaction, without a session. The command needs a `user` if authentication is
 * enabled.
 */
export function compaction(revision: number, user?: string): Command {
  const operation = { kind: 'compact', revision, auto: true } as const;
  const write = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0, operation } as const;
  return user === undefined ? write : { ...write, user };
}

export class CommandMalformed extends Error {
  override readonly name = 'CommandMalformed';
}

/** Throws only `CommandMalformed`, whatever the text is. The strings of the command may keep `text` in memory. */
export function decodeCommand(text: string): Command {
  return decodePlainPut(text) ?? decodePutWithTtl(text) ?? decodeAnyCommand(text);
}

/** Does the same as `decodeCommand`, without the fast path. */
export function decodeAnyCommand(text: string): Command {
  try {
    return decodeByKind(parseObject(`{${text}}`));
  } catch (error) {
    if (error instanceof Malformed) throw new CommandMalformed(`the command ${error.message}.`);
    throw error;
  }
}

/** The groups are: session, seq, low, sum, time and user. */
const WRITE_FIELDS =
  `(?:,"session":${POSITIVE},"seq":${POSITIVE},"low":${COUNT}(?:,"sum":${COUNT})?)?` +
  `(?:,"time":${TEXT})?(?:,"user":${TEXT})?`;
const parsePut = createPairParser(
  '"put":{',
  `(?:,"lease":${COUNT})?(,"previous":true)?}${WRITE_FIELDS}`,
);
const parsePutWithTtl = createPairParser('"modify":{', `,"ttl-ms":${COUNT}}${WRITE_FIELDS}`);

/** This is a fast path for a put with an ASCII key and no JSON escapes. Returns null for any other text. */
function decodePlainPut(text: string): Command | null {
  const put = parsePut(text);
  if (put === null) return null;
  const { key, value, after } = put;
  const lease = parseCount(after[1]);
  if (lease < 0) return null;
  const prevKv = after[2] !== undefined;
  // A lookup compares the key often, which is slow for a substring.
  return toWrite({ kind: 'put', key: flatten(key), value, lease, prevKv }, after, 3);
}

/** Like `decodePlainPut`, for a put with a time to live. */
function decodePutWithTtl(text: string): Command | null {
  const put = parsePutWithTtl(text);
  if (put === null) return null;
  const { key, value, after } = put;
  const ttlMs = parseCount(after[1]);
  if (ttlMs < 0) return null;
  return toWrite(
    { kind: 'modify', key: flatten(key), value, ttlMs, lease: 0, compares: [] },
    after,
    2,
  );
}

/** The groups of `WRITE_FIELDS` begin at `first`. */
function toWrite(operation: WriteOperation, groups: RegExpExecArray, first: number): Write | null {
  const session = parseCount(groups[first]);
  const sequence = parseCount(groups[first + 1]);
  const lowestAwaited = parseCount(groups[first + 2]);
  const sumText = groups[first + 3];
  const time = groups[first + 4];
  const user = groups[first + 5];
  const sum = parseCount(sumText);
  // `parseCount` returns -1 for a number above 2^53 - 1. The general parser handles that case.
  if (session < 0 || sequence < 0 || lowestAwaited < 0 || sum < 0) return null;
  const timeMs = time === undefined ? undefined : parseTime(time);
  if (timeMs === -1) return null;
  const command: Write =
    sumText === undefined
      ? { kind: 'write', session, sequence, lowestAwaited, operation, timeMs }
      : { kind: 'write', session, sequence, lowestAwaited, operation, sum, timeMs };
  return user === undefined ? command : Object.assign(command, { user });
}

function decodeByKind(json: JsonObject): Command {
  for (const { kind, text } of WRITES) {
    if (json[kind] !== undefined) return decodeWrite(json, text.read(json, 0));
  }
  for (const [kind, codec] of Object.entries(BOOKKEEPING_CODECS)) {
    if (json[kind] !== undefined) return codec.read(json, 0);
  }
  throw new Malformed('has an unknown kind');
}

function decodeWrite(json: JsonObject, operation: WriteOperation): Command {
  const command = Object.assign(decodeSessionFields(json, operation), {
    timeMs: TIME.read(json, 0),
  });
  return json['user'] === undefined
    ? command
    : Object.assign(command, { user: readString(json, 'user') });
}

function decodeSessionFields(json: JsonObject, operation: WriteOperation): Write {
  const session = readOptionalCount(json, 'session', NO_SESSION);
  if (session === NO_SESSION)
    return { kind: 'write', session, sequence: 0, lowestAwaited: 0, operation };
  const sequence = readCount(json, 'seq');
  if (sequence === 0) throw new Malformed('has "seq" 0; sequence numbers begin at 1');
  const lowestAwaited = readCount(json, 'low');
  const write = { kind: 'write', session, sequence, lowestAwaited, operation } as const;
  // V8 is slow to add fields to the result of a spread.
  return json['sum'] === undefined ? write : Object.assign(write, { sum: readCount(json, 'sum') });
}
