/**
 * Maps the messages of a replica to the types that ts-proto generates from peer.proto, and back. Most fields have the
 * same names on both sides. Log entries travel as the lines of the log file, with their checksums.
 */
import { fromBytes, toBytes } from '#core/kv/index.js';
import { MalformedMessage } from '#core/protobuf/index.js';
import {
  logIndex,
  nodeId,
  term as toTerm,
  type LogPosition,
  type Message,
  type Term,
} from '#core/raft/index.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { decodeLines, type Storage } from '#core/storage/index.js';
import type { PeerFrame } from '#runtime/rpc/peer/codec.js';
import { restoreReply, restoreRequest } from '#runtime/rpc/envelope/codec.js';
import { sendable } from '#runtime/rpc/envelope/sendable.js';
import type { ClockNote } from '#services/replica/clock.js';
import type { PeerMessage } from '#services/replica/ports.js';

type LineSource = Pick<Storage, 'linesBetween' | 'chainAt'>;
type Body = NonNullable<PeerFrame['kind']>;
type ClockFields = Pick<PeerFrame, 'clockQuestion' | 'clockReport'>;
type RaftBody = Exclude<
  Body,
  { $case: 'forwardRequest' | 'forwardReply' | 'leadershipRequest' | 'stateHashes' }
>;

/**
 * Only Raft messages have a term; the other messages get 0. `log` must still contain the entries of an append request.
 */
export function toWire(message: PeerMessage, log: LineSource): PeerFrame {
  return message.type === 'raft'
    ? {
        term: message.message.term,
        kind: toBody(message.message, log),
        ...clockToWire(message.clock),
      }
    : { term: 0, kind: toBody(message, log) };
}

function toBody(value: Message | Exclude<PeerMessage, { type: 'raft' }>, log: LineSource): Body {
  switch (value.type) {
    case 'pre-vote-request':
      return { $case: 'preVoteRequest', value };
    case 'pre-vote-reply':
      return { $case: 'preVoteReply', value };
    case 'vote-request':
      return { $case: 'voteRequest', value };
    case 'vote-reply':
      return { $case: 'voteReply', value };
    case 'heartbeat-request':
      return { $case: 'heartbeatRequest', value };
    case 'heartbeat-reply':
      return { $case: 'heartbeatReply', value };
    case 'read-index-request':
      return {
        $case: 'readIndexRequest',
        value: { id: value.id, dueKeys: (value.dueKeys ?? []).map((key) => toBytes(key)) },
      };
    case 'snapshot-reply':
      return { $case: 'snapshotReply', value };
    case 'timeout-now':
      return { $case: 'timeoutNow', value };
    case 'forward-request':
      return { $case: 'forwardRequest', value };
    case 'leadership-request':
      return { $case: 'leadershipRequest', value };
    case 'append-request': {
      const { previous, entries, commitIndex, confirmed } = value;
      const first = entries[0];
      const last = entries.at(-1);
      // Checksums are chained: each checksum depends on the previous checksum. So the receiver needs the checksum of
      // the previous entry.
      const previousChain = log.chainAt(previous.index);
      const lines = first && last ? log.linesBetween(first.index, last.index) : NO_BYTES;
      return {
        $case: 'appendRequest',
        value: { previous, commitIndex, previousChain, confirmed, lines },
      };
    }
    case 'append-reply':
      return value.success ? { $case: 'appendSuccess', value } : { $case: 'appendRefusal', value };
    case 'read-index-reply': {
      const { id, index, timeMs = 0 } = value;
      return { $case: 'readIndexReply', value: { id, index: index ?? undefined, timeMs } };
    }
    case 'snapshot-chunk': {
      // On the wire, `last` has only the index and the term of the snapshot's last entry.
      const { snapshot: last, offset, data } = value;
      const voters = [...last.membership.voters];
      const learners = [...last.membership.learners];
      return {
        $case: 'snapshotChunk',
        value: { last, size: last.size, voters, learners, offset, data },
      };
    }
    case 'forward-reply':
      return { $case: 'forwardReply', value: { id: value.id, reply: sendable(value.reply) } };
    case 'state-hashes':
      return { $case: 'stateHashes', value: { hashes: [...value.hashes] } };
  }
}

