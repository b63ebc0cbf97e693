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

/**
 * No cluster reaches this term, not even with an election every millisecond. A node that accepted a message with a much
 * higher term could not enter another one.
 */
const TERM_MAX = 2 ** 52;
/** A follower waits for the announced interval before it suspects its leader, so the interval needs a limit. */
const INTERVAL_MS_MAX = 600_000;

const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;
const isTerm = (value: number): boolean => isCount(value) && value <= TERM_MAX;
const isPosition = ({ index, term }: LogPosition): boolean => isCount(index) && isTerm(term);
const isMembership = ({ voters, learners }: Membership): boolean =>
  voters.every(isCount) && learners.every(isCount);
const isTiming = ({ intervalMs, sentAtUs, roundTripUs }: HeartbeatTiming): boolean =>
  [intervalMs, sentAtUs, roundTripUs].every(isCount) && intervalMs <= INTERVAL_MS_MAX;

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
      if (message.success) return isCount(message.matchIndex) ? null : 'match index out of range';
      if (!isCount(message.refusedIndex)) return 'refused index out of range';
      return isPosition(message.hint) ? null : 'hint out of range';
    case 'heartbeat-request':
      if (message.timing && !isTiming(message.timing)) return 'timing out of range';
      return isCount(message.commitIndex) && isCount(message.round) ? null : 'number out of range';
    case 'heartbeat-reply':
      if (!isCount(message.sentAtUs ?? 0)) return 'timing out of range';
      return isCount(message.matchIndex) && isCount(message.round) ? null : 'number out of range';
    case 'read-index-request':
      return isCount(message.id) ? null : 'request id out of range';
    case 'read-index-reply':
      if (!isCount(message.id)) return 'request id out of range';
      return message.index === null || isCount(message.index) ? null : 'index out of range';
    case 'snapshot-chunk':
      return validateChunk(message);
    case 'snapshot-reply':
      return isCount(message.index) && isCount(message.offset) ? null : 'number out of range';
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
  if (!isPosition(previous) || !isCount(commitIndex)) return 'number out of range';
  if (previous.term > term) return 'previous entry is of a later term';
  if (!isCount(previous.index + entries.length)) return 'index exceeds 2^53';
  let expected: number = previous.index;
  let newest: number = previous.term;
  for (const entry of entries) {
    expected += 1;
    if (entry.index !== expected) return `entry ${entry.index} out of order`;
    if (entry.term !== newest) {
      if (!isCount(entry.term) || entry.term < newest) return describeWrongTerm(entry);
      newest = entry.term;
    }
    if (entry.body.kind === 'membership' && !isMembership(entry.body.membership)) {
      return `membership in entry ${entry.index} out of range`;
    }
  }
  return newest <= term ? null : `its last entry is of term ${newest}, later than its own`;
}

const describeWrongTerm = ({ index, term }: Entry): string =>
  `entry ${index} has term ${term}, out of order`;

function validateChunk({
  term,
  snapshot,
  offset,
  data,
}: MessageOf<'snapshot-chunk'>): string | null {
  if (!isPosition(snapshot) || !isCount(snapshot.size) || !isCount(offset)) {
    return 'number out of range';
  }
  if (snapshot.term > term) return 'snapshot is of a later term';
  if (!isMembership(snapshot.membership)) return 'membership out of range';
  return offset + data.length <= snapshot.size ? null : 'chunk passes the end of its snapshot';
}
