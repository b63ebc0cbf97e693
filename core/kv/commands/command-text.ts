/**
 * Parses the text of a command, which `command-encoding.ts` writes. `Store` does this for each committed entry that
 * came from another node or from the disk. A simple put has a fast path, because it is the most frequent command.
 */
import { flatten } from '../text/conversions.js';
import type { Command, Write } from './command.js';
import { INITIAL_FORMAT } from '../format-level.js';
import {
  asInt64,
  asObject,
  readCount,
  Malformed,
  readOptionalCount,
  parseObject,
  readString,
  type JsonObject,
} from '../text/json-readers.js';
import { decodeMember } from '../members.js';
import type { WriteOperation } from '../operations/index.js';
import { WRITES } from '../operations/table.js';
import { COUNT, parseCount, createPairParser, POSITIVE, TEXT } from '../text/fast-parser.js';
import type { Put } from '../types.js';

/** The text is not a valid command. The message says why. */
export class CommandMalformed extends Error {
  override readonly name = 'CommandMalformed';
}

/** Throws only `CommandMalformed`, whatever the text is. The strings of the command may keep `text` in memory. */
export function decodeCommand(text: string): Command {
  return decodePlainPut(text) ?? decodeAnyCommand(text);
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

/** The groups after the value are: 1 lease, 2 previous, 3 session, 4 seq, 5 low, 6 sum, 7 user. */
const parsePut = createPairParser(
  '"put":{',
  `(?:,"lease":${COUNT})?(,"previous":true)?}` +
    `(?:,"session":${POSITIVE},"seq":${POSITIVE},"low":${COUNT}(?:,"sum":${COUNT})?)?(?:,"user":${TEXT})?`,
);

/** This is a fast path for a put with a plain key and value. Returns null for any other text. */
function decodePlainPut(text: string): Command | null {
  const put = parsePut(text);
  if (put === null) return null;
  const { key, value, after } = put;
  const lease = parseCount(after[1]);
  const session = parseCount(after[3]);
  const sequence = parseCount(after[4]);
  const lowestAwaited = parseCount(after[5]);
  const sum = parseCount(after[6]);
  if (lease < 0 || session < 0 || sequence < 0 || lowestAwaited < 0 || sum < 0) return null;
  const operation: Put = {
    kind: 'put',
    // A lookup compares the key often, which is slow for a substring.
    key: flatten(key),
    value,
    lease,
    prevKv: after[2] !== undefined,
  };
  const command: Write =
    after[6] === undefined
      ? { kind: 'write', session, sequence, lowestAwaited, operation }
      : { kind: 'write', session, sequence, lowestAwaited, operation, sum };
  return after[7] === undefined ? command : Object.assign(command, { user: after[7] });
}

function decodeByKind(json: JsonObject): Command {
  for (const { kind, text } of WRITES) {
    if (json[kind] !== undefined) return decodeWrite(json, text.read(json, 0));
  }
  const open = optionalObject(json, 'open-session');
  if (open !== null) return decodeOpenSession(open);
  const member = optionalObject(json, 'member');
  if (member !== null) return decodeMemberCommand(member);
  const format = optionalObject(json, 'format');
  if (format !== null) return { kind: 'raise-format', level: readCount(format, 'level') };
  const epoch = optionalObject(json, 'begin-epoch');
  if (epoch !== null) return decodeBeginEpoch(epoch);
  const close = optionalObject(json, 'close-session');
  if (close !== null) return { kind: 'close-session', session: readCount(close, 'session') };
  const lease = optionalObject(json, 'expire-lease');
  if (lease !== null) {
    const granted = readCount(lease, 'granted');
    return { kind: 'expire-lease', lease: asInt64(lease['lease'], 'lease'), granted };
  }
  const login = optionalObject(json, 'login');
  if (login !== null) {
    const [user, digest] = [readString(login, 'user'), readString(login, 'digest')];
    return { kind: 'login', user, digest, checkedAt: readCount(login, 'checked') };
  }
  const expiredLogin = optionalObject(json, 'expire-login');
  if (expiredLogin !== null)
    return { kind: 'expire-login', login: readCount(expiredLogin, 'login') };
  const expire = optionalObject(json, 'expire-session');
  if (expire === null) throw new Malformed('has an unknown kind');
  const session = readCount(expire, 'session');
  return { kind: 'expire-session', session, lastActivity: readCount(expire, 'last') };
}

function decodeBeginEpoch(body: JsonObject): Command {
  return { kind: 'begin-epoch', id: readCount(body, 'id'), clockUs: readCount(body, 'clock') };
}

function decodeOpenSession(body: JsonObject): Command {
  return {
    kind: 'open-session',
    ...(body['session'] !== undefined && { session: readCount(body, 'session') }),
    ...(body['owner'] !== undefined && { owner: readString(body, 'owner') }),
  };
}

/** Returns the object in the field `name`, or null if it is missing. */
function optionalObject(json: JsonObject, name: string): JsonObject | null {
  return json[name] === undefined ? null : asObject(json[name], `"${name}"`);
}

function decodeWrite(json: JsonObject, operation: WriteOperation): Command {
  const command = decodeSessionFields(json, operation);
  return json['user'] === undefined
    ? command
    : Object.assign(command, { user: readString(json, 'user') });
}

function decodeSessionFields(json: JsonObject, operation: WriteOperation): Write {
  const session = readOptionalCount(json, 'session', 0);
  if (session === 0) return { kind: 'write', session, sequence: 0, lowestAwaited: 0, operation };
  const sequence = readCount(json, 'seq');
  if (sequence === 0) throw new Malformed('has "seq" 0; sequence numbers begin at 1');
  const lowestAwaited = readCount(json, 'low');
  const write = { kind: 'write', session, sequence, lowestAwaited, operation } as const;
  return json['sum'] === undefined ? write : { ...write, sum: readCount(json, 'sum') };
}

function decodeMemberCommand(body: JsonObject): Command {
  const node = readCount(body, 'node');
  if (node === 0) throw new Malformed('has "node" 0; ids begin at 1');
  return { kind: 'member', node, ...decodeMember(body) };
}

/** How the text of the command `raise-format` begins. */
export const RAISE_FORMAT = '"format":';

/** Returns the level that the command raises the format to, or `INITIAL_FORMAT` for any other text. */
export function formatRaisedBy(text: string): number {
  if (!text.startsWith(RAISE_FORMAT)) return INITIAL_FORMAT;
  try {
    const command = decodeCommand(text);
    return command.kind === 'raise-format' ? command.level : INITIAL_FORMAT;
  } catch (error) {
    if (error instanceof CommandMalformed) return INITIAL_FORMAT;
    throw error;
  }
}
