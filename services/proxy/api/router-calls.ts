/**
 * The calls that the API has open at the router. It gives each request an id, collects the requests into a batch, and
 * passes each reply to the listener of its call. The router does all the rest: sessions, retries and timeouts.
 * The proxy's process (../process/api/upstream.ts) and the simulator both use it.
 */
import { check } from '#core/invariants/checks.js';
import { IdMap } from '#core/collections/id-map.js';
import {
  emptyRequest,
  failure,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';

/** Gets the messages of a call, which have `more`, and then its one result. It must not throw. */
export type ReplyListener = (reply: Reply) => void;

/** How many messages (about 256 KiB each) may be on their way, or not acknowledged yet. */
const WINDOW_MESSAGES = 8;

interface OpenCall {
  readonly listener: ReplyListener;
  readonly isWrite: boolean;
  /** The acknowledged messages for which the router has no new credit yet. */
  acknowledged: number;
}

export class RouterCalls {
  readonly #open = new IdMap<OpenCall>();
  readonly #onBatch: () => void;
  #batch: Request[] = [];
  #lastId = 0;

  /**
   * `onBatch` is called when a batch begins. It must arrange for `takeBatch`, after the current event of the router.
   */
  constructor(onBatch: () => void) {
    this.#onBatch = onBatch;
  }

  /** Starts a call, and returns its id. It sets the id and the credit of `request`. */
  start(request: Request, listener: ReplyListener): number {
    const isWrite = request.kind === RequestKind.write;
    request.id = ++this.#lastId;
    // A write gets no messages before its result.
    request.credit = isWrite ? 0 : WINDOW_MESSAGES;
    this.#open.set(request.id, { listener, isWrite, acknowledged: 0 });
    this.#add(request);
    return request.id;
  }

  /** Call this for each message that was dealt with. Without acknowledgements, a call stops after a few messages. */
  acknowledge(id: number): void {
    const call = this.#open.get(id);
    // To save requests, no credit is granted until half of the window is free.
    if (call === undefined || ++call.acknowledged < WINDOW_MESSAGES / 2) return;
    this.#add({ ...emptyRequest(id, RequestKind.grant), credit: call.acknowledged });
    call.acknowledged = 0;
  }

  /**
   * Asks a watch for a message even if nothing has changed. A grant with a credit of 0 is the request for such a
   * message.
   */
  askProgress(id: number): void {
    if (this.#open.has(id)) this.#add(emptyRequest(id, RequestKind.grant));
  }

  /** The call ends with `cancelled`. A write that a node already has gets its real result instead. */
  cancel(id: number): void {
    if (this.#open.has(id)) this.#add(emptyRequest(id, RequestKind.cancel));
  }

  /** Cancels a call whose listener wants no further reply. */
  abandon(id: number): void {
    this.cancel(id);
    this.#open.delete(id);
  }

  takeBatch(): Request[] {
    const batch = this.#batch;
    this.#batch = [];
    return batch;
  }

  receive(replies: readonly Reply[]): void {
    for (const reply of replies) {
      const call = this.#open.get(reply.id);
      if (!reply.more) this.#open.delete(reply.id);
      call?.listener(reply);
    }
  }

  /** Ends all calls, because the router has stopped. */
  close(): void {
    for (const [id, { isWrite }] of this.#open) {
      const outcome = isWrite ? Outcome.unknown : Outcome.notDone;
      this.receive([failure(id, outcome, 'stopping', 'this proxy has stopped; use another')]);
    }
  }

  get size(): number {
    return this.#open.size;
  }

  checkInvariants(): void {
    for (const { acknowledged } of this.#open.values())
      check(
        'a call gets credit when half of its window is free',
        2 * acknowledged < WINDOW_MESSAGES,
      );
  }

  #add(request: Request): void {
    if (this.#batch.push(request) === 1) this.#onBatch();
  }
}
