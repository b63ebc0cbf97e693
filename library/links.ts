/**
 * The connections of `Calls`: the session's own link, and the spare link on which it looks for a better peer
 * (`session/fallback.ts`). It carries out the ports of the session, and passes on the events of these two links only.
 */
import type { Request } from '#core/envelope/frames.js';
import type { LinkEvent, SessionEvent, SpareLink } from './session/session-types.js';
import { ConnectWait, type Tried } from './connect-wait.js';
import type { Link, Transport } from './transport.js';
import type { Peer } from './types.js';

interface LinkOwner {
  /** Gives the session what precedes an event, and returns the time. The session may hang up and dial meanwhile. */
  catchUp(): number;
  handle(event: SessionEvent, now: number): void;
}

interface Connection {
  readonly link: Link;
  /** It is null until the greeting. */
  peer: Peer | null;
}

export class Links {
  readonly #transport: Transport;
  readonly #owner: LinkOwner;
  #own: Connection | null = null;
  #spare: Connection | null = null;
  readonly #waits = new Set<ConnectWait>();

  readonly spare: SpareLink = {
    dial: (address) => (this.#spare = this.#open(address)),
    send: (requests) => this.#spare?.link.send(requests),
    hangUp: () => {
      this.#spare?.link.close();
      this.#spare = null;
    },
    promote: () => {
      this.#own = this.#spare;
      this.#spare = null;
    },
  };

  constructor(transport: Transport, owner: LinkOwner) {
    this.#transport = transport;
    this.#owner = owner;
  }

  get peer(): Peer | null {
    return this.#own?.peer ?? null;
  }

  /** Resolves with the first connection, or rejects with a RelevoError. */
  connect(addresses: Tried, timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const wait = new ConnectWait(addresses, timeoutMs, signal, (failure) => {
        this.#waits.delete(wait);
        if (failure === null) resolve();
        else reject(failure);
      });
      this.#waits.add(wait);

      if (signal?.aborted) wait.cancel();
      else this.#owner.handle({ type: 'connect' }, this.#owner.catchUp());
    });
  }

  dial(address: string): void {
    this.#own = this.#open(address);
  }

  send(requests: Request[]): void {
    this.#own?.link.send(requests);
  }

  hangUp(): void {
    this.#own?.link.close();
    this.#own = null;
  }

  #open(endpoint: string): Connection {
    const link = this.#transport.dial(endpoint, {
      connected: (welcome) => {
        const { name, nodeId, clusterId } = welcome;
        this.#report(
          connection,
          { type: 'connected', welcome },
          { endpoint, name, nodeId, clusterId },
        );
      },
      updated: (welcome) => this.#report(connection, { type: 'updated', welcome }),
      lost: (reason, rejected) => this.#report(connection, { type: 'lost', reason, rejected }),
      receiving: () => this.#report(connection, { type: 'receiving' }),
      replies: (replies) => this.#report(connection, { type: 'replies', replies }),
    });
    const connection: Connection = { link, peer: null };
    return connection;
  }

  /**
   * Drops the event if the session has left the link. That is known only after `catchUp`:
   * 1. The computer wakes from a sleep, and the first event is the loss of the old link.
   * 2. `catchUp` reports the sleep. The session hangs up, and dials a new link.
   * 3. The session would take `lost` for the loss of the new link. It would dial again, and never close that link.
   */
  #report(connection: Connection, event: LinkEvent, peer = connection.peer): void {
    const now = this.#owner.catchUp();
    connection.peer = peer;
    if (connection === this.#own) {
      if (event.type === 'lost') this.#own = null;
      this.#pass(event, now);
    } else if (connection === this.#spare) {
      if (event.type === 'lost') this.#spare = null;
      this.#pass({ type: 'spare', event }, now);
    }
  }

  #pass(event: SessionEvent, now: number): void {
    this.#owner.handle(event, now);
    for (const wait of this.#waits) {
      if (this.peer !== null) wait.onConnected();
      else if (event.type === 'lost') wait.onLost(event.reason, event.rejected);
    }
  }
}
