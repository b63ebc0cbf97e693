/**
 * Validates a received message before Raft handles it. The codec checks only its shape. A number out of range, or
 * entries out of order, could break an invariant and stop the node. So `step.ts` drops such a message.
 */
import type {
  Entry,
  HeartbeatTiming,
  LogPosition,
  Membership,
  Message,
  MessageOf,
} from './types.js';

/** No real cluster reaches this term. A node that adopted a term near 2^53 could never increase its term again. */
const TERM_MAX = 2 ** 52;
/** A follower waits for the announced interval before it suspects its leader, so the interval needs a limit. */
const INTERVAL_MS_MAX = 600_000;

const isUint = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;
const isTerm = (value: number): boolean => isUint(value) && value <= TERM_MAX;
const isPosition = ({ index, term }: LogPosition): boolean => isUint(index) && isTerm(term);
const isMembership = ({ voters, learners }: Membership): boolean =>
  voters.every(isUint) && learners.every(isUint);
const isTiming = ({ intervalMs, sentAtUs, roundTripUs }: HeartbeatTiming): boolean =>
  [intervalMs, sentAtUs, roundTripUs].every(isUint) && intervalMs <= INTERVAL_MS_MAX;

/** Returns what is wrong with the message, as text for the log, or null if it is valid. */
export function validateMessage(message: Message): string | null {
  if (!isTerm(message.term)) return `term ${message.term} is out of range`;
  switch (message.type) {
    case 'append-request':
      return validateAppend(message);
    case 'pre-vote-request':
    case 'vote-request':
      return isPosition(message.last) ? null : 'last position out of range';
    case 'append-reply':
      if (message.success) return isUint(message.matchIndex) ? null : 'match index out of range';
      if (!isUint(message.refusedIndex)) return 'refused index out of range';
      return isPosition(message.hint) ? null : 'hint out of range';
    case 'heartbeat-request':
      if (message.timing && !isTiming(message.timing)) return 'timing out of range';
      return isUint(message.commitIndex) && isUint(message.round) ? null : 'number out of range';
    case 'heartbeat-reply':
      if (!isUint(message.sentAtUs ?? 0)) return 'timing out of range';
      return isUint(message.matchIndex) && isUint(message.round) ? null : 'number out of range';
    case 'read-index-request':
      return isUint(message.id) ? null : 'request id out of range';
    case 'read-index-reply':
      if (!isUint(message.id)) return 'request id out of range';
      if (!isUint(message.timeMs ?? 0)) return 'timing out of range';
      return message.index === null || isUint(message.index) ? null : 'index out of range';
    case 'snapshot-chunk':
      return validateChunk(message);
    case 'snapshot-reply':
      return isUint(message.index) && isUint(message.offset) ? null : 'number out of range';
    case 'pre-vote-reply':
      return isTerm(message.proposedTerm) ? null : 'proposed term out of range';
    case 'vote-reply':
    case 'timeout-now':
      return null;
  }
}

function validateAppend({
  term,
  previous,
  entries,
  commitIndex,
}: MessageOf<'append-request'>): string | null {
  if (!isPosition(previous) || !isUint(commitIndex)) return 'number out of range';
  if (previous.term > term) return 'previous entry is of a later term';
  if (!isUint(previous.index + entries.length)) return 'index exceeds 2^53';
  let expectedIndex: number = previous.index;
  let lastTerm: number = previous.term;
  for (const entry of entries) {
    expectedIndex += 1;
    if (entry.index !== expectedIndex) return `entry ${entry.index} out of order`;
    if (entry.term !== lastTerm) {
      if (!isUint(entry.term) || entry.term < lastTerm) return describeWrongTerm(entry);
      lastTerm = entry.term;
    }
    if (entry.body.kind === 'membership' && !isMembership(entry.body.membership)) {
      return `membership in entry ${entry.index} out of range`;
    }
  }
  return lastTerm <= term
    ? null
    : `its last entry has term ${lastTerm}, but the message has term ${term}`;
}

const describeWrongTerm = ({ index, term }: Entry): string =>
  `entry ${index} has term ${term}, out of order`;

function validateChunk({
  term,
  snapshot,
  offset,
  data,
}: MessageOf<'snapshot-chunk'>): string | null {
  if (!isPosition(snapshot) || !isUint(snapshot.size) || !isUint(offset)) {
    return 'number out of range';
  }
  if (snapshot.term > term) return 'snapshot is of a later term';
  if (!isMembership(snapshot.membership)) return 'membership out of range';
  return offset + data.length <= snapshot.size ? null : 'chunk passes the end of its snapshot';
}
