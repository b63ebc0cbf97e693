/**
 * Writes and reads the line of a session, with the answers that it stores for retries. These lines are one section of a
 * snapshot (`state-lines.ts`).
 */
import { isRefusalCode } from '../../api/errors.js';
import {
  asCount,
  asInt64,
  encodeInt64,
  Malformed,
  readCount,
  readList,
  readOptionalCount,
  readString,
  type JsonObject,
} from '../text/json-readers.js';
import type { Answer, StoredAnswer } from '../sessions/stored-answer.js';
import { OUTSTANDING_MAX, type Session, type SessionState } from '../sessions/session-table.js';
import type { RefusalCode } from '../types.js';

export function encodeSession(session: Session): string {
  const answers = [...session.answers].sort(([a], [b]) => a - b).map(encodeStoredAnswer);
  const opened = session.opened === session.session ? '' : `"opened":${session.opened},`;
  const owner = session.owner === undefined ? '' : `"owner":${JSON.stringify(session.owner)},`;
  return (
    `{"session":${session.session},${opened}${owner}"active":${session.lastActivity},` +
    `"low":${session.lowestAwaited},"answers":[${answers.join(',')}]}`
  );
}

export function decodeSession(json: JsonObject): SessionState {
  const answers = readList(json, 'answers').map(decodeStoredAnswer);
  if (answers.length > OUTSTANDING_MAX) throw new Malformed('has too many answers');
  if (new Map(answers).size < answers.length) throw new Malformed('has two answers to one write');
  const session = readCount(json, 'session');
  return {
    session,
    opened: readOptionalCount(json, 'opened', session),
    lastActivity: readCount(json, 'active'),
    lowestAwaited: readCount(json, 'low'),
    answers,
    owner: json['owner'] === undefined ? undefined : readString(json, 'owner'),
  };
}

/**
 * A stored answer is a list: the sequence number, the checksum of the request, and then a revision ([12,7,40]),
 * a refusal ([13,7,"duplicate-key"]), or a revision with delete counts and compare results ([14,7,41,[3],[true]]).
 * After the revision, a grant has the id and the time to live of its lease ([15,7,41,99,60]), and an alarm or a
 * `modify` one number.
 */
function encodeStoredAnswer([sequence, { sum, answer }]: readonly [number, StoredAnswer]): string {
  if (typeof answer === 'number') return `[${sequence},${sum},${answer}]`;
  if (typeof answer === 'string') return `[${sequence},${sum},"${answer}"]`;
  const { revision, value, ttl, counts = [], branches = [] } = answer;
  if (value !== undefined)
    return `[${sequence},${sum},${revision},${encodeInt64(value)}${ttl === undefined ? '' : `,${ttl}`}]`;
  return `[${sequence},${sum},${revision},[${counts.join(',')}],[${branches.join(',')}]]`;
}

function decodeStoredAnswer(value: unknown): readonly [number, StoredAnswer] {
  if (!Array.isArray(value)) throw new Malformed('has an answer that is not a list');
  const [sequence, sum, ...answer] = value as readonly unknown[];
  return [
    asCount(sequence, 'sequence'),
    { sum: asCount(sum, 'sum'), answer: decodeAnswer(answer) },
  ];
}

function decodeAnswer([revisionOrCode, ...rest]: readonly unknown[]): Answer {
  if (typeof revisionOrCode === 'string') return decodeRefusalCode(revisionOrCode);
  const revision = asCount(revisionOrCode, 'revision');
  if (rest.length === 0) return revision;
  if (!rest.some(Array.isArray)) {
    const [value, ttl] = rest;
    const summary = { revision, value: asInt64(value, 'value') };
    return ttl === undefined ? summary : { ...summary, ttl: asCount(ttl, 'ttl') };
  }
  const [counts, branches] = rest;
  if (!Array.isArray(counts) || !Array.isArray(branches)) {
    throw new Malformed('has an answer without its counts and branches');
  }
  return {
    revision,
    counts: counts.map((count) => asCount(count, 'count')),
    branches: branches.map(decodeBranch),
  };
}

function decodeBranch(value: unknown): boolean {
  if (typeof value !== 'boolean') throw new Malformed('has a branch that is not true or false');
  return value;
}

function decodeRefusalCode(text: string): RefusalCode {
  if (isRefusalCode(text)) return text;
  throw new Malformed('has an answer with an unknown code');
}
