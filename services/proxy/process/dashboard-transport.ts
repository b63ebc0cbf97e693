/** Connects the client library, with which the dashboard acts for its user, to the router of the same process. */
import { asAdmitted } from '#core/admission/admission.js';
import type { Link, LinkEvents, Transport } from '#library/index.js';
import type { Reply, Welcome } from '#core/envelope/frames.js';
import type { CallGate } from '../shutdown.js';
import type { RouterClient, RouterEvent } from '../types.js';

export class DashboardTransport implements Transport {
  readonly #welcome: () => Welcome;
  readonly #handle: (event: RouterEvent) => void;
  readonly #shutdown: CallGate;
  readonly #links = new Map<RouterClient, LinkEvents>();
  #linkCount = 0;

  /** `welcome` returns the first message for a new connection. `handle` gives an event to the router. */
  constructor(welcome: () => Welcome, handle: (event: RouterEvent) => void, shutdown: CallGate) {
    this.#welcome = welcome;
    this.#handle = handle;
    this.#shutdown = shutdown;
  }

  /** Delivers the router's replies in a later turn of the event loop, as a network would. */
  reply(connection: RouterClient, replies: readonly Reply[]): void {
    setImmediate(() => this.#links.get(connection)?.replies(replies));
  }

  /** A connection lasts for one action of a user, so a shutdown waits for it as for one call. */
  dial(_endpoint: string, events: LinkEvents): Link {
    const connection: RouterClient = { kind: 'dashboard', id: ++this.#linkCount };
    this.#links.set(connection, events);
    this.#shutdown.callAccepted();
    this.#handle({ type: 'client-opened', connection });
    setImmediate(() => this.#links.get(connection)?.connected(this.#welcome()));
    return {
      send: (requests) =>
        this.#handle({ type: 'client-requests', connection, requests: asAdmitted(requests) }),
      close: () => {
        if (!this.#links.delete(connection)) return;
        this.#shutdown.callEnded();
        this.#handle({ type: 'client-closed', connection });
      },
    };
  }
}
