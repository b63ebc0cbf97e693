/**
 * The lines of a snapshot. Each one is a JSON object without line feeds. The head comes first, then the current keys,
 * the older versions, the sessions, the leases and the members, each section in order. Equal states have equal lines. Keys and
 * values have the same form as in commands.
 */
import { ALARMS_TEXT, type Alarm } from '../alarms.js';
import { authLineOf, type AuthLine } from './auth-lines.js';
import { epochsOf, epochsText, type Epochs } from '../epoch.js';
import { isRefusalCode } from '../../api/errors.js';
import { bytesMember } from '../text/json-fields.js';
import { memberTexts, memberTextsOf } from '../members.js';
import { isTombstone } from '../data/item.js';
import {
  asCount,
  asInt64,
  asMembers,
  bytesOf,
  countMember,
  flagMember,
  int64Text,
  listMember,
  Malformed,
  optionalCount,
  parseMembers,
  textMember,
  type Members as JsonMembers,
} from '../text/json-members.js';
import type { Lease } from '../lease-table.js';
import type { Member } from '../members.js';
import { COUNT, numberOf, plainForm, POSITIVE } from '../text/fast-parser.js';
import type { Answer, StoredAnswer } from '../sessions/stored-answer.js';
import { OUTSTANDING_MAX, type Session, type SessionState } from '../sessions/session-table.js';
import { type Pair, type RefusalCode } from '../types.js';

export interface StateHead {
  readonly revision: number;
  readonly compacted: number;
  /** See `State.nextCompact`. Left out if it is `nextCompactAfter(compacted)`. */
  readonly nextCompact?: number | undefined;
  /** Null in a backup: a node may know the number only when it has sent the last key. */
  readonly keys: number | null;
  readonly sessions: number;
  readonly members: number;
  /** Left out if there are none. */
  readonly leases: number;
  /** How many lines there are about users and roles. Left out if there are none. */
  readonly auth: number;
  /** Left out if there are none. */
  readonly alarms?: readonly Alarm[];
  /** Left out if it is 1, so that older releases, which know no format level, can read the text. */
  readonly formatLevel: number;
  readonly epochs: Epochs;
  /** See `Store.highestMember`. Left out if it is 0. */
  readonly highestMember: number;
}

/** A lease as in a snapshot. */
export type LeaseState = Omit<Lease, 'ended'>;

export type StateLine =
  | { readonly kind: 'head'; readonly head: StateHead }
  | { readonly kind: 'key'; readonly pair: Pair; readonly sub: number }
  | { readonly kind: 'old'; readonly version: Pair; readonly sub: number }
  | { readonly kind: 'session'; readonly session: SessionState }
  | { readonly kind: 'lease'; readonly lease: LeaseState }
  | AuthLine
  | { readonly kind: 'member'; readonly node: number; readonly member: Member };

/** `State.nextCompact` if a client has made the last compaction. */
export const nextCompactAfter = (compacted: number): number =>
  compacted === 0 ? 0 : compacted + 1;

export function headLine(head: StateHead): string {
  const { revision, compacted, keys, sessions, members, leases, auth, formatLevel } = head;
  const leasesText = leases === 0 ? '' : `,"leases":${leases}`;
  const authText = auth === 0 ? '' : `,"auth":${auth}`;
  const format = formatLevel === 1 ? '' : `,"format":${formatLevel}`;
  const highest = head.highestMember === 0 ? '' : `,"highestMember":${head.highestMember}`;
  const alarms = head.alarms?.length ? `,${ALARMS_TEXT.write(head.alarms)}` : '';
  const isUsual = (head.nextCompact ?? nextCompactAfter(compacted)) === nextCompactAfter(compacted);
  const next = isUsual ? '' : `"nextCompact":${String(head.nextCompact)},`;
  return (
    `{"state":{"revision":${revision},"compacted":${compacted},${next}` +
    `"keys":${keys},"sessions":${sessions},"members":${members}${leasesText}${authText}${format}${highest}${epochsText(head.epochs)}${alarms}}}`
  );
}

export function keyLine(pair: Pair): string {
  return changedKeyLine(pair, 0);
}

/** The line of a current key whose last change is part of the history. `sub`: the sub-revision of that change. */
export function changedKeyLine(pair: Pair, sub: number): string {
  return `{${pairText(pair)}${subText(sub)}}`;
}

