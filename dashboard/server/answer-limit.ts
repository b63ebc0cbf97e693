/**
 * Limits the size of each answer that the dashboard's server reads from the cluster. The server makes only a few calls
 * at a time, so this bounds the memory that browsers can make the proxy use.
 */
import { emptyRequest, failure, Outcome, RequestKind, type Reply } from '#core/envelope/frames.js';
import type { Link, Transport } from '#library/index.js';

const ANSWER_BYTES_MAX = 4 * 1024 * 1024;

/** A long answer arrives in parts. This transport refuses and cancels it as soon as the parts exceed the limit. */
export function withAnswerLimit(transport: Transport): Transport {
  return {
    dial: (endpoint, events) => {
      const partial = new PartialAnswers((id) => link.send([emptyRequest(id, RequestKind.cancel)]));
      const link: Link = transport.dial(endpoint, {
        connected: (welcome) => events.connected(welcome),
        lost: (reason, rejected) => events.lost(reason, rejected),
        replies: (replies) => {
          const accepted = replies.flatMap((reply) => partial.receive(reply) ?? []);
          if (accepted.length > 0) events.replies(accepted);
        },
      });
      return link;
    },
    close: () => transport.close?.(),
  };
}

class PartialAnswers {
  readonly #cancel: (id: number) => void;
  /** The bytes received so far, by request id. Null marks a refused answer, whose remaining parts are dropped. */
  readonly #receivedBytes = new Map<number, number | null>();

  constructor(cancel: (id: number) => void) {
    this.#cancel = cancel;
  }

  /** Counts one part. Returns it, or an error if the answer has become too long, or null to drop the part. */
  receive(reply: Reply): Reply | null {
    const { id, more, number: partIndex, payload } = reply;
    const receivedBytes = this.#receivedBytes.get(id);
    if (!more) this.#receivedBytes.delete(id);
    if (receivedBytes === null) {
      // Part 0 means that another node took over the request and answers again, so cancel that answer too.
      if (more && partIndex === 0) this.#cancel(id);
      return null;
    }
    if (receivedBytes === undefined && !more) return reply;
    // Part 0 starts the answer, or starts it again.
    const bytes = (partIndex === 0 ? 0 : (receivedBytes ?? 0)) + payload.length;
    const isTooLong = reply.outcome === Outcome.ok && bytes > ANSWER_BYTES_MAX;
    if (more) this.#receivedBytes.set(id, isTooLong ? null : bytes);
    if (!isTooLong) return reply;
    if (more) this.#cancel(id);
    const message =
      `the answer is larger than one message (${ANSWER_BYTES_MAX} bytes); set a limit and request the ` +
      'rest after the last key, request keys only, or use the envelope stream';
    return failure(id, Outcome.refused, 'response-too-large', message);
  }
}
