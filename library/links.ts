/** The connections of a session, by their ids. It carries out its ports with a `Transport`. */
import type { Request } from '#core/envelope/frames.js';
import { withRenewalLinks } from './renewal-transport.js';
import type { LinkEvent, LinkPorts } from './session/session-types.js';
import type { Link, Transport } from './transport.js';

export class Links implements LinkPorts {
  readonly #transport: Transport;
  readonly #report: (id: number, event: LinkEvent) => void;
  readonly #links = new Map<number, Link>();

  constructor(transport: Transport, report: (id: number, event: LinkEvent) => void) {
    this.#transport = withRenewalLinks(transport);
    this.#report = report;
  }

  dial(id: number, address: string): void {
    const link = this.#transport.dial(address, {
      connected: (welcome) => this.#report(id, { type: 'connected', welcome }),
      updated: (welcome) => this.#report(id, { type: 'updated', welcome }),
      receiving: () => this.#report(id, { type: 'receiving' }),
      replies: (replies) => this.#report(id, { type: 'replies', replies }),
      lost: (reason, rejected) => {
        this.#links.delete(id);
        this.#report(id, { type: 'lost', reason, rejected });
      },
    });
    this.#links.set(id, link);
  }

  send(id: number, requests: Request[]): void {
    this.#links.get(id)?.send(requests);
  }

  hangUp(id: number): void {
    this.#links.get(id)?.close();
    this.#links.delete(id);
  }
}
