/** Names the messages in flight by their purpose, so that a lesson can stop at one and draw it. */
import { Outcome, RequestKind } from '#core/envelope/frames.js';
import type { WireMessage } from '../cluster/process.js';
import type { MessageInFlight, MessageKind } from './types.js';
import { NO_NODE, type PlaygroundWorld } from './world.js';

/** Leaves out the messages that have no `MessageKind`, such as greetings and refusals. */
export function listMessages(world: PlaygroundWorld): readonly MessageInFlight[] {
  const nameOf = (process: number): string => {
    const { node, name } = world.name(process);
    return node !== NO_NODE || process === world.proxy.number ? name : 'client';
  };
  return world.network.flights().flatMap(({ from, to, message, sentAt, dueAt }) => {
    const kind = readCheckOf(message) ?? kindOf(message);
    if (kind === null) return [];
    const isCut = world.network.isCut(from, to);
    return [{ kind, from: nameOf(from), to: nameOf(to), sentMs: sentAt, dueMs: dueAt, isCut }];
  });
}

/** Recognises the leader's half of a parallel read: the proxy's ping, and its reply. They are no calls of a client. */
export function readCheckOf(wire: WireMessage): 'read-check' | 'read-checked' | null {
  if (wire.type === 'requests') {
    const isCheck = wire.requests.every(
      (each) => each.kind === RequestKind.ping && each.takesEvidence,
    );
    return isCheck ? 'read-check' : null;
  }
  // Only a leader names voters.
  const isReply =
    wire.type === 'replies' && wire.replies.every(({ evidence }) => evidence?.voters.length);
  return isReply ? 'read-checked' : null;
}

function kindOf(wire: WireMessage): MessageKind | null {
  if (wire.type === 'requests') return 'request';
  if (wire.type === 'state') return 'report';
  if (wire.type === 'replies')
    return wire.replies.every(({ outcome }) => outcome === Outcome.ok) ? 'answer' : null;
  if (wire.type !== 'peer' || wire.message instanceof Uint8Array || wire.message.type !== 'raft')
    return null;
  const { message } = wire.message;
  switch (message.type) {
    case 'pre-vote-request':
    case 'vote-request':
      return message.type;
    case 'pre-vote-reply':
      return message.granted ? 'pre-vote' : null;
    case 'vote-reply':
      return message.granted ? 'vote' : null;
    case 'heartbeat-request':
      return 'heartbeat';
    case 'append-request':
      return message.entries.length > 0 ? 'copy' : 'commit';
    case 'append-reply':
      return message.success ? 'stored' : null;
    case 'read-index-request':
      return 'read-check';
    case 'read-index-reply':
      return 'read-checked';
    default:
      return null;
  }
}
