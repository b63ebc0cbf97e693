/** Converts the callers' actions to etcd's requests, and the responses to what the callers saw. */
import type { Pair, Range } from '#core/kv/index.js';
import { decode } from '#core/protobuf/index.js';
import {
  CompareTarget,
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  SortOrder,
  SortTarget,
  TxnResponse,
  type ResponseHeader,
} from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import type { EncodedRequest, Settlement } from '#library/session/session-types.js';
import { PropertyBroken } from '../invariants/broken.js';
import type { Action, Answer, Status } from '../oracle/history.js';

type Done = Pick<
  Extract<Settlement, { outcome: 'ok' }>,
  'payload' | 'messages' | 'servedBy' | 'pairsOmitted'
>;

export const PAIR_KEYS = ['/a', '/b'] as const;
/** More keys than a node deletes in one event if the limit for one event is low (`sliceUnits`). */
const CROWD_KEYS = Array.from({ length: 100 }, (_, at) => `/${String(at).padStart(2, '0')}`);
const CROWD = 'crowd-';
const NEWEST_FIRST = { sortOrder: SortOrder.DESCEND, sortTarget: SortTarget.MOD };

function keysOf(subject: string): readonly string[] {
  return subject.startsWith(CROWD) ? CROWD_KEYS : PAIR_KEYS;
}

/** Half of the pairs and counters get their linearizable reads as read-only transactions. Their values are small. */
function isReadInTxn({ subject, stale }: Extract<Action, { kind: 'get' }>): boolean {
  return !stale && /^(pair|counter)-\d*[13579]$/.test(subject);
}

export function requestOf(action: Action): EncodedRequest {
  const key = action.subject;
  switch (action.kind) {
    case 'put': {
      const { value } = action;
      if (!action.pair) return encodeRequest('Put', { key, value });
      const success = keysOf(key).map((part) => ({ requestPut: { key: key + part, value } }));
      return encodeRequest('Txn', { success });
    }
    case 'delete':
      return encodeRequest('DeleteRange', rangeKeys(key, action.pair === true));
    case 'get': {
      if (isReadInTxn(action)) {
        const parts = action.pair ? PAIR_KEYS : [''];
        const success = parts.map((part) => ({ requestRange: { key: key + part } }));
        return encodeRequest('Txn', { success });
      }
      // The answer is judged without its order. So some reads can be sorted, which takes other paths in a node.
      const order = action.pair && action.stale ? NEWEST_FIRST : {};
      return encodeRequest('Range', { ...rangeKeys(key, action.pair), ...order }, action.stale);
    }
    case 'cas':
      return encodeRequest('Txn', {
        compare: [
          action.expected === null
            ? { key, target: CompareTarget.VERSION, version: 0 }
            : { key, target: CompareTarget.VALUE, value: action.expected },
        ],
        success: [{ requestPut: { key, value: action.value } }],
        failure: [{ requestRange: { key } }],
      });
  }
}

/** The range with which an oracle reads a subject from a store, at a revision (0: the newest). */
export function rangeOf(subject: string, pair: boolean, revision = 0): Range {
  const { key, rangeEnd: end = null } = rangeKeys(subject, pair);
  return { kind: 'range', key, end, limit: 0, revision, keysOnly: false, countOnly: false };
}

/** '0' is the character after '/'. So the range contains all keys of a pair or crowd, and no others. */
function rangeKeys(subject: string, isWhole: boolean): { key: string; rangeEnd?: string } {
  return isWhole ? { key: `${subject}/`, rangeEnd: `${subject}0` } : { key: subject };
}

export function answerOf(action: Action, done: Done): Answer {
  const { payload, servedBy } = done;
  const answerAt = (revision: number): Answer => ({
    revision,
    servedBy,
    status: null,
    succeeded: null,
    deleted: null,
  });
  switch (action.kind) {
    case 'put':
      return answerAt(
        revisionOf(action.pair ? decode(TxnResponse, payload) : decode(PutResponse, payload)),
      );
    case 'delete': {
      const response = decode(DeleteRangeResponse, payload);
      return { ...answerAt(revisionOf(response)), deleted: wholes(action, response.deleted) };
    }
    case 'get': {
      const range = isReadInTxn(action) ? joinedTxn(done) : joinedRange(done);
      return { ...answerAt(range.revision), status: statusOf(range, action.pair) };
    }
    case 'cas': {
      const response = decode(TxnResponse, payload);
      const pairs = response.responses[0]?.responseRange?.kvs;
      const status = pairs === undefined || done.pairsOmitted ? null : statusOf({ pairs }, false);
      return { ...answerAt(revisionOf(response)), succeeded: response.succeeded, status };
    }
  }
}

export function revisionOf({ header }: { readonly header?: ResponseHeader | undefined }): number {
  if (header === undefined) throw new Error('a response has no header');
  return header.revision;
}

/** Joins the responses of a long range. All must have the same revision. */
function joinedRange({ messages, payload }: Done): { revision: number; pairs: readonly Pair[] } {
  const last = decode(RangeResponse, payload);
  const revision = revisionOf(last);
  const parts = [...messages.map((message) => decode(RangeResponse, message)), last];
  if (parts.some((part) => revisionOf(part) !== revision)) {
    throw new PropertyBroken('parts', 'a client got parts of several revisions');
  }
  return { revision, pairs: parts.flatMap(({ kvs }) => kvs) };
}

function joinedTxn({ payload }: Done): { revision: number; pairs: readonly Pair[] } {
  const response = decode(TxnResponse, payload);
  const pairs = response.responses.flatMap(({ responseRange }) => responseRange?.kvs ?? []);
  return { revision: revisionOf(response), pairs };
}

/** Counts keys that are deleted together as one. If only some of them were deleted, the result is a fraction. */
function wholes(action: Action, keys: number): number {
  return action.kind === 'delete' && action.pair === true
    ? keys / keysOf(action.subject).length
    : keys;
}

/** If keys that are written together differ, or some are missing, returns a value that no caller wrote. */
export function statusOf(result: { readonly pairs: readonly Pair[] }, pair: boolean): Status {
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
