/**
 * Writes and parses single lines of a snapshot, for `SnapshotCursor`, `SnapshotRestorer` and backups. docs/files.md has
 * examples. The lines of sessions are in `session-lines.ts`, and those of users in `auth-lines.ts`.
 *
 * Each line is a JSON object. The first line, the head, has the revision and the size of the sections. The current keys
 * follow, then the older versions, their times, the sessions, the leases, the users and the members. Equal states have
 * equal lines, so nodes can compare their snapshots by checksum.
 */
import { deadlineOf, encodeDeadline, isDeadline } from '../../api/reserved.js';
import { ALARM_FIELDS, type Alarm } from '../alarms.js';
import { decodeAuthLine, type AuthLine } from './auth-lines.js';
import { decodeSession } from './session-lines.js';
import { decodeEpochs, encodeEpochs, type Epochs } from '../epoch.js';
import * as fields from '../text/json-fields.js';
import { MEMBER_FIELDS, type Member } from '../members.js';
import { isTombstone, tombstone } from '../data/item.js';
import {
  asInt64,
  asObject,
  readBytes,
  readCount,
  readFlag,
  encodeInt64,
  Malformed,
  readOptionalCount,
  parseObject,
  type JsonObject,
} from '../text/json-readers.js';
import { COUNT, parseCount, createPairParser, POSITIVE, TEXT } from '../text/fast-parser.js';
import type { SessionState } from '../sessions/session-table.js';
import { NO_LEASE, type LeaseId, type Pair, type LeaseView } from '../types.js';
import type { Stamp } from '../data/timeline.js';
import { parseTime, timeField } from '../text/time.js';

/** The first line. Its text omits `leases` and all later fields while they have their initial value. */
export interface StateHead {
  readonly revision: number;
  readonly compacted: number;
  /**
   * The lowest revision that a client may compact. The text omits this field if its value is
   * `nextCompactAfter(compacted)`.
   */
  readonly nextCompact?: number | undefined;
  /** The number of keys. It is null in a backup, whose head is written before the keys are counted. */
  readonly keys: number | null;
  readonly sessions: number;
  readonly members: number;
  readonly leases: number;
  /** The number of lines about users and roles. */
  readonly auth: number;
  readonly alarms: readonly Alarm[];
  readonly epochs: Epochs;
  readonly highestMember: number;
}

export type StateLine =
  | { readonly kind: 'head'; readonly head: StateHead }
  | { readonly kind: 'key'; readonly pair: Pair; readonly sub: number }
  | { readonly kind: 'old'; readonly version: Pair; readonly sub: number }
  | { readonly kind: 'session'; readonly session: SessionState }
  | { readonly kind: 'lease'; readonly lease: LeaseView }
  | { readonly kind: 'stamp'; readonly stamp: Stamp }
  | AuthLine
  | { readonly kind: 'member'; readonly node: number; readonly member: Member };

/** Returns the `nextCompact` after a compaction by a client. Before any compaction, both numbers are 0. */
export const nextCompactAfter = (compacted: number): number =>
  compacted === 0 ? 0 : compacted + 1;

const HEAD_CODEC = fields.record<StateHead>({
  revision: fields.requiredCount('revision'),
  compacted: fields.requiredCount('compacted'),
  nextCompact: fields.optional('nextCompact', fields.requiredCount),
  keys: {
    write: (keys) => `"keys":${keys}`,
    read: (json) => (json['keys'] === null ? null : readCount(json, 'keys')),
  },
  sessions: fields.requiredCount('sessions'),
  members: fields.requiredCount('members'),
  leases: fields.count('leases'),
  auth: fields.count('auth'),
  highestMember: fields.count('highestMember'),
  epochs: { write: encodeEpochs, read: decodeEpochs },
  alarms: fields.list('alarms', fields.record(ALARM_FIELDS)),
});

const MEMBER_CODEC = fields.record(MEMBER_FIELDS);

