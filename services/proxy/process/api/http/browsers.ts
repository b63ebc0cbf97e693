/**
 * Keeps web pages away from the keys. The header `Origin` is not enough for that, because a browser leaves it out of
 * most GET requests:
 * - A page can give its own name the address of the proxy (DNS rebinding). So without TLS, `Host` must be a name that
 *   no stranger controls. With TLS, the browser refuses the proxy's certificate under such a name.
 * - A page can load a value as a script, a picture or a frame, with the login that the browser remembers. Over TLS and
 *   loopback, a browser marks such a request with `Sec-Fetch-Site`. Elsewhere, only its `User-Agent` shows it, which is
 *   also all that is left if nginx has replaced `Host`. In some browsers, a script may change that header.
 * - A page can ask for a prefetch or a prerender. Chromium marks that like a typed address, and the page can tell
 *   whether it has succeeded. So each is refused. If the user has typed the address, the browser then loads it again.
 * - `INERT_HEADERS` make an answer useless to a page whose request has passed all the same.
 */
import type { OutgoingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import { listAdvertised, type ProxyConfig } from '#runtime/config/index.js';
import type { HttpRequest } from '#runtime/rpc/server/http-exchange.js';
import { hostOf } from '#runtime/text/addresses.js';
import { callerNames } from '#runtime/tls/index.js';
import { checkOrigin } from '../gateway/headers.js';
import { quote } from './parameters.js';

export type BrowserConfig = Pick<
  ProxyConfig,
  'corsOrigins' | 'apiHosts' | 'endpoints' | 'host' | 'port'
>;

/** No answer is cached, run, shown as a page, or embedded in one. */
const INERT_HEADERS = {
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
  'cross-origin-resource-policy': 'same-origin',
  'content-security-policy': "sandbox; frame-ancestors 'none'",
};

const PREFLIGHT_HEADERS = {
  'access-control-allow-methods': 'GET, HEAD, PUT, POST, DELETE',
  'access-control-allow-headers':
    'authorization, content-type, if-match, if-none-match, relevo-request-id',
  'access-control-max-age': '600',
};
const EXPOSED_HEADERS = 'etag, link, relevo-code, relevo-deadline, relevo-outcome, relevo-revision';

/** The first is the standard. Older browsers mark a prefetch, a prerender or a preview with the others. */
const PURPOSE_HEADERS = ['sec-purpose', 'purpose', 'x-purpose', 'x-moz'];

const isSpeculative = ({ headers }: HttpRequest): boolean =>
  PURPOSE_HEADERS.some((name) => /^pre(fetch|render|view)/.test(String(headers[name] ?? '')));

const normalize = (name: string): string => name.toLowerCase().replace(/\.$/, '');

/**
 * The names of Docker, EC2 and Kubernetes, which nobody can register. Any device on a LAN can claim another name that
 * ends with `.local`.
 */
const PRIVATE_NAME = /\.(localhost|internal|svc|svc\.cluster\.local)$/;

export class BrowserGuard {
  /** The setting CORS. */
  readonly origins: readonly string[];
  readonly #names: ReadonlySet<string>;
  /** The last header `Host` that was allowed. Most requests have the same. */
  #allowedHost = '';

  constructor(config: BrowserConfig) {
    this.origins = config.corsOrigins ?? [];
    const advertised = listAdvertised(config, config.port).map(hostOf);
    this.#names = new Set([...advertised, ...(config.apiHosts ?? [])].map(normalize));
  }

  /** Returns why the request is refused, or null. */
  check(request: HttpRequest): string | null {
    if (isSpeculative(request))
      return 'a browser may not load keys in advance; if you have typed this address, reload it';
    return (
      this.#checkHost(request) ?? checkOrigin(request, this.origins) ?? this.#checkSite(request)
    );
  }

  /** Returns the headers that each answer to this request has. */
  headersFor({ headers: { origin }, method }: HttpRequest): OutgoingHttpHeaders {
    if (origin === undefined) return INERT_HEADERS;
    const allowed = this.origins.includes('*') ? '*' : origin;
    if (!this.origins.includes(allowed)) return INERT_HEADERS;
    return {
      ...INERT_HEADERS,
      'access-control-allow-origin': allowed,
      'access-control-expose-headers': EXPOSED_HEADERS,
      ...(method === 'OPTIONS' && PREFLIGHT_HEADERS),
    };
  }

  #checkHost({ headers: { host = '' }, socket }: HttpRequest): string | null {
    const hasTls = callerNames(socket) !== undefined;
    if (host === this.#allowedHost || hasTls) return null;
    const name = hostOf(host);
    const isOurs = this.#names.has(normalize(name)) || PRIVATE_NAME.test(normalize(name));
    if (name.includes('.') && isIP(name) === 0 && !isOurs)
      return `a web page could have given the name ${quote(name)} to this proxy; if it is yours, add it to API_HOSTS on the proxy`;
    this.#allowedHost = host;
    return null;
  }

  #checkSite({ headers }: HttpRequest): string | null {
    const { origin, host = '', 'sec-fetch-site': site, 'user-agent': agent = '' } = headers;
    // With `none`, the user has typed the address. Each browser names Gecko, but PowerShell only Mozilla.
    const mayBePage = site === undefined ? agent.includes('Gecko') : site !== 'none';
    if (origin !== undefined || !mayBePage) return null;
    // Behind a reverse proxy, a page can have the origin of the API.
    const ownOrigins = ['*', `https://${host}`, `http://${host}`];
    const mayBeOwn = site === undefined || site === 'same-origin';
    if (mayBeOwn && ownOrigins.some((each) => this.origins.includes(each))) return null;
    return 'a web page may not load or link to keys; use curl, or fetch from a page whose origin is in CORS on the proxy';
  }
}
