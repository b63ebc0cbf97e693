/**
 * One event of a proxy handles a bounded number of requests and bytes: those that arrived, which are limited, and a
 * small part of the queue.
 */
import { SHARE_BYTES } from '#core/admission/fair-queue.js';
import { METHODS } from '#core/api/methods.js';
import { WINDOW_REQUESTS } from '#core/api/sizes.js';
import type { Reply, Request } from '#core/envelope/frames.js';
import { type Router } from '../state-machines.js';
import { MESSAGE_BYTES_MAX } from '../node/streams.js';
import { PropertyBroken } from './broken.js';

type Work = Pick<Router['work'], 'received' | 'sent' | 'bytes'>;

/** A low value, so that the loss of a leader leaves more requests than this in the queue. */
export const QUEUE_REQUESTS_AT_ONCE = 50;
/** Besides received requests: those that leave the queue or expire, and writes without a session at a lost node. */
const OTHERS_MAX = 150;
/** One message, which counts when it arrives and again when it is passed on, and as much from the queue. */
const BYTES_MAX = 3 * MESSAGE_BYTES_MAX;
/** Requests that have waited in the fair queue arrive together: a share, which its last request may exceed. */
const ADMITTED_BYTES_MAX = BYTES_MAX + 2 * SHARE_BYTES;

/** Finds the replies to transactions and deletes. Only these may exceed a message, because they have no parts. */
export class UndividedReplies {
  readonly #awaited = new Set<string>();

  recordRequests(node: number, requests: readonly Request[]): void {
    for (const { id, method } of requests) {
      if (method === METHODS.Txn.number || method === METHODS.DeleteRange.number)
        this.#awaited.add(`${node} ${id}`);
    }
  }

  /** Returns the size of the longest such reply, or 0. */
  takeLongest(node: number, replies: readonly Reply[]): number {
    const undivided = replies.filter(({ id }) => this.#awaited.delete(`${node} ${id}`));
    return Math.max(0, ...undivided.map(({ payload }) => payload.length));
  }
}

/** `replyBytes` is the event's result of `UndividedReplies.takeLongest`. */
export function checkRouting(
  name: string,
  { received, sent, bytes }: Work,
  isFromClient = false,
  replyBytes = 0,
): void {
  const check = (count: number, what: string, max: number): void => {
    if (count <= max) return;
    const text = `${name} ${what} in one event: ${String(count)}, the most is ${String(max)}`;
    throw new PropertyBroken('bounded routing', text);
  };
  check(received, 'received requests or answers', WINDOW_REQUESTS);
  check(sent, 'sent requests and answers', received + OTHERS_MAX);
  const excess = Math.max(0, replyBytes - MESSAGE_BYTES_MAX);
  check(bytes, 'handled bytes', isFromClient ? ADMITTED_BYTES_MAX : BYTES_MAX + 2 * excess);
}
