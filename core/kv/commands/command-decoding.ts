/** Parses the texts that command-encoding.ts writes. */
import { flattened } from '../text/conversions.js';
import type { Command, Write } from './command.js';
import { FIRST_FORMAT } from '../format-level.js';
import {
  asInt64,
  asMembers,
  countMember,
  Malformed,
  optionalCount,
  parseMembers,
  textMember,
  type Members,
} from '../text/json-members.js';
import { memberTextsOf } from '../members.js';
import type { WriteOperation } from '../operations/index.js';
import { WRITES } from '../operations/table.js';
import { COUNT, numberOf, plainForm, POSITIVE, TEXT } from '../text/fast-parser.js';
import type { Put } from '../types.js';

/** The text is not a valid command. The message says why. */
export class CommandMalformed extends Error {
  override readonly name = 'CommandMalformed';
}

/** Throws only `CommandMalformed`, whatever the text is. The strings of the command may keep `text` in memory. */
export function decodeCommand(text: string): Command {
  return plainPut(text) ?? decodeAnyCommand(text);
}

/** Does the same as `decodeCommand`, without the fast path. */
export function decodeAnyCommand(text: string): Command {
  try {
    return commandOf(parseMembers(`{${text}}`));
  } catch (error) {
    if (error instanceof Malformed) throw new CommandMalformed(`the command ${error.message}.`);
    throw error;
  }
}

const parsePut = plainForm(
  '"put":{',
  `(?:,"lease":${COUNT})?(,"previous":true)?}` +
    `(?:,"session":${POSITIVE},"seq":${POSITIVE},"low":${COUNT}(?:,"sum":${COUNT})?)?(?:,"user":${TEXT})?`,
);

/** A fast path for a put with a plain key and value. Returns null for any other text. */
function plainPut(text: string): Command | null {
  const put = parsePut(text);
  if (put === null) return null;
  const { key, value, after } = put;
  const lease = numberOf(after[1]);
  const session = numberOf(after[3]);
  const sequence = numberOf(after[4]);
  const lowestAwaited = numberOf(after[5]);
  const sum = numberOf(after[6]);
  if (lease < 0 || session < 0 || sequence < 0 || lowestAwaited < 0 || sum < 0) return null;
  const operation: Put = {
    kind: 'put',
    // A search compares the key often.
    key: flattened(key),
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

function commandOf(members: Members): Command {
  for (const { kind, text } of WRITES) {
    if (members[kind] !== undefined) return writeOf(members, text.read(members, 0));
  }
  const open = bodyOf(members, 'open-session');
  if (open !== null) return openingOf(open);
  const member = bodyOf(members, 'member');
  if (member !== null) return memberOf(member);
  const format = bodyOf(members, 'format');
  if (format !== null) return { kind: 'raise-format', level: countMember(format, 'level') };
  const epoch = bodyOf(members, 'begin-epoch');
  if (epoch !== null) return epochOf(epoch);
  const close = bodyOf(members, 'close-session');
  if (close !== null) return { kind: 'close-session', session: countMember(close, 'session') };
  const lease = bodyOf(members, 'expire-lease');
  if (lease !== null) {
    const granted = countMember(lease, 'granted');
    return { kind: 'expire-lease', lease: asInt64(lease['lease'], 'lease'), granted };
  }
  const login = bodyOf(members, 'login');
  if (login !== null) {
    const [user, digest] = [textMember(login, 'user'), textMember(login, 'digest')];
    return { kind: 'login', user, digest, checkedAt: countMember(login, 'checked') };
  }
  const idle = bodyOf(members, 'expire-login');
  if (idle !== null) return { kind: 'expire-login', login: countMember(idle, 'login') };
  const expire = bodyOf(members, 'expire-session');
  if (expire === null) throw new Malformed('is of no kind that is known here');
  const session = countMember(expire, 'session');
  return { kind: 'expire-session', session, lastActivity: countMember(expire, 'last') };
}

function epochOf(body: Members): Command {
  return { kind: 'begin-epoch', id: countMember(body, 'id'), clockUs: countMember(body, 'clock') };
}

function openingOf(body: Members): Command {
  return {
    kind: 'open-session',
    ...(body['session'] !== undefined && { session: countMember(body, 'session') }),
    ...(body['owner'] !== undefined && { owner: textMember(body, 'owner') }),
  };
}

/** The object in the member `name`; null if it is missing. */
function bodyOf(members: Members, name: string): Members | null {
  return members[name] === undefined ? null : asMembers(members[name], `"${name}"`);
}

function writeOf(members: Members, operation: WriteOperation): Command {
  const command = numberedWriteOf(members, operation);
  return members['user'] === undefined
    ? command
    : Object.assign(command, { user: textMember(members, 'user') });
}

function numberedWriteOf(members: Members, operation: WriteOperation): Write {
  const session = optionalCount(members, 'session', 0);
  if (session === 0) return { kind: 'write', session, sequence: 0, lowestAwaited: 0, operation };
  const sequence = countMember(members, 'seq');
  if (sequence === 0) throw new Malformed('has "seq" 0; sequence numbers begin at 1');
  const lowestAwaited = countMember(members, 'low');
  const write = { kind: 'write', session, sequence, lowestAwaited, operation } as const;
  return members['sum'] === undefined ? write : { ...write, sum: countMember(members, 'sum') };
}

function memberOf(body: Members): Command {
  const node = countMember(body, 'node');
  if (node === 0) throw new Malformed('has "node" 0; ids begin at 1');
  return { kind: 'member', node, ...memberTextsOf(body) };
}

/** How the text of the command `raise-format` begins. */
export const RAISE_FORMAT = '"format":';

/** The level that the command raises the format to, or FIRST_FORMAT if it is another command. */
export function formatRaisedBy(text: string): number {
  if (!text.startsWith(RAISE_FORMAT)) return FIRST_FORMAT;
  try {
    const command = decodeCommand(text);
    return command.kind === 'raise-format' ? command.level : FIRST_FORMAT;
  } catch (error) {
    if (error instanceof CommandMalformed) return FIRST_FORMAT;
    throw error;
  }
}
