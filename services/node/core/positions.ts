/**
 * Positions: how far a long range or a watch was sent. They come back from the client, which may have changed them. So they
 * are validated like any other input, and can only move a request within what its payload asks for.
 */
import { inRange, type HistoryPosition, type Range, type Watch } from '../../../core/kv/index.js';
import { inadmissible, type Inadmissible } from './admission.js';
import { MalformedPayload, type Payload, type PayloadCodec, type Position } from './ports.js';

/** More than any answer has of messages or keys. The node counts on from them, and `Reply.number` has 32 bits. */
const COUNT_MAX = 2 ** 31;

export function positionOfWatch({ revision, key }: HistoryPosition): Position {
  return { revision, nextKey: key, messages: 0, sent: 0, counted: 0, count: null };
}

/** Returns the operation that continues after `encoded`, which is a `Request.position`. Never throws, whatever its bytes. */
export function resume<Kind extends Payload | Inadmissible>(
  operation: Kind,
  encoded: Uint8Array | undefined,
  codec: Pick<PayloadCodec, 'decodePosition'>,
): Kind | Inadmissible {
  if (encoded === undefined || operation.kind === 'inadmissible') return operation;
  if (operation.kind !== 'range' && operation.kind !== 'watch') {
    return inadmissible('invalid', 'only a range or a watch can have a position (session.proto).');
  }
  let position: Position;
  try {
    position = codec.decodePosition(encoded);
  } catch (error) {
    if (error instanceof MalformedPayload) return inadmissible('malformed', error.message);
    throw error;
  }
  if (!isPositionOf(operation, position)) {
    const message = 'the position does not fit the request; send a position as you got it.';
    return inadmissible('invalid', message);
  }
  if (operation.kind === 'range') return { ...operation, progress: position };
  const from = { revision: position.revision, key: position.nextKey };
  return { ...operation, from, isResumed: true };
}

function isPositionOf(operation: Range | Watch, position: Position): boolean {
  const { revision, nextKey, messages, sent, counted, count } = position;
  if (revision < 1) return false;
  if (operation.kind === 'watch') return nextKey === '' || inRange(nextKey, operation);
  const largest = Math.max(messages, counted, count ?? 0);
  return inRange(nextKey, operation) && messages >= 1 && sent <= counted && largest <= COUNT_MAX;
}
