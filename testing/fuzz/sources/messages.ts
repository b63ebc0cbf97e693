/** Valid messages between nodes, with values that are typical for a small cluster of three. */
import { logIndex, nodeId, term, type Message } from '../../../core/raft/index.js';
import { encodeEnvelope, toWire } from '../../../services/node/index.js';
import type { PeerMessage } from '../../../services/node/core/ports.js';
import type { Random } from '../../../simulator/cluster/random.js';
import { noise } from '../mutations/bytes.js';
import { someReply, someRequest } from './frames.js';
import { linesOfEntries, someBody } from './storage.js';

const TYPES: readonly Message['type'][] = [
  ...(['pre-vote-request', 'pre-vote-reply', 'vote-request', 'vote-reply', 'timeout-now'] as const),
  ...([
    'append-request',
    'append-request',
    'append-reply',
    'append-reply',
    'heartbeat-request',
  ] as const),
  ...(['heartbeat-reply', 'read-index-request', 'read-index-reply', 'snapshot-chunk'] as const),
  ...(['snapshot-reply'] as const),
];

export function someMessage(random: Random): Message {
  const common = { term: term(random.below(5)) };
  const index = logIndex(random.below(7));
  const position = { index, term: term(random.below(3)) };
  switch (random.pick(TYPES)) {
    case 'pre-vote-request':
      return { type: 'pre-vote-request', ...common, last: position, hinted: random.chance(0.5) };
    case 'pre-vote-reply': {
      const proposedTerm = term(common.term + 1);
      return { type: 'pre-vote-reply', ...common, granted: random.chance(0.5), proposedTerm };
    }
    case 'vote-request':
      return { type: 'vote-request', ...common, last: position, transfer: random.chance(0.3) };
    case 'vote-reply':
      return { type: 'vote-reply', ...common, granted: random.chance(0.5) };
    case 'append-request': {
      const of = term(Math.max(1, common.term));
      const entries = Array.from({ length: random.below(4) }, (_, at) => {
        return { index: logIndex(index + at + 1), term: of, body: someBody(random) };
      });
      return { type: 'append-request', ...common, previous: position, entries, commitIndex: index };
    }
    case 'append-reply':
      if (random.chance(0.6)) {
        return { type: 'append-reply', ...common, success: true, matchIndex: index };
      }
      return {
        type: 'append-reply',
        ...common,
        success: false,
        refusedIndex: index,
        hint: position,
      };
    case 'heartbeat-request':
      return { type: 'heartbeat-request', ...common, commitIndex: index, round: random.below(5) };
    case 'heartbeat-reply':
      return { type: 'heartbeat-reply', ...common, matchIndex: index, round: random.below(5) };
    case 'read-index-request':
      return { type: 'read-index-request', ...common, id: random.below(9) };
    case 'read-index-reply': {
      const read = random.chance(0.3) ? null : index;
      return { type: 'read-index-reply', ...common, id: random.below(9), index: read };
    }
    case 'snapshot-chunk':
      return someChunk(random, common.term);
    case 'snapshot-reply': {
      const installed = random.chance(0.3);
      return { type: 'snapshot-reply', ...common, index, offset: random.below(50), installed };
    }
    case 'timeout-now':
      return { type: 'timeout-now', ...common };
  }
}

function someChunk(random: Random, of: number): Message {
  const data = noise(random, 40);
  const membership = { voters: [1, 2, 3].map(nodeId), learners: [] };
  const position = { index: logIndex(random.integer(1, 9)), term: term(Math.min(of, 1)) };
  return {
    type: 'snapshot-chunk',
    term: term(of),
    offset: 0,
    data,
    snapshot: { ...position, membership, size: data.length + random.below(9) },
  };
}

export function somePeerMessage(random: Random): PeerMessage {
  switch (random.below(9)) {
    case 0:
      return { type: 'forward-request', id: random.below(9), request: someRequest(random) };
    case 1:
      return { type: 'forward-reply', id: random.below(9), reply: someReply(random) };
    case 2:
      return { type: 'leadership-request' };
    case 3:
      return { type: 'state-hashes', hashes: [{ index: random.below(9), hash: random.below(9) }] };
    default:
      return { type: 'raft', message: someMessage(random) };
  }
}

/** Encodes it like a sender whose log has the entries. */
export function wireOf(message: PeerMessage): Uint8Array {
  const entries =
    message.type === 'raft' && message.message.type === 'append-request'
      ? message.message.entries
      : [];
  const lines = {
    chainAt: () => '00000000',
    linesBetween: () => linesOfEntries('00000000', entries),
  };
  return new Uint8Array(encodeEnvelope(toWire(message, lines)));
}
