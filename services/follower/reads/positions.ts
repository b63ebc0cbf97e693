/**
 * Encodes and validates positions, for `ReadHandler`. A position says how far a long range or a watch was sent, so that
 * another node can resume it after a failover. A position also has the newest revision that the client has seen, and
 * that revision's epoch: a random id of the leadership that wrote the revision, or 0 if unknown. If a node has another
 * epoch for that revision, the cluster was restored or replaced.
 *
 * Positions come back from the client, which may have changed them. So positions are validated like any other input,
 * and can only move a request within the keys that the request asks for.
 */
import {
  epochOf,
  inRange,
  refused,
  type AnyOperation,
  type HistoryPosition,
  type Range,
  type RangeProgress,
  type Refused,
  type SeenRevision,
  type Store,
  type Watch,
} from '#core/kv/index.js';
import { decode, encode, MalformedMessage } from '#core/protobuf/index.js';
import { Position as PositionMessage } from '#proto/generated/messages.js';

/** A watch uses only `revision`, `nextKey` and `counted`, where it stores its index within the revision. */
export type Position = RangeProgress;

/** The limit for the counts in a position. The node keeps incrementing them, and `Reply.number` has only 32 bits. */
const COUNT_MAX = 2 ** 31;

export function positionOfWatch({ revision, sub, key }: HistoryPosition): Position {
  return { revision, nextKey: key, messages: 0, sent: 0, counted: sub, count: null };
}

type History = Pick<Store, 'revision' | 'epochs'>;

/** Pairs a revision that the store has reached with its epoch. */
export function seenAt({ epochs }: History, seenRevision: number): SeenRevision {
  return { seenRevision, seenEpoch: epochOf(epochs, seenRevision) };
}

/**
 * Whether the request began in a history that this store does not have. Call it only when the store has reached
 * the seen revision, or has applied all that was committed when the request arrived. Otherwise this function would
 * mistake lag for another history.
 */
export function isFromOtherHistory(store: History, operation: AnyOperation): boolean {
  const seen = 'seen' in operation ? operation.seen : undefined;
  if (seen === undefined) return false;
  if (seen.seenRevision > store.revision) return true;
  const epoch = epochOf(store.epochs, seen.seenRevision);
  return epoch !== 0 && seen.seenEpoch !== 0 && epoch !== seen.seenEpoch;
}

export function encodePosition(position: Position, seen: SeenRevision): Uint8Array {
  const { revision, nextKey, messages, sent, counted, count } = position;
  const { seenRevision, seenEpoch } = seen;
  return encode(PositionMessage, {
    revision,
    nextKey,
    messages,
    sent,
    counted,
    count: count ?? undefined,
    seenRevision,
    seenEpoch,
  });
}

/**
 * Returns the operation that continues after `encoded`, which is a `Request.position`.
 * Never throws, whatever its bytes.
 */
export function resume(
  operation: AnyOperation | Refused,
  encoded: Uint8Array | undefined,
): AnyOperation | Refused {
  if (encoded === undefined || operation.kind === 'refused') return operation;
  if (operation.kind !== 'range' && operation.kind !== 'watch') {
    return refused('invalid', 'only a range or a watch can have a position (envelope.proto).');
  }
  let position: Position;
  let seen: SeenRevision;
  try {
    const { seenRevision, seenEpoch, count = null, ...rest } = decode(PositionMessage, encoded);
    position = { ...rest, count };
    seen = { seenRevision, seenEpoch };
  } catch (error) {
    if (!(error instanceof MalformedMessage)) throw error;
    return refused('malformed', `the position can't be read: ${error.message}.`);
  }
  // A new watch has no place in the history yet, but its client may have seen a revision.
  const isNewWatch = operation.kind === 'watch' && position.revision === 0 && seen.seenRevision > 0;
  if (isNewWatch) return { ...operation, seen };
  if (!fitsOperation(operation, position)) {
    const message = 'the position does not fit the request; send a position as you got it.';
    return refused('invalid', message);
  }
  if (operation.kind === 'range') return { ...operation, progress: position, seen };
  const from = { revision: position.revision, sub: position.counted, key: position.nextKey };
  return { ...operation, from, isResumed: true, seen };
}

function fitsOperation(operation: Range | Watch, position: Position): boolean {
  const { revision, nextKey, messages, sent, counted, count } = position;
  if (revision < 1) return false;
  if (operation.kind === 'watch')
    return counted <= COUNT_MAX && (nextKey === '' || inRange(nextKey, operation));
  // A range has a position only after its first message, and cannot have sent more keys than it has counted.
  const largest = Math.max(messages, counted, count ?? 0);
  return inRange(nextKey, operation) && messages >= 1 && sent <= counted && largest <= COUNT_MAX;
}
