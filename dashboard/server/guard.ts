/**
 * Decides which HTTP requests the dashboard's server allows. Another web site could send requests from the browser of
 * an authorised user (cross-site request forgery). So the guard checks the host name and the origin of a request,
 * and the API also needs a token that no other site knows. Each check returns null if the request is allowed.
 *
 * Nothing in a request shows that its viewer is local: a reverse proxy or a relay on this machine connects from
 * loopback, and can send any header. So keys, values and files always need the token.
 */
import { randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import type { DashboardConfig } from '#runtime/config/index.js';
import { hostOf } from '#runtime/text/addresses.js';
import { isLoopback } from '#runtime/tls/index.js';

const TOKEN_BYTES = 18;

export interface Denial {
  readonly status: 401 | 403 | 421;
  readonly text: string;
}

export class Guard {
  readonly #config: DashboardConfig;
  /** Whether only this machine can reach the dashboard. */
  readonly #isLoopback: boolean;
  /** DASHBOARD_TOKEN, or else a random token that lasts until the process ends. */
  readonly token: string;
  /**
   * Whether a viewer without the token may see the picture of the cluster (core/diagnostics/picture.ts). With TLS
   * nobody may, because that would bypass the check of client certificates.
   */
  readonly isPictureOpen: boolean;

  constructor(config: DashboardConfig, host: string, hasTls = false) {
    this.#config = config;
    this.#isLoopback = isLoopback(host);
    this.token = config.token ?? randomBytes(TOKEN_BYTES).toString('base64url');
    this.isPictureOpen = config.token === null && this.#isLoopback && !hasTls;
  }

  /** Checks the host name and the origin. Every request to the API must pass this. */
  checkOrigin(request: IncomingMessage): Denial | null {
    return this.checkHost(request) ?? this.#checkCrossSite(request);
  }

  /**
   * This is enough for the static files, which are public. The page then loads even if a reverse proxy has changed the
   * header Host, and can show why the API refuses it.
   */
  checkHost(request: IncomingMessage): Denial | null {
    const name = hostOf(request.headers.host ?? '').toLowerCase();
    if (!this.#isAllowedHost(name)) {
      const text = `the dashboard is not available under the name ${name.slice(0, 80) || '(none)'}; add the name to DASHBOARD_HOSTS`;
      return { status: 421, text };
    }
    return null;
  }

  checkPicture(request: IncomingMessage): Denial | null {
    return this.isPictureOpen ? null : this.checkToken(request);
  }

  checkWrite(request: IncomingMessage): Denial | null {
    if (!this.#config.control || this.#config.token === null) {
      return {
        status: 403,
        text: 'this dashboard is read-only; to allow changes, start the proxy with CONTROL=true and DASHBOARD_TOKEN',
      };
    }
    const { 'sec-fetch-site': site, origin } = request.headers;
    // `checkOrigin` allows navigations from other sites. Such a request must not change anything.
    if (origin === undefined && site !== undefined && site !== 'same-origin') return CROSS_SITE;
    return this.checkToken(request);
  }

  checkToken({ headers }: IncomingMessage): Denial | null {
    const headerValue =
      headers['x-dashboard-token'] ?? /^Bearer (.+)$/.exec(headers.authorization ?? '')?.[1];
    if (matchesToken(String(headerValue ?? ''), this.token)) return null;
    const advice =
      this.#config.token === null
        ? 'open the address that the proxy has printed at its terminal, or set DASHBOARD_TOKEN and restart the proxy'
        : 'open the complete address of the dashboard, or add #token= and the value of DASHBOARD_TOKEN';
    return { status: 401, text: `the token is missing or wrong; ${advice}` };
  }

  #checkCrossSite({ headers }: IncomingMessage): Denial | null {
    const { origin, host = '' } = headers;
    const site = headers['sec-fetch-site'];
    if (origin !== undefined && origin !== `http://${host}` && origin !== `https://${host}`) {
      return CROSS_SITE;
    }
    // Another page may link to this one, but its scripts may not send requests to it.
    const isNavigation = headers['sec-fetch-mode'] === 'navigate';
    return site === 'cross-site' && !isNavigation ? CROSS_SITE : null;
  }

  /**
   * Host names must be on the allowlist, because an attacker's DNS server can point any name at this machine (DNS
   * rebinding). IP addresses are safe from that attack.
   */
  #isAllowedHost(name: string): boolean {
    if (this.#config.hosts.includes(name)) return true;
    return isIP(name) !== 0 && (isLoopback(name) || !this.#isLoopback);
  }
}

const CROSS_SITE: Denial = {
  status: 403,
  text:
    'the request comes from another web page, or a reverse proxy has changed its header Host; ' +
    'nginx needs the line: proxy_set_header Host $http_host;',
};

/** Compares in constant time, to prevent timing attacks. */
function matchesToken(presented: string, token: string): boolean {
  const [actual, expected] = [Buffer.from(presented), Buffer.from(token)];
  return actual.length === expected.length && timingSafeEqual(actual, expected);
}