/** Maps a received message. Throws `MalformedMessage`, or `LinesMalformed` of the storage. */
export function fromWire(frame: PeerFrame): PeerMessage {
  const { term, kind } = frame;
  if (kind === undefined)
    throw new MalformedMessage('a message of no known kind; is the other node newer than this?');
  const { $case, value } = kind;
  switch ($case) {
    case 'forwardRequest':
      if (value.request === undefined) throw new MalformedMessage('it forwards no request');
      return { type: 'forward-request', id: value.id, request: restoreRequest(value.request) };
    case 'forwardReply':
      if (value.reply === undefined) throw new MalformedMessage('it forwards no reply');
      return { type: 'forward-reply', id: value.id, reply: restoreReply(value.reply) };
    case 'leadershipRequest':
      return { type: 'leadership-request' };
    case 'stateHashes':
      return { type: 'state-hashes', hashes: value.hashes };
    default:
      return { type: 'raft', message: toRaftMessage(toTerm(term), kind), ...clockFromWire(frame) };
  }
}

function toRaftMessage(term: Term, { $case, value }: RaftBody): Message {
  switch ($case) {
    case 'preVoteRequest':
      return { type: 'pre-vote-request', term, last: toPosition(value.last), hinted: value.hinted };
    case 'preVoteReply':
      return { type: 'pre-vote-reply', term, ...value, proposedTerm: toTerm(value.proposedTerm) };
    case 'voteRequest':
      return { type: 'vote-request', term, last: toPosition(value.last), transfer: value.transfer };
    case 'voteReply':
      return { type: 'vote-reply', term, granted: value.granted };
    case 'appendRequest':
      return {
        type: 'append-request',
        term,
        previous: toPosition(value.previous),
        entries: decodeLines(value.previousChain, value.lines),
        commitIndex: logIndex(value.commitIndex),
        ...(value.confirmed && { confirmed: true }),
      };
    case 'appendSuccess': {
      const matchIndex = logIndex(value.matchIndex);
      const reply = { type: 'append-reply', term, success: true, matchIndex } as const;
      return value.awaitsCommit ? { ...reply, awaitsCommit: true } : reply;
    }
    case 'appendRefusal': {
      const refusedIndex = logIndex(value.refusedIndex);
      const hint = toPosition(value.hint);
      const reply = { type: 'append-reply', term, success: false, refusedIndex, hint } as const;
      return value.lost ? { ...reply, lost: true } : reply;
    }
    case 'heartbeatRequest': {
      const commitIndex = logIndex(value.commitIndex);
      const request = { type: 'heartbeat-request', term, commitIndex, round: value.round } as const;
      return value.timing?.intervalMs ? { ...request, timing: value.timing } : request;
    }
    case 'heartbeatReply':
      return {
        type: 'heartbeat-reply',
        term,
        round: value.round,
        matchIndex: logIndex(value.matchIndex),
        ...(value.sentAtUs ? { sentAtUs: value.sentAtUs } : {}),
        ...(value.unready && { unready: true }),
      };
    case 'readIndexRequest': {
      const dueKeys = value.dueKeys.map((key) => fromBytes(key));
      return {
        type: 'read-index-request',
        term,
        id: value.id,
        ...(dueKeys.length > 0 && { dueKeys }),
      };
    }
    case 'readIndexReply': {
      const index = value.index === undefined ? null : logIndex(value.index);
      const { id, timeMs } = value;
      return { type: 'read-index-reply', term, id, index, timeMs };
    }
    case 'snapshotChunk': {
      const membership = { voters: value.voters.map(nodeId), learners: value.learners.map(nodeId) };
      const snapshot = { ...toPosition(value.last), size: value.size, membership };
      return { type: 'snapshot-chunk', term, snapshot, offset: value.offset, data: value.data };
    }
    case 'snapshotReply':
      return { type: 'snapshot-reply', term, ...value, index: logIndex(value.index) };
    case 'timeoutNow':
      return { type: 'timeout-now', term };
  }
}

function clockToWire(note: ClockNote | undefined): ClockFields {
  if (note === undefined) return {};
  if (note.type === 'question') return { clockQuestion: note };
  const isRight = note.standing === 'unknown' ? undefined : note.standing === 'right';
  return { clockReport: { ...note, isRight } };
}

function clockFromWire({ clockQuestion, clockReport }: ClockFields): { clock?: ClockNote } {
  if (clockQuestion !== undefined) return { clock: { type: 'question', ...clockQuestion } };
  if (clockReport === undefined) return {};
  const { isRight, ...report } = clockReport;
  if (isRight === undefined) return { clock: { type: 'report', ...report, standing: 'unknown' } };
  return { clock: { type: 'report', ...report, standing: isRight ? 'right' : 'wrong' } };
}

/** As usual in Protocol Buffers, an absent message stands for its default values. */
function toPosition({ index, term } = { index: 0, term: 0 }): LogPosition {
  return { index: logIndex(index), term: toTerm(term) };
}
