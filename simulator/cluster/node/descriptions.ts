/** Describes the messages of a node for the trace. */
import type { Reply, Request } from '#core/envelope/frames.js';
import type { PeerMessage } from '../state-machines.js';

/** A short form of a message, for people. */
export function show(message: PeerMessage): string {
  if (message.type !== 'raft') return message.type;
  return JSON.stringify(message.message, (key, value: unknown) => {
    if (key === 'data') return '...';
    if (key === 'entries' && Array.isArray(value)) return `${String(value.length)} entries`;
    return value;
  });
}

export function showRequest({ id, kind, session, sequence }: Request): string {
  return `#${String(id)} kind ${String(kind)} ${String(session)}:${String(sequence)}`;
}

export function showReply({ id, outcome, code }: Reply): string {
  return `#${String(id)} ${String(outcome)} ${code}`;
}

const LISTED_MAX = 50;

/** Lists at most LISTED_MAX items. */
export function listed<Item>(items: readonly Item[], show: (item: Item) => string): string {
  const shown = items.slice(0, LISTED_MAX).map(show).join(', ');
  return items.length <= LISTED_MAX
    ? shown
    : `${shown} and ${String(items.length - LISTED_MAX)} more`;
}