const STAMP_CODEC = fields.record<Stamp>({
  revision: fields.positive('stamp'),
  timeMs: timeField('time'),
  user: fields.optional('by', fields.requiredString),
});

export const encodeStamp = (stamp: Stamp): string => `{${STAMP_CODEC.write(stamp)}}`;

export function encodeHead(head: StateHead): string {
  const isImplied = head.nextCompact === nextCompactAfter(head.compacted);
  return `{"state":{${HEAD_CODEC.write(isImplied ? { ...head, nextCompact: undefined } : head)}}}`;
}

/** Encodes a pair without a sub-revision, as backups and archives store it. The line is read back with `sub` 0. */
export function keyLine(pair: Pair): string {
  return encodeCurrentKey(pair, /* sub */ 0);
}

/** `sub`, the sub-revision, orders the changes within one revision. The line omits `sub` if the value is 0. */
export function encodeCurrentKey(pair: Pair, sub: number): string {
  return `{${encodePair(pair)}${encodeSub(sub)}}`;
}

export function encodeOldVersion(version: Pair, sub: number): string {
  if (!isTombstone(version)) return `{"old":{${encodePair(version)}${encodeSub(sub)}}}`;
  return `{"old":{${fields.encodeBytesField('key', version.key)},"mod":${version.modRevision},"deleted":true${encodeSub(sub)}}}`;
}

const encodeSub = (sub: number): string => (sub === 0 ? '' : `,"sub":${sub}`);

function encodePair(pair: Pair): string {
  const { createRevision, modRevision, version, lease } = pair;
  const bytes = `${fields.encodeBytesField('key', pair.key)},${fields.encodeBytesField('value', pair.value)}`;
  return `${bytes},"create":${createRevision},"mod":${modRevision},"version":${version}${encodeLeaseField(lease)}`;
}

const EXPIRES = timeField('expires');

function encodeLeaseField(lease: LeaseId): string {
  if (lease === NO_LEASE) return '';
  return isDeadline(lease)
    ? `,${EXPIRES.write(deadlineOf(lease))}`
    : `,"lease":${encodeInt64(lease)}`;
}

function decodeLeaseField(json: JsonObject): LeaseId {
  if (json['expires'] !== undefined) return encodeDeadline(EXPIRES.read(json, 0));
  return json['lease'] === undefined ? NO_LEASE : asInt64(json['lease'], 'lease');
}

export function encodeLease({ lease, ttl, granted }: LeaseView): string {
  return `{"lease":${encodeInt64(lease)},"ttl":${ttl},"granted":${granted}}`;
}

export function encodeMemberLine(node: number, member: Member): string {
  return `{"member":${node},${MEMBER_CODEC.write(member)}}`;
}

const OLD_PREFIX = '{"old":';

export function parseStateLine(text: string): StateLine {
  const current = parsePlainKeyLine(text);
  if (current !== null) return current;
  const isOld = text.startsWith(OLD_PREFIX) && text.endsWith('}');
  const old = isOld ? parsePlainKeyLine(text.slice(OLD_PREFIX.length, -1)) : null;
  return old === null ? parseJsonLine(text) : { kind: 'old', version: old.pair, sub: old.sub };
}

