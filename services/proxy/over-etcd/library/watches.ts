/** Translates the beginning and the end of a library's watch. Its messages already have the form of envelope.proto. */
import { decode, encode } from '#core/protobuf/index.js';
import { Outcome, type Reply } from '#core/envelope/frames.js';
import { Position, WatchResponse } from '#proto/generated/messages.js';
import { toFailureReply } from './error-codes.js';

/**
 * A position may come from another proxy, whose epochs mean nothing here (../history.ts). Throws a `MalformedMessage`.
 */
export function withoutEpoch(position: Uint8Array): Uint8Array {
  const { revision, seenRevision } = decode(Position, position);
  return encode(Position, { revision, seenRevision });
}

/**
 * The library takes a successful result as a compaction. etcd's refusals look successful too, so the refusals become
 * errors here.
 */
export function toWatchResult(reply: Reply): Reply {
  const { outcome, message, payload } = reply;
  // The library can log in again without a new stream (../watches/refusals.ts).
  const code = reply.code === 'watch-interrupted' ? 'login-expired' : reply.code;
  if (outcome !== Outcome.ok) {
    const apiOutcome = outcome === Outcome.refused ? 'refused' : 'not-done';
    return toFailureReply({ outcome: apiOutcome, code, message }, /* isWrite */ false);
  }
  const { compactRevision, cancelReason } = decode(WatchResponse, payload);
  if (compactRevision > 0) return reply;
  return toFailureReply({ outcome: 'refused', code: '', message: cancelReason }, false);
}
