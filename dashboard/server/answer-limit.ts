/** Limits the size of each answer that the dashboard reads. It makes only a few calls at a time, so this limits its memory. */
import {
  emptyRequest,
  failure,
  Outcome,
  RequestKind,
  type Reply,
} from '../../core/session/frames.js';
import type { Link, Transport } from '../../services/client/index.js';

export const ANSWER_BYTES_MAX = 4 * 1024 * 1024;

/** Wraps a transport. An answer in parts that becomes too long is refused immediately, and the rest of it is cancelled. */
export function withAnswerLimit(transport: Transport): Transport {
  return {
    dial: (endpoint, events) => {
      const partial = new PartialAnswers((id) => link.send([emptyRequest(id, RequestKind.cancel)]));
      const link: Link = transport.dial(endpoint, {
        connected: (welcome) => events.connected(welcome),
        lost: (reason, rejected) => events.lost(reason, rejected),
        replies: (replies) => {
          const passed = replies.flatMap((reply) => partial.take(reply) ?? []);
          if (passed.length > 0) events.replies(passed);
        },
      });
      return link;
    },
    close: () => transport.close?.(),
  };
}

/** The long answers that are arriving over one link. */
class PartialAnswers {
  readonly #cancel: (id: number) => void;
  /** Bytes so far, by request id; null: the answer was refused, and the rest of it is dropped. */
  readonly #answers = new Map<number, number | null>();

  constructor(cancel: (id: number) => void) {
    this.#cancel = cancel;
  }

  /** The reply to pass on: this one, or an error instead of it; null: none. */
  take(reply: Reply): Reply | null {
    const { id, more, number: part, payload } = reply;
    const before = this.#answers.get(id);
    if (!more) this.#answers.delete(id);
    if (before === null) {
      // Another node took over the request, and starts the answer again.
      if (more && part === 0) this.#cancel(id);
      return null;
    }
    if (before === undefined && !more) return reply;
    // Part 0 starts the answer, or starts it again.
    const bytes = (part === 0 ? 0 : (before ?? 0)) + payload.length;
    const isTooLong = reply.outcome === Outcome.ok && bytes > ANSWER_BYTES_MAX;
    if (more) this.#answers.set(id, isTooLong ? null : bytes);
    if (!isTooLong) return reply;
    if (more) this.#cancel(id);
    const message =
      `the answer is larger than one message (${ANSWER_BYTES_MAX} bytes); set a limit and request the ` +
      'rest after the last key, request keys only, or use the session stream';
    return failure(id, Outcome.refused, 'response-too-large', message);
  }
}
