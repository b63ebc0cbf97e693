/** Converts the messages between nodes to lists of fields, and back. Each list of fields has the order of peer.proto. */
import {
  logIndex,
  nodeId,
  term as termOf,
  type Message,
  type MessageOf,
  type Term,
} from '../../../../core/raft/index.js';
import {
  decodeReply,
  decodeRequest,
  encodeReply,
  encodeRequest,
} from '../../../../runtime/rpc/session/codec.js';
import { byteStringOf, MalformedMessage } from '../../../../runtime/rpc/transport/wire.js';
import { decodeLines, type SnapshotHash, type Storage } from '../../../../core/storage/index.js';
import type { PeerMessage } from '../../core/ports.js';
import {
  bytesOf,
  flagOf,
  numberOf,
  numbersOf,
  packed,
  type Envelope,
  type Fields,
} from '../../../../runtime/rpc/peer/envelope.js';

/** The part of the storage that the codec needs: log lines, which are sent as they are on disk. */
export type LineSource = Pick<Storage, 'linesBetween' | 'chainAt'>;

/** The fields of PeerMessage. */
const KINDS = {
  'pre-vote-request': 2,
  'pre-vote-reply': 3,
  'vote-request': 4,
  'vote-reply': 5,
  'append-request': 6,
  'append-reply': 7,
  'heartbeat-request': 8,
  'heartbeat-reply': 9,
  'read-index-request': 10,
  'read-index-reply': 11,
  'snapshot-chunk': 12,
  'snapshot-reply': 13,
  'timeout-now': 14,
  'forward-request': 15,
  'forward-reply': 16,
  'leadership-request': 17,
  'state-hashes': 18,
} as const;

/** By the number of the field. */
const TYPES = new Map(
  Object.entries(KINDS).map(([type, kind]) => [kind as number, type as keyof typeof KINDS]),
);

export function toWire(message: PeerMessage, lines: LineSource): Envelope {
  switch (message.type) {
    case 'raft': {
      const { term, type } = message.message;
      return { term, kind: KINDS[type], fields: fieldsOf(message.message, lines) };
    }
    case 'forward-request':
      return {
        term: 0,
        kind: KINDS[message.type],
        fields: [message.id, encodeRequest(message.request)],
      };
    case 'forward-reply':
      return {
        term: 0,
        kind: KINDS[message.type],
        fields: [message.id, encodeReply(message.reply)],
      };
    case 'leadership-request':
      return { term: 0, kind: KINDS[message.type], fields: [] };
    case 'state-hashes': {
      const indexes = packed(message.hashes.map(({ index }) => index));
      const hashes = packed(message.hashes.map(({ hash }) => hash));
      return { term: 0, kind: KINDS[message.type], fields: [indexes, hashes] };
    }
  }
}

function fieldsOf(message: Message, lines: LineSource): Fields {
  switch (message.type) {
    case 'pre-vote-request':
      return [message.last.index, message.last.term, message.hinted];
    case 'pre-vote-reply':
      return [message.granted, message.proposedTerm];
    case 'vote-request':
      return [message.last.index, message.last.term, message.transfer];
    case 'vote-reply':
      return [message.granted];
    case 'append-request':
      return fieldsOfAppend(message, lines);
    case 'append-reply':
      if (message.success) return [true, message.matchIndex, 0, 0, 0, false, message.awaitsCommit];
      return [false, 0, message.refusedIndex, message.hint.index, message.hint.term, message.lost];
    case 'heartbeat-request': {
      const { commitIndex, round, timing } = message;
      return [commitIndex, round, timing?.intervalMs, timing?.sentAtUs, timing?.roundTripUs];
    }
    case 'heartbeat-reply':
      return [message.round, message.matchIndex, message.sentAtUs];
    case 'read-index-request':
      return [message.id];
    case 'read-index-reply':
      return [message.id, message.index !== null, message.index ?? 0];
    case 'snapshot-chunk': {
      const { index, term, size, membership } = message.snapshot;
      const { voters, learners } = membership;
      return [index, term, size, message.offset, message.data, packed(voters), packed(learners)];
    }
    case 'snapshot-reply':
      return [message.index, message.offset, message.installed];
    case 'timeout-now':
      return [];
  }
}

function fieldsOfAppend(message: MessageOf<'append-request'>, lines: LineSource): Fields {
  const { previous, entries, commitIndex, confirmed } = message;
  const first = entries[0];
  const last = entries.at(-1);
  const chain = Buffer.from(lines.chainAt(previous.index), 'latin1');
  const data = first && last && lines.linesBetween(first.index, last.index);
  return [previous.index, previous.term, chain, commitIndex, data, confirmed];
}

