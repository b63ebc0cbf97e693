/** Parses the texts that command-encoding.ts writes. */
import {
  asMembers,
  bytesOf,
  countMember,
  flagMember,
  listMember,
  Malformed,
  optionalBytes,
  optionalCount,
  parseMembers,
  textMember,
  type Members,
} from './json-members.js';
import type { Member } from './members.js';
import { COUNT, numberOf, POSITIVE, TEXT, textOf } from './plain-form.js';
import { DEPTH_MAX } from './validation.js';
import { AUTH_CHANGES, KEEP_LEASE } from './types.js';
import type {
  AuthChange,
  Command,
  Compare,
  Delete,
  KeyRange,
  Operation,
  Permission,
  Put,
  Range,
  Txn,
  WriteOperation,
} from './types.js';

type Write = Extract<Command, { kind: 'write' }>;

/** The text is not a valid command. The message says why. */
export class CommandMalformed extends Error {
  override readonly name = 'CommandMalformed';
}

/** Throws only `CommandMalformed`, whatever the text is. */
export function decodeCommand(text: string): Command {
  return plainPut(text, textOf) ?? decodeAnyCommand(text);
}

/** The same for a command that is not kept. Its strings are not copied, so they may keep `text` in memory. */
export function peekCommand(text: string): Command {
  return plainPut(text, String) ?? decodeAnyCommand(text);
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

const PUT = new RegExp(
  `^"put":{"key":${TEXT},"value":${TEXT}(?:,"lease":${COUNT})?(,"previous":true)?}` +
    `(?:,"session":${POSITIVE},"seq":${POSITIVE},"low":${COUNT}(?:,"sum":${COUNT})?)?(?:,"user":${TEXT})?$`,
);

/** A fast path for a put with a plain key and value. Returns null for any other text. */
function plainPut(text: string, stringOf: typeof textOf): Command | null {
  const found = PUT.exec(text);
  if (found === null) return null;
  const lease = numberOf(found[3]);
  const session = numberOf(found[5]);
  const sequence = numberOf(found[6]);
  const lowestAwaited = numberOf(found[7]);
  const sum = numberOf(found[8]);
  if (lease < 0 || session < 0 || sequence < 0 || lowestAwaited < 0 || sum < 0) return null;
  const operation: Put = {
    kind: 'put',
    key: stringOf(found[1]),
    value: stringOf(found[2]),
    lease,
    prevKv: found[4] !== undefined,
  };
  const command: Write =
    found[8] === undefined
      ? { kind: 'write', session, sequence, lowestAwaited, operation }
      : { kind: 'write', session, sequence, lowestAwaited, operation, sum };
  return found[9] === undefined ? command : Object.assign(command, { user: stringOf(found[9]) });
}

function commandOf(members: Members): Command {
  const operation = findOperation(members, 1) ?? findOtherWrite(members);
  if (operation !== null) return writeOf(members, operation);
  const open = bodyOf(members, 'open-session');
  if (open !== null) return openingOf(open);
  const member = bodyOf(members, 'member');
  if (member !== null) return memberOf(member);
  const format = bodyOf(members, 'format');
  if (format !== null) return { kind: 'raise-format', level: countMember(format, 'level') };
  const epoch = bodyOf(members, 'begin-epoch');
  if (epoch !== null) return { kind: 'begin-epoch', clockUs: countMember(epoch, 'clock') };
  const close = bodyOf(members, 'close-session');
  if (close !== null) return { kind: 'close-session', session: countMember(close, 'session') };
  const lease = bodyOf(members, 'expire-lease');
  if (lease !== null) {
    const granted = countMember(lease, 'granted');
    return { kind: 'expire-lease', lease: countMember(lease, 'lease'), granted };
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

/** Finds the writes that can't be part of a transaction. */
function findOtherWrite(members: Members): WriteOperation | null {
  const grant = bodyOf(members, 'grant');
  if (grant !== null) {
    const ttl = countMember(grant, 'ttl');
    if (ttl === 0) throw new Malformed('has "ttl" 0; a lease lives for at least a second');
    return { kind: 'grant', lease: optionalCount(grant, 'lease', 0), ttl };
  }
  const revoke = bodyOf(members, 'revoke');
  if (revoke !== null) return { kind: 'revoke', lease: countMember(revoke, 'lease') };
  const compact = bodyOf(members, 'compact');
  if (compact !== null) return { kind: 'compact', revision: countMember(compact, 'revision') };
  const auth = bodyOf(members, 'auth');
  return auth && authChangeOf(auth);
}

function authChangeOf(body: Members): AuthChange {
  const change = AUTH_CHANGES.find((each) => each === body['change']);
  if (change === undefined) throw new Malformed('has a "change" that is not known here');
  const text = (name: string): string => (body[name] === undefined ? '' : textMember(body, name));
  const permission = bodyOf(body, 'permission');
  return {
    kind: 'auth',
    change,
    user: text('user'),
    role: text('role'),
    verifier: text('verifier'),
    permission: permission && permissionOf(permission),
  };
}

/** The opposite of `permissionText`. */
export function permissionOf(body: Members): Permission {
  const { access } = body;
  if (access !== 'read' && access !== 'write' && access !== 'read-write') {
    throw new Malformed('has an "access" that is not known here');
  }
  return { ...keysOf(body), access };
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

/** The opposite of `memberTexts`. */
export function memberTextsOf(body: Members): Member {
  return {
    storeId: textMember(body, 'store'),
    name: textMember(body, 'name'),
    address: body['address'] === undefined ? '' : textMember(body, 'address'),
    capacity: optionalCount(body, 'capacity', 0),
  };
}

function memberOf(body: Members): Command {
  const node = countMember(body, 'node');
  if (node === 0) throw new Malformed('has "node" 0; ids begin at 1');
  return { kind: 'member', node, ...memberTextsOf(body) };
}

function findOperation(members: Members, depth: number): Operation | null {
  const put = bodyOf(members, 'put');
  if (put !== null) return putOf(put);
  const txn = bodyOf(members, 'txn');
  if (txn !== null) return txnOf(txn, depth);
  const deletion = bodyOf(members, 'delete');
  if (deletion !== null) return deleteOf(deletion);
  const range = bodyOf(members, 'range');
  return range === null ? null : rangeOf(range);
}

function putOf(body: Members): Put {
  return {
    kind: 'put',
    key: bytesOf(body, 'key'),
    value: flagMember(body, 'keep-value') ? null : bytesOf(body, 'value'),
    lease: flagMember(body, 'keep-lease') ? KEEP_LEASE : optionalCount(body, 'lease', 0),
    prevKv: flagMember(body, 'previous'),
  };
}

function keysOf(body: Members): KeyRange {
  return { key: bytesOf(body, 'key'), end: optionalBytes(body, 'end') };
}

function deleteOf(body: Members): Delete {
  return { kind: 'delete', ...keysOf(body), prevKv: flagMember(body, 'previous') };
}

function rangeOf(body: Members): Range {
  return {
    kind: 'range',
    ...keysOf(body),
    limit: optionalCount(body, 'limit', 0),
    revision: optionalCount(body, 'revision', 0),
    keysOnly: flagMember(body, 'keys-only'),
    countOnly: flagMember(body, 'count-only'),
  };
}

function txnOf(body: Members, depth: number): Txn {
  if (depth > DEPTH_MAX) throw new Malformed(`nests transactions more than ${DEPTH_MAX} deep`);
  const operations = (name: string): Operation[] =>
    listMember(body, name).map((value) => {
      const operation = findOperation(asMembers(value, `"${name}"`), depth + 1);
      if (operation === null) throw new Malformed(`has "${name}" with no operation known here`);
      return operation;
    });
  return {
    kind: 'txn',
    compares: listMember(body, 'if').map((value) => compareOf(asMembers(value, '"if"'))),
    success: operations('then'),
    failure: operations('else'),
  };
}

function compareOf(body: Members): Compare {
  const keys = keysOf(body);
  const { target, result } = body;
  if (result !== 'equal' && result !== 'greater' && result !== 'less' && result !== 'not-equal') {
    throw new Malformed('has a compare whose "result" is not known here');
  }
  switch (target) {
    case 'value':
      return { key: keys.key, end: keys.end, result, target, value: bytesOf(body, 'value') };
    case 'version':
    case 'create':
    case 'mod':
    case 'lease':
      return { key: keys.key, end: keys.end, result, target, number: countMember(body, 'number') };
    default:
      throw new Malformed('has a compare whose "target" is not known here');
  }
}