/** The line of an old version or of a deletion. */
export function oldLine(version: Pair, sub: number): string {
  if (!isTombstone(version)) return `{"old":{${pairText(version)}${subText(sub)}}}`;
  return `{"old":{${bytesMember('key', version.key)},"mod":${version.modRevision},"deleted":true${subText(sub)}}}`;
}

const subText = (sub: number): string => (sub === 0 ? '' : `,"sub":${sub}`);

function pairText(pair: Pair): string {
  const { createRevision, modRevision, version, lease } = pair;
  const bytes = `${bytesMember('key', pair.key)},${bytesMember('value', pair.value)}`;
  const leaseText = lease === 0 ? '' : `,"lease":${int64Text(lease)}`;
  return `${bytes},"create":${createRevision},"mod":${modRevision},"version":${version}${leaseText}`;
}

/**
 * Answers are ordered by sequence number. The checksum of the request follows it: [12,7,40], [13,7,"duplicate-key"],
 * [14,7,41,[3],[true]].
 */
export function sessionLine(session: Session): string {
  const answers = [...session.answers].sort(([a], [b]) => a - b).map(answerText);
  const opened = session.opened === session.session ? '' : `"opened":${session.opened},`;
  const owner = session.owner === undefined ? '' : `"owner":${JSON.stringify(session.owner)},`;
  return (
    `{"session":${session.session},${opened}${owner}"active":${session.lastActivity},` +
    `"low":${session.lowestAwaited},"answers":[${answers.join(',')}]}`
  );
}

function answerText([sequence, { sum, answer }]: readonly [number, StoredAnswer]): string {
  if (typeof answer === 'number') return `[${sequence},${sum},${answer}]`;
  if (typeof answer === 'string') return `[${sequence},${sum},"${answer}"]`;
  const { revision, value, counts = [], branches = [] } = answer;
  if (value !== undefined) return `[${sequence},${sum},${revision},${int64Text(value)}]`;
  return `[${sequence},${sum},${revision},[${counts.join(',')}],[${branches.join(',')}]]`;
}

export function leaseLine({ lease, ttl, granted }: LeaseState): string {
  return `{"lease":${int64Text(lease)},"ttl":${ttl},"granted":${granted}}`;
}

export function memberLine(node: number, member: Member): string {
  return `{"member":${node},${memberTexts(member)}}`;
}

const OLD = '{"old":';

/** Throws `Malformed`. */
export function parseStateLine(text: string): StateLine {
  const key = fastKeyLine(text);
  if (key !== null) return key;
  const isOld = text.startsWith(OLD) && text.endsWith('}');
  const old = isOld ? fastKeyLine(text.slice(OLD.length, -1)) : null;
  return old === null ? parseAnyLine(text) : { kind: 'old', version: old.pair, sub: old.sub };
}

/** Does the same as `parseStateLine`, without the fast path. */
export function parseAnyLine(text: string): StateLine {
  const members = parseMembers(text);
  const { state, old } = members;
  if (members['key'] !== undefined || members['key64'] !== undefined) {
    return { kind: 'key', pair: pairOf(members), sub: optionalCount(members, 'sub', 0) };
  }
  if (old !== undefined) {
    const version = asMembers(old, '"old"');
    return { kind: 'old', version: oldOf(version), sub: optionalCount(version, 'sub', 0) };
  }
  if (state !== undefined) return { kind: 'head', head: headOf(asMembers(state, '"state"')) };
  if (members['lease'] !== undefined) return { kind: 'lease', lease: leaseOf(members) };
  if (members['session'] !== undefined) return { kind: 'session', session: sessionOf(members) };
  const auth = authLineOf(members);
  if (auth !== null) return auth;
  const member = memberTextsOf(members);
  return { kind: 'member', node: countMember(members, 'member'), member };
}

const parsePair = plainForm(
  '{',
  `,"create":${COUNT},"mod":${COUNT},"version":${POSITIVE}(?:,"lease":${COUNT})?(?:,"sub":${COUNT})?}`,
);

/** A fast path for a pair with an ASCII key, and a lease id from 0 to 2^53 - 1. Returns null for any other line. */
function fastKeyLine(text: string): Extract<StateLine, { kind: 'key' }> | null {
  const found = parsePair(text);
  if (found === null) return null;
  const { key, value, after } = found;
  const createRevision = numberOf(after[1]);
  const modRevision = numberOf(after[2]);
  const version = numberOf(after[3]);
  const lease = numberOf(after[4]);
  const sub = numberOf(after[5]);
  if (createRevision < 0 || modRevision < 0 || version < 0 || lease < 0 || sub < 0) return null;
  const pair = { key, value, createRevision, modRevision, version, lease };
  return { kind: 'key', pair, sub };
}