/** Does the same as `parseStateLine`, without the fast path. */
export function parseJsonLine(text: string): StateLine {
  const json = parseObject(text);
  const { state, old } = json;
  // `key64` is a key in base64. Keys are tested first, because their lines may also have a field `lease`.
  if (json['key'] !== undefined || json['key64'] !== undefined) {
    return { kind: 'key', pair: decodePair(json), sub: readOptionalCount(json, 'sub', 0) };
  }
  if (old !== undefined) {
    const version = asObject(old, '"old"');
    return {
      kind: 'old',
      version: decodeOldVersion(version),
      sub: readOptionalCount(version, 'sub', 0),
    };
  }
  if (state !== undefined) return { kind: 'head', head: decodeHead(asObject(state, '"state"')) };
  if (json['stamp'] !== undefined) return { kind: 'stamp', stamp: STAMP_CODEC.read(json, 0) };
  if (json['lease'] !== undefined) return { kind: 'lease', lease: decodeLease(json) };
  if (json['session'] !== undefined) return { kind: 'session', session: decodeSession(json) };
  const auth = decodeAuthLine(json);
  if (auth !== null) return auth;

  // Only members remain. A line of an unknown kind throws `Malformed` here, because it lacks the fields of a member.
  const member = MEMBER_CODEC.read(json, 0);
  return { kind: 'member', node: readCount(json, 'member'), member };
}

const parsePair = createPairParser(
  '{',
  `,"create":${COUNT},"mod":${COUNT},"version":${POSITIVE}(?:,"lease":${COUNT}|,"expires":${TEXT})?(?:,"sub":${COUNT})?}`,
);

/** A fast path for a pair with an ASCII key, and a lease id from 0 to 2^53 - 1. Returns null for any other line. */
function parsePlainKeyLine(text: string): Extract<StateLine, { kind: 'key' }> | null {
  const found = parsePair(text);
  if (found === null) return null;

  const { key, value, after } = found;
  // `after` has the groups of the regular expression above.
  const { 1: create, 2: mod, 3: versionDigits, 4: leaseId, 5: expires, 6: subDigits } = after;
  const createRevision = parseCount(create);
  const modRevision = parseCount(mod);
  const version = parseCount(versionDigits);
  const lease = expires === undefined ? parseCount(leaseId) : parseExpires(expires);
  const sub = parseCount(subDigits);

  // -1 means a number above 2^53 - 1, or an invalid time. The general parser handles these cases, and revision 0.
  if (createRevision < 0 || modRevision < 1 || version < 0 || lease < 0 || sub < 0) return null;
  const pair = { key, value, createRevision, modRevision, version, lease };
  return { kind: 'key', pair, sub };
}

/** Returns the field `lease` of a pair that expires at this time, or -1 if the time is invalid. */
function parseExpires(text: string): number {
  const deadlineMs = parseTime(text);
  return deadlineMs < 0 ? -1 : encodeDeadline(deadlineMs);
}

function decodeHead(json: JsonObject): StateHead {
  const head = HEAD_CODEC.read(json, 0);
  if (head.revision < 1) throw new Malformed('has "revision" 0; revisions begin at 1');
  if (head.compacted > head.revision) throw new Malformed('has "compacted" after "revision"');
  return head;
}

function decodePair(json: JsonObject): Pair {
  const pair = {
    key: readBytes(json, 'key'),
    value: readBytes(json, 'value'),
    createRevision: readCount(json, 'create'),
    modRevision: readModRevision(json),
    version: readCount(json, 'version'),
    lease: decodeLeaseField(json),
  };
  if (pair.version === 0) throw new Malformed('has "version" 0; versions begin at 1');
  return pair;
}

function decodeOldVersion(json: JsonObject): Pair {
  if (!readFlag(json, 'deleted')) return decodePair(json);
  return tombstone(readBytes(json, 'key'), readModRevision(json));
}

/** An item that is not deleted has 0 as the revision of its deletion. So no change may have that revision. */
function readModRevision(json: JsonObject): number {
  const revision = readCount(json, 'mod');
  if (revision === 0) throw new Malformed('has "mod" 0; revisions begin at 1');
  return revision;
}

function decodeLease(json: JsonObject): LeaseView {
  const lease = {
    lease: asInt64(json['lease'], 'lease'),
    ttl: readCount(json, 'ttl'),
    granted: readCount(json, 'granted'),
  };
  if (lease.lease === NO_LEASE || lease.ttl === 0)
    throw new Malformed('has a lease with id or "ttl" 0');
  return lease;
}
