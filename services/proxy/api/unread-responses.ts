/**
 * Limits the memory for responses to callers without a session stream: clients of the API, and the dashboard. They get each response
 * in one piece, so the proxy must hold all of it. A response counts from its first part until its caller has received it.
 */
import type { Link, Transport } from '../../client/index.js';
import { MESSAGE_BYTES_MAX } from '../../../runtime/rpc/session/index.js';
import {
  emptyRequest,
  Outcome,
  RequestKind,
  type Reply,
  failure,
} from '../../../core/call/frames.js';

/** The limit for one response to the dashboard. */
export const ANSWER_BYTES_MAX = MESSAGE_BYTES_MAX;
export const HELD_BYTES_MAX = 64 * 1024 * 1024;
/** The limit for one address, so that callers who read slowly do not block the others. */
const HELD_BYTES_PER_ADDRESS_MAX = HELD_BYTES_MAX / 2;

export class UnreadResponses {
  readonly #byAddress = new Map<string, number>();
  bytes = 0;

  /**
   * Why there is no room for `bytes` more; null: there is room. `address` is empty while the answer is still arriving.
   */
  problem(bytes: number, address = ''): string | null {
    const own = this.#byAddress.get(address) ?? 0;
    if (address !== '' && own > 0 && own + bytes > HELD_BYTES_PER_ADDRESS_MAX) {
      return (
        `clients at ${address} have not read ${own} bytes of their answers, and the limit is ` +
        `${HELD_BYTES_PER_ADDRESS_MAX}; read answers when they arrive, or request less data at a time`
      );
    }
    if (this.bytes > 0 && this.bytes + bytes > HELD_BYTES_MAX) {
      return (
        `this proxy has ${this.bytes} bytes of unread answers, and the limit is ${HELD_BYTES_MAX}; ` +
        'try again later, request less data at a time (a limit, keys only), or use the session stream'
      );
    }
    return null;
  }

  /** Counts these bytes until `release` is called with the same arguments. */
  hold(bytes: number, address = ''): void {
    this.bytes += bytes;
    this.#byAddress.set(address, (this.#byAddress.get(address) ?? 0) + bytes);
  }

  release(bytes: number, address = ''): void {
    this.bytes -= bytes;
    const left = (this.#byAddress.get(address) ?? 0) - bytes;
    if (left <= 0) this.#byAddress.delete(address);
    else this.#byAddress.set(address, left);
  }

  /**
   * Wraps a transport, and counts long answers while their parts arrive. An answer that is too long is refused
   * immediately, and the rest of it is cancelled.
   */
  over(transport: Transport): Transport {
    return {
      dial: (endpoint, events) => {
        const cancel = (id: number): void => link.send([emptyRequest(id, RequestKind.cancel)]);
        const partial = new PartialAnswers(this, cancel);
        const link: Link = transport.dial(endpoint, {
          connected: (welcome) => events.connected(welcome),
          lost: (reason, rejected) => {
            partial.clear();
            events.lost(reason, rejected);
          },
          replies: (replies) => {
            const passed = replies
              .map((reply) => partial.take(reply))
              .filter((reply) => reply !== null);
            if (passed.length > 0) events.replies(passed);
          },
        });
        return {
          send: (requests) => link.send(requests),
          close: () => {
            partial.clear();
            link.close();
          },
        };
      },
      close: () => transport.close?.(),
    };
  }
}

/** The long answers that are arriving over one link. */
class PartialAnswers {
  readonly #held: UnreadResponses;
  readonly #cancel: (id: number) => void;
  /** Bytes so far, by request id; null: the answer was refused, and the rest of it is dropped. */
  readonly #answers = new Map<number, number | null>();

  constructor(held: UnreadResponses, cancel: (id: number) => void) {
    this.#held = held;
    this.#cancel = cancel;
  }

  /** The reply to pass on: this one, or an error instead of it; null: none. */
  take(reply: Reply): Reply | null {
    const { id, more, number: part, payload } = reply;
    const before = this.#answers.get(id);
    if (before === null) {
      if (!more) this.#answers.delete(id);
      // Another node took over the request, and starts the answer again.
      else if (part === 0) this.#cancel(id);
      return null;
    }
    if (before === undefined && !more) return reply;
    // Part 0 starts the answer, or starts it again.
    const kept = part === 0 ? 0 : (before ?? 0);
    this.#held.release(before ?? 0);
    this.#answers.delete(id);
    const bytes = kept + payload.length;
    const refusal = reply.outcome === Outcome.ok ? this.#checkRoom(id, bytes) : null;
    if (refusal !== null) {
      if (more) {
        this.#answers.set(id, null);
        this.#cancel(id);
      }
      return refusal;
    }
    if (more) {
      this.#held.hold(bytes);
      this.#answers.set(id, bytes);
    }
    return reply;
  }

  clear(): void {
    for (const bytes of this.#answers.values()) this.#held.release(bytes ?? 0);
    this.#answers.clear();
  }

  #checkRoom(id: number, bytes: number): Reply | null {
    if (bytes > ANSWER_BYTES_MAX) {
      const message =
        `the answer is larger than one message (${ANSWER_BYTES_MAX} bytes); set a limit and request the ` +
        'rest after the last key, request keys only, or use the session stream';
      return failure(id, Outcome.refused, 'response-too-large', message);
    }
    const problem = this.#held.problem(bytes);
    return problem === null ? null : failure(id, Outcome.notDone, 'overloaded', problem);
  }
}
