/** Converts the callers' actions to store operations, and the results to what the callers saw. */
import type { Operation, OperationResult, Pair, RangeResult } from '../../core/kv/index.js';
import { RequestKind } from '../../core/call/frames.js';
import type { Action, Answer, Status } from './oracle/history.js';

export const PAIR_KEYS = ['/a', '/b'] as const;
/** More keys than a node deletes in one event if the limit for one event is low (`sliceUnits`). */
const CROWD_KEYS = Array.from({ length: 100 }, (_, at) => `/${String(at).padStart(2, '0')}`);
const CROWD = 'crowd-';

function keysOf(subject: string): readonly string[] {
  return subject.startsWith(CROWD) ? CROWD_KEYS : PAIR_KEYS;
}

export function operationOf(action: Action): Operation {
  switch (action.kind) {
    case 'put':
      if (!action.pair) return put(action.subject, action.value);
      return {
        kind: 'txn',
        compares: [],
        success: keysOf(action.subject).map((part) => put(action.subject + part, action.value)),
        failure: [],
      };
    case 'delete':
      return {
        kind: 'delete',
        ...rangeKeys(action.subject, action.pair === true),
        prevKv: false,
      };
    case 'get':
      return rangeOf(action.subject, action.pair);
    case 'cas': {
      const range = { key: action.subject, end: null, result: 'equal' } as const;
      return {
        kind: 'txn',
        compares: [
          action.expected === null
            ? { ...range, target: 'version', number: 0 }
            : { ...range, target: 'value', value: action.expected },
        ],
        success: [put(action.subject, action.value)],
        failure: [rangeOf(action.subject, false)],
      };
    }
  }
}

/** The range that reads a subject at a revision (0: the newest). */
export function rangeOf(
  subject: string,
  pair: boolean,
  revision = 0,
): Operation & { kind: 'range' } {
  return {
    kind: 'range',
    ...rangeKeys(subject, pair),
    limit: 0,
    revision,
    keysOnly: false,
    countOnly: false,
  };
}

/** '0' is the character after '/'. So the range contains all keys of a pair or crowd, and no others. */
function rangeKeys(subject: string, isWhole: boolean): { key: string; end: string | null } {
  return isWhole ? { key: `${subject}/`, end: `${subject}0` } : { key: subject, end: null };
}

export function requestKindOf(action: Action): number {
  if (action.kind !== 'get') return RequestKind.write;
  return action.stale ? RequestKind.staleRead : RequestKind.read;
}

export function answerOf(action: Action, result: OperationResult, servedBy: number): Answer {
  const answer: Answer = {
    revision: result.revision,
    servedBy,
    status: null,
    succeeded: null,
    deleted: null,
  };
  switch (result.kind) {
    case 'put':
      return answer;
    case 'delete':
      return { ...answer, deleted: wholes(action, result.deleted) };
    case 'range':
      return { ...answer, status: statusOf(result, action.kind === 'get' && action.pair) };
    case 'txn': {
      if (action.kind !== 'cas') return answer;
      const [first] = result.results;
      const told = !result.succeeded && result.readGone !== true;
      const status = told && first?.kind === 'range' ? statusOf(first, false) : null;
      return { ...answer, succeeded: result.succeeded, status };
    }
  }
}

/** Counts keys that are deleted together as one. If only some of them were deleted, the result is a fraction. */
function wholes(action: Action, keys: number): number {
  return action.kind === 'delete' && action.pair === true
    ? keys / keysOf(action.subject).length
    : keys;
}

/** If keys that are written together differ, or some are missing, returns a value that no caller wrote. */
export function statusOf(result: RangeResult, pair: boolean): Status {
  const [first] = result.pairs;
  if (first === undefined) return { value: null, version: 0, modRevision: 0 };
  const { key, value, version, modRevision } = first;
  const whole = pair ? keysOf(key).length : 1;
  const others = result.pairs.filter((other) => !isAlike(first, other));
  if (!pair || (others.length === 0 && result.pairs.length === whole)) {
    return { value, version, modRevision };
  }
  const seen = `${value} in ${String(result.pairs.length)} keys, and ${others[0]?.value ?? 'nothing'}`;
  return { value: `torn: ${seen}`, version, modRevision };
}

function isAlike(first: Pair, second: Pair): boolean {
  return (
    first.value === second.value &&
    first.version === second.version &&
    first.modRevision === second.modRevision
  );
}

function put(key: string, value: string): Operation {
  return { kind: 'put', key, value, lease: 0, prevKv: false };
}