/** Throws `MalformedMessage`, or `LinesMalformed` of the storage. */
export function fromWire({ term, kind, fields }: Envelope): PeerMessage {
  const type = TYPES.get(kind);
  switch (type) {
    case undefined:
      throw new MalformedMessage('a message of no known kind; is the other node newer than this?');
    case 'forward-request':
      return { type, id: numberOf(fields[0]), request: decodeRequest(bytesOf(fields[1])) };
    case 'forward-reply':
      return { type, id: numberOf(fields[0]), reply: decodeReply(bytesOf(fields[1])) };
    case 'leadership-request':
      return { type };
    case 'state-hashes':
      return { type, hashes: hashesOf(fields) };
    default:
      return { type: 'raft', message: messageOf(type, termOf(term), fields) };
  }
}

function hashesOf(fields: Fields): SnapshotHash[] {
  const indexes = numbersOf(fields[0], Number.MAX_SAFE_INTEGER);
  const hashes = numbersOf(fields[1]);
  if (indexes.length !== hashes.length)
    throw new MalformedMessage('it has not one hash for each index');
  return indexes.map((index, at) => ({ index, hash: hashes[at] as number }));
}

const indexOf = (field: Fields[number]) => logIndex(numberOf(field));

/** An index, and the term in the next field. */
const positionAt = (fields: Fields, at: number) => ({
  index: indexOf(fields[at]),
  term: termOf(numberOf(fields[at + 1])),
});

function messageOf(type: Message['type'], term: Term, fields: Fields): Message {
  const { 0: first, 1: second, 2: third } = fields;
  switch (type) {
    case 'pre-vote-request':
      return { type, term, last: positionAt(fields, 0), hinted: flagOf(third) };
    case 'pre-vote-reply':
      return { type, term, granted: flagOf(first), proposedTerm: termOf(numberOf(second)) };
    case 'vote-request':
      return { type, term, last: positionAt(fields, 0), transfer: flagOf(third) };
    case 'vote-reply':
      return { type, term, granted: flagOf(first) };
    case 'append-request':
      return appendOf(term, fields);
    case 'append-reply': {
      if (flagOf(first)) {
        const reply = { type, term, success: true, matchIndex: indexOf(second) } as const;
        return flagOf(fields[6]) ? { ...reply, awaitsCommit: true } : reply;
      }
      const refused = { refusedIndex: indexOf(third), hint: positionAt(fields, 3) };
      return { type, term, success: false, ...refused, ...(flagOf(fields[5]) && { lost: true }) };
    }
    case 'heartbeat-request':
      return heartbeatOf(term, fields);
    case 'heartbeat-reply': {
      const reply = { type, term, round: numberOf(first), matchIndex: indexOf(second) };
      return numberOf(third) === 0 ? reply : { ...reply, sentAtUs: numberOf(third) };
    }
    case 'read-index-request':
      return { type, term, id: numberOf(first) };
    case 'read-index-reply':
      return { type, term, id: numberOf(first), index: flagOf(second) ? indexOf(third) : null };
    case 'snapshot-chunk':
      return chunkOf(term, fields);
    case 'snapshot-reply':
      return {
        type,
        term,
        index: indexOf(first),
        offset: numberOf(second),
        installed: flagOf(third),
      };
    case 'timeout-now':
      return { type, term };
  }
}

function heartbeatOf(term: Term, fields: Fields): Message {
  const [commitIndex, round] = [indexOf(fields[0]), numberOf(fields[1])];
  const heartbeat = { type: 'heartbeat-request', term, commitIndex, round } as const;
  const intervalMs = numberOf(fields[2]);
  if (intervalMs === 0) return heartbeat;
  const timing = { intervalMs, sentAtUs: numberOf(fields[3]), roundTripUs: numberOf(fields[4]) };
  return { ...heartbeat, timing };
}

function appendOf(term: Term, fields: Fields): Message {
  const { 2: chain, 3: commitIndex, 4: lines, 5: confirmed } = fields;
  return {
    type: 'append-request',
    term,
    previous: positionAt(fields, 0),
    entries: decodeLines(byteStringOf(bytesOf(chain)), bytesOf(lines)),
    commitIndex: indexOf(commitIndex),
    ...(flagOf(confirmed) && { confirmed: true }),
  };
}

function chunkOf(term: Term, fields: Fields): Message {
  const { 2: size, 3: offset, 4: data, 5: voters, 6: learners } = fields;
  const membership = {
    voters: numbersOf(voters).map(nodeId),
    learners: numbersOf(learners).map(nodeId),
  };
  const snapshot = { ...positionAt(fields, 0), size: numberOf(size), membership };
  return { type: 'snapshot-chunk', term, snapshot, offset: numberOf(offset), data: bytesOf(data) };
}
