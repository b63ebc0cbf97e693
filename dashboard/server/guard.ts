/**
 * Decides which requests to the page's API are allowed. Another web page could send requests from the browser of an
 * authorised user. So the guard checks the host name of each request and the page that it comes from. An act also needs
 * a token that no other page knows.
 */
import { timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import type { DashboardConfig } from '../../runtime/config/index.js';
import { isLoopback } from '../../runtime/tls/index.js';

export interface Denial {
  readonly status: 401 | 403 | 421;
  /** What is wrong, and what to do. */
  readonly text: string;
}

export class Guard {
  readonly #config: DashboardConfig;
  /** The port can be reached only from this machine. */
  readonly #isPrivate: boolean;

  /** The port for clients may ask for a certificate. Other users of this machine must not get around that here. */
  readonly #hasTls: boolean;

  constructor(config: DashboardConfig, host: string, hasTls = false) {
    this.#hasTls = hasTls;
    this.#config = config;
    this.#isPrivate = isLoopback(host);
  }

  /** For every request except those for health and metrics. Null: allowed. */
  mayAsk(request: IncomingMessage): Denial | null {
    const named = hostOf(request.headers.host ?? '');
    if (!this.#isOurName(named)) {
      const text = `the dashboard is not available under the name ${named.slice(0, 80) || '(none)'}; add the name to DASHBOARD_HOSTS`;
      return { status: 421, text };
    }
    return this.#fromElsewhere(request);
  }

  /** For requests that read the contents or the state of the cluster. */
  mayLook(request: IncomingMessage, query: URLSearchParams): Denial | null {
    if (this.#isPrivate && !this.#hasTls) return null;
    // An EventSource can't set headers, so the token may be in the query.
    return this.#tokenDenial(request, query.get('token'));
  }

  mayAct(request: IncomingMessage): Denial | null {
    if (!this.#config.control) {
      return {
        status: 403,
        text: 'this dashboard is read-only; to allow changes, start the proxy with CONTROL=true and DASHBOARD_TOKEN',
      };
    }
    const { 'sec-fetch-site': site, origin } = request.headers;
    if (origin === undefined && site !== undefined && site !== 'same-origin') return ELSEWHERE;
    return this.#tokenDenial(request, null);
  }

  #tokenDenial({ headers }: IncomingMessage, given: string | null): Denial | null {
    const { token } = this.#config;
    if (token === null) {
      const text = this.#hasTls
        ? 'with TLS, the dashboard needs a token; set DASHBOARD_TOKEN'
        : 'only this machine can see the dashboard; set DASHBOARD_TOKEN to allow others';
      return { status: 403, text };
    }
    const named =
      headers['x-dashboard-token'] ?? /^Bearer (.+)$/.exec(headers.authorization ?? '')?.[1];
    const shown = given ?? String(named ?? '');
    if (isSame(shown, token)) return null;
    const text =
      'the token is missing or wrong; open the complete address that npm start printed, including the part after #';
    return { status: 401, text };
  }

  #fromElsewhere({ headers }: IncomingMessage): Denial | null {
    const { origin, host = '' } = headers;
    const site = headers['sec-fetch-site'];
    if (origin !== undefined && origin !== `http://${host}` && origin !== `https://${host}`) {
      return ELSEWHERE;
    }
    // Another page may link to this one, but its scripts may not send requests to it.
    const isVisit = headers['sec-fetch-mode'] === 'navigate';
    return site === 'cross-site' && !isVisit ? ELSEWHERE : null;
  }

  /**
   * A name must be configured, because a foreign name server can make any name point to this machine (DNS rebinding).
   * That is not possible with an IP address.
   */
  #isOurName(name: string): boolean {
    if (this.#config.hosts.includes(name)) return true;
    return isIP(name) !== 0 && (isLoopback(name) || !this.#isPrivate);
  }
}

const ELSEWHERE: Denial = {
  status: 403,
  text: 'the request comes from another web page; only the dashboard of this proxy may send it',
};

/** Without port and brackets, in lower case. */
function hostOf(header: string): string {
  return header
    .toLowerCase()
    .replace(/:\d+$/, '')
    .replace(/^\[|\]$/g, '');
}

/** Takes the same time for every wrong token of the right length, so that the time reveals nothing. */
function isSame(shown: string, token: string): boolean {
  const [one, other] = [Buffer.from(shown), Buffer.from(token)];
  return one.length === other.length && timingSafeEqual(one, other);
}
