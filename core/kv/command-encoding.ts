/**
 * The text form of commands: the members of a JSON object without its braces, as they appear in a log line. Each
 * command has exactly one text. Members with their default value are left out. Keys and values are written as text if
 * that gives the same bytes again, otherwise as base64 in a member with another name (`key64`). The text never contains
 * a line feed.
 */
import { toBase64 } from './base64.js';
import { toText } from './byte-string.js';
import type { Member } from './members.js';
import { KEEP_LEASE } from './types.js';
import type {
  AuthChange,
  ByteString,
  Command,
  Compare,
  KeyRange,
  Operation,
  Permission,
  Put,
  Range,
  Txn,
  WriteOperation,
} from './types.js';

export function encodeCommand(command: Command): string {
  switch (command.kind) {
    case 'write': {
      const operation = writeText(command.operation);
      const user = command.user === undefined ? '' : `,"user":${JSON.stringify(command.user)}`;
      if (command.session === 0) return operation + user;
      const { session, sequence, lowestAwaited } = command;
      const sum = command.sum === undefined ? '' : `,"sum":${command.sum}`;
      return `${operation},"session":${session},"seq":${sequence},"low":${lowestAwaited}${sum}${user}`;
    }
    case 'open-session':
      return `"open-session":${JSON.stringify({ session: command.session, owner: command.owner })}`;
    case 'close-session':
      return `"close-session":{"session":${command.session}}`;
    case 'expire-session':
      return `"expire-session":{"session":${command.session},"last":${command.lastActivity}}`;
    case 'expire-lease':
      return `"expire-lease":{"lease":${command.lease},"granted":${command.granted}}`;
    case 'login': {
      const [user, digest] = [JSON.stringify(command.user), JSON.stringify(command.digest)];
      return `"login":{"user":${user},"digest":${digest},"checked":${command.checkedAt}}`;
    }
    case 'expire-login':
      return `"expire-login":{"login":${command.login}}`;
    case 'member': {
      return `"member":{"node":${command.node},${memberTexts(command)}}`;
    }
    case 'begin-epoch':
      return `"begin-epoch":{"clock":${command.clockUs}}`;
    case 'raise-format':
      return `"format":{"level":${command.level}}`;
  }
}

/** The command with which the leader removes old revisions by itself. `user`: only if authentication is enabled. */
export function compaction(revision: number, user?: string): Command {
  const operation = { kind: 'compact', revision } as const;
  const write = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0, operation } as const;
  return user === undefined ? write : { ...write, user };
}

/** Unknown values are left out. */
export function memberTexts({ storeId, name, address, capacity }: Member): string {
  const known = `"store":${JSON.stringify(storeId)},"name":${JSON.stringify(name)}`;
  const where = address === '' ? '' : `,"address":${JSON.stringify(address)}`;
  return known + where + (capacity === 0 ? '' : `,"capacity":${capacity}`);
}

/** `"name":"text"`, or `"name64":"base64"` if the bytes are not valid UTF-8. */
export function bytesMember(name: string, bytes: ByteString): string {
  if (PLAIN.test(bytes)) return `"${name}":"${bytes}"`;
  const text = toText(bytes);
  if (text === null) return `"${name}64":"${toBase64(bytes)}"`;
  return `"${name}":${JSON.stringify(text)}`;
}

/** Printable ASCII that JSON does not escape. */
const PLAIN = /^[ !#-[\]-~]*$/;

function writeText(operation: WriteOperation): string {
  switch (operation.kind) {
    case 'grant': {
      const id = operation.lease === 0 ? '' : `"lease":${operation.lease},`;
      return `"grant":{${id}"ttl":${operation.ttl}}`;
    }
    case 'revoke':
      return `"revoke":{"lease":${operation.lease}}`;
    case 'compact':
      return `"compact":{"revision":${operation.revision}}`;
    case 'auth':
      return authText(operation);
    default:
      return operationText(operation);
  }
}

function authText({ change, permission, ...texts }: AuthChange): string {
  let text = `"auth":{"change":"${change}"`;
  for (const name of ['user', 'role', 'verifier'] as const) {
    if (texts[name] !== '') text += `,"${name}":${JSON.stringify(texts[name])}`;
  }
  return permission === null ? `${text}}` : `${text},"permission":${permissionText(permission)}}`;
}

export function permissionText(permission: Permission): string {
  return `{${keysText(permission)},"access":"${permission.access}"}`;
}

function operationText(operation: Operation): string {
  switch (operation.kind) {
    case 'put':
      return putText(operation);
    case 'range':
      return rangeText(operation);
    case 'delete': {
      const previous = operation.prevKv ? ',"previous":true' : '';
      return `"delete":{${keysText(operation)}${previous}}`;
    }
    case 'txn':
      return txnText(operation);
  }
}

function putText(put: Put): string {
  const value = put.value === null ? '"keep-value":true' : bytesMember('value', put.value);
  let text = `"put":{${bytesMember('key', put.key)},${value}`;
  if (put.lease === KEEP_LEASE) text += ',"keep-lease":true';
  else if (put.lease !== 0) text += `,"lease":${put.lease}`;
  if (put.prevKv) text += ',"previous":true';
  return `${text}}`;
}

function keysText(range: KeyRange): string {
  const key = bytesMember('key', range.key);
  return range.end === null ? key : `${key},${bytesMember('end', range.end)}`;
}

function rangeText(range: Range): string {
  let text = `"range":{${keysText(range)}`;
  if (range.limit !== 0) text += `,"limit":${range.limit}`;
  if (range.revision !== 0) text += `,"revision":${range.revision}`;
  if (range.keysOnly) text += ',"keys-only":true';
  if (range.countOnly) text += ',"count-only":true';
  return `${text}}`;
}

function txnText(txn: Txn): string {
  const parts: string[] = [];
  if (txn.compares.length > 0) parts.push(`"if":[${txn.compares.map(compareText).join(',')}]`);
  if (txn.success.length > 0) parts.push(`"then":[${txn.success.map(bracedText).join(',')}]`);
  if (txn.failure.length > 0) parts.push(`"else":[${txn.failure.map(bracedText).join(',')}]`);
  return `"txn":{${parts.join(',')}}`;
}

function bracedText(operation: Operation): string {
  return `{${operationText(operation)}}`;
}

function compareText(compare: Compare): string {
  const head = `{${keysText(compare)},"target":"${compare.target}","result":"${compare.result}"`;
  if (compare.target === 'value') return `${head},${bytesMember('value', compare.value)}}`;
  return `${head},"number":${compare.number}}`;
}
