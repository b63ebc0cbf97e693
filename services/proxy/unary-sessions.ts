/**
 * Opens sessions for callers of the unary API. Each address has a connection of its own to the router, which so limits
 * its sessions like those of any other client.
 */
import { RelevoError, type Link, type Transport } from '../client/index.js';
import { NO_BYTES, Outcome, RequestKind, type Reply, failure } from '../../core/call/frames.js';
import { outcomeWord } from '../../runtime/rpc/errors.js';

/** As long as the router counts a session that is not used. Then the connection is closed. */
const IDLE_MS = 300_000;
/** If there are more, the oldest is closed. */
const ADDRESSES_MAX = 1_000;

interface Caller {
  readonly link: Link;
  /** By the id of the request. */
  readonly waiting: Map<number, (reply: Reply) => void>;
  lastId: number;
  idle: NodeJS.Timeout | undefined;
}

export class UnarySessions {
  readonly #transport: Transport;
  /** By address, the oldest first. */
  readonly #callers = new Map<string, Caller>();

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns the id of the session. `timeoutMs`: 0 for the default. Rejects with a RelevoError. */
  open(address: string, timeoutMs: number): Promise<number> {
    const caller = this.#callers.get(address) ?? this.#connect(address);
    caller.lastId += 1;
    const id = caller.lastId;
    clearTimeout(caller.idle);
    caller.idle = setTimeout(() => this.#close(address), IDLE_MS).unref();
    return new Promise((resolve, reject) => {
      caller.waiting.set(id, ({ outcome, code, message, session }) => {
        const word = outcomeWord(outcome);
        if (word === 'ok') resolve(session);
        // A session that was opened without an answer is never used, and expires.
        else reject(new RelevoError(code, word === 'refused' ? word : 'not-done', message));
      });
      const rest = { session: 0, sequence: 0, lowestAwaited: 0, minRevision: 0, credit: 0 };
      const kind = RequestKind.openSession;
      caller.link.send([{ ...rest, id, kind, timeoutMs, payload: NO_BYTES }]);
    });
  }

  close(): void {
    for (const address of [...this.#callers.keys()]) this.#close(address);
  }

  #connect(address: string): Caller {
    const waiting: Caller['waiting'] = new Map();
    const link = this.#transport.dial('this proxy', {
      connected: () => undefined,
      lost: () => undefined,
      replies: (replies) => {
        for (const reply of replies) {
          waiting.get(reply.id)?.(reply);
          waiting.delete(reply.id);
        }
      },
    });
    const caller: Caller = { link, waiting, lastId: 0, idle: undefined };
    this.#callers.set(address, caller);
    const [oldest = address] = this.#callers.keys();
    if (this.#callers.size > ADDRESSES_MAX) this.#close(oldest);
    return caller;
  }

  #close(address: string): void {
    const caller = this.#callers.get(address);
    if (caller === undefined) return;
    this.#callers.delete(address);
    clearTimeout(caller.idle);
    caller.link.close();
    for (const [id, settle] of caller.waiting) {
      settle(failure(id, Outcome.notDone, 'stopping', 'the proxy is stopping'));
    }
  }
}
