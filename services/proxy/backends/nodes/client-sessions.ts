/**
 * Opens sessions for clients that number their own writes (extensions.proto, OpenSession). Each address has a connection of its own
 * to the router, which so limits its sessions like those of any other client.
 */
import {
  emptyRequest,
  Outcome,
  RequestKind,
  type Reply,
  failure,
} from '../../../../core/session/frames.js';
import { outcomeName } from '../../../../runtime/rpc/errors.js';
import type { KnownCaller } from '../../../../runtime/rpc/caller.js';
import { RelevoError, type Link, type Transport } from '../../../client/index.js';

/** As long as the router counts a session that is not used. Then the connection is closed. */
const IDLE_MS = 300_000;
/** If there are more, the oldest is closed. */
const ADDRESSES_MAX = 1_000;

interface Connection {
  readonly link: Link;
  /** By the id of the request. */
  readonly waiting: Map<number, (reply: Reply) => void>;
  lastId: number;
  idle: NodeJS.Timeout | undefined;
}

export class ClientSessions {
  readonly #transport: Transport;
  /** By address, the oldest first. */
  readonly #connections = new Map<string, Connection>();

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns the id of a session that belongs to the user of `caller`. `timeoutMs`: 0 for the default. Rejects with a RelevoError. */
  open(caller: KnownCaller, timeoutMs: number): Promise<number> {
    const { address } = caller;
    const connection = this.#connections.get(address) ?? this.#connect(address);
    connection.lastId += 1;
    const id = connection.lastId;
    clearTimeout(connection.idle);
    connection.idle = setTimeout(() => this.#close(address), IDLE_MS).unref();
    return new Promise((resolve, reject) => {
      connection.waiting.set(id, ({ outcome, code, message, session }) => {
        const word = outcomeName(outcome);
        if (word === 'ok') resolve(session);
        // A session that was opened without an answer is never used, and expires.
        else reject(new RelevoError(code, word === 'refused' ? word : 'not-done', message));
      });
      connection.link.send([{ ...emptyRequest(id, RequestKind.openSession), timeoutMs, caller }]);
    });
  }

  close(): void {
    for (const address of [...this.#connections.keys()]) this.#close(address);
  }

  #connect(address: string): Connection {
    const waiting: Connection['waiting'] = new Map();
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
    const connection: Connection = { link, waiting, lastId: 0, idle: undefined };
    this.#connections.set(address, connection);
    const [oldest = address] = this.#connections.keys();
    if (this.#connections.size > ADDRESSES_MAX) this.#close(oldest);
    return connection;
  }

  #close(address: string): void {
    const connection = this.#connections.get(address);
    if (connection === undefined) return;
    this.#connections.delete(address);
    clearTimeout(connection.idle);
    connection.link.close();
    for (const [id, settle] of connection.waiting) {
      settle(failure(id, Outcome.notDone, 'stopping', 'the proxy is stopping'));
    }
  }
}