function headOf(members: JsonMembers): StateHead {
  const head: StateHead = {
    revision: countMember(members, 'revision'),
    compacted: countMember(members, 'compacted'),
    nextCompact:
      members['nextCompact'] === undefined ? undefined : countMember(members, 'nextCompact'),
    keys: members['keys'] === null ? null : countMember(members, 'keys'),
    sessions: countMember(members, 'sessions'),
    members: countMember(members, 'members'),
    leases: optionalCount(members, 'leases', 0),
    auth: optionalCount(members, 'auth', 0),
    formatLevel: optionalCount(members, 'format', 1),
    epochs: epochsOf(members),
    highestMember: optionalCount(members, 'highestMember', 0),
    ...(members['alarms'] !== undefined && { alarms: ALARMS_TEXT.read(members, 0) }),
  };
  if (head.revision < 1) throw new Malformed('has "revision" 0; revisions begin at 1');
  if (head.compacted > head.revision) throw new Malformed('has "compacted" after "revision"');
  return head;
}

function pairOf(members: JsonMembers): Pair {
  const pair = {
    key: bytesOf(members, 'key'),
    value: bytesOf(members, 'value'),
    createRevision: countMember(members, 'create'),
    modRevision: countMember(members, 'mod'),
    version: countMember(members, 'version'),
    lease: members['lease'] === undefined ? 0 : asInt64(members['lease'], 'lease'),
  };
  if (pair.version === 0) throw new Malformed('has "version" 0; versions begin at 1');
  return pair;
}

function oldOf(members: JsonMembers): Pair {
  if (!flagMember(members, 'deleted')) return pairOf(members);
  const key = bytesOf(members, 'key');
  const modRevision = countMember(members, 'mod');
  return { key, value: '', createRevision: 0, modRevision, version: 0, lease: 0 };
}

function sessionOf(members: JsonMembers): SessionState {
  const answers = listMember(members, 'answers').map(storedAnswerOf);
  if (answers.length > OUTSTANDING_MAX) throw new Malformed('has too many answers');
  const session = countMember(members, 'session');
  return {
    session,
    opened: optionalCount(members, 'opened', session),
    lastActivity: countMember(members, 'active'),
    lowestAwaited: countMember(members, 'low'),
    answers,
    owner: optionalText(members, 'owner'),
  };
}

function leaseOf(members: JsonMembers): LeaseState {
  const lease = {
    lease: asInt64(members['lease'], 'lease'),
    ttl: countMember(members, 'ttl'),
    granted: countMember(members, 'granted'),
  };
  if (lease.lease === 0 || lease.ttl === 0) throw new Malformed('has a lease with id or "ttl" 0');
  return lease;
}

function optionalText(members: JsonMembers, name: string): string | undefined {
  return members[name] === undefined ? undefined : textMember(members, name);
}

function storedAnswerOf(value: unknown): readonly [number, StoredAnswer] {
  if (!Array.isArray(value)) throw new Malformed('has an answer that is no list');
  const [sequence, sum, ...answer] = value as readonly unknown[];
  return [asCount(sequence, 'sequence'), { sum: asCount(sum, 'sum'), answer: answerOf(answer) }];
}

function answerOf([first, counts, branches]: readonly unknown[]): Answer {
  if (typeof first === 'string') return refusalCodeOf(first);
  const revision = asCount(first, 'revision');
  if (counts === undefined) return revision;
  if (!Array.isArray(counts) && branches === undefined) {
    return { revision, value: asInt64(counts, 'value') };
  }
  if (!Array.isArray(counts) || !Array.isArray(branches)) {
    throw new Malformed('has an answer without its counts and branches');
  }
  return { revision, counts: counts.map(countOf), branches: branches.map(branchOf) };
}

function countOf(value: unknown): number {
  return asCount(value, 'count');
}

function branchOf(value: unknown): boolean {
  if (typeof value !== 'boolean') throw new Malformed('has a branch that is not true or false');
  return value;
}

function refusalCodeOf(text: string): RefusalCode {
  if (isRefusalCode(text)) return text;
  throw new Malformed('has an answer with an unknown code');
}
