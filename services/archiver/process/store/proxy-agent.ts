/**
 * Sends the SDK's requests through the proxy of HTTPS_PROXY or HTTP_PROXY, as the `aws` command does. The SDK ignores
 * these variables. The package proxy-agent combines the same libraries, but adds a JavaScript engine for PAC files.
 */
import { once } from 'node:events';
import * as http from 'node:http';
import * as https from 'node:https';
import { isIP, type Socket } from 'node:net';
import process from 'node:process';
import { Agent, type AgentConnectOpts } from 'agent-base';
import { HttpProxyAgent } from 'http-proxy-agent';
import { HttpsProxyAgent } from 'https-proxy-agent';
import { getProxyForUrl } from 'proxy-from-env';

/** The timeout closes the connection to a silent proxy, which the SDK's own timeout would leave open. */
const OPTIONS = { keepAlive: true, timeout: 10_000 };
/** Without this check, a `/` or `#` in the password would make the user's name the host. */
const PROXY_URL = /^https?:\/\/([^/?#%]|%[\da-f]{2})+\/?$/i;

export class ProxyAgent extends Agent {
  readonly #direct = { http: new http.Agent(OPTIONS), https: new https.Agent(OPTIONS) };
  readonly #proxied: { http?: http.Agent; https?: http.Agent } = {};

  connect(request: http.ClientRequest, { secureEndpoint, port }: AgentConnectOpts): http.Agent {
    const scheme = secureEndpoint ? 'https' : 'http';
    const name = [`${scheme}_proxy`, `${scheme.toUpperCase()}_PROXY`].find(
      (each) => process.env[each],
    );
    if (name === undefined || isExempt(scheme, request.host, port)) return this.#direct[scheme];

    const url = readProxyUrl(name);
    // On a reused connection, HttpProxyAgent would not rewrite the headers that the SDK has already sent to it.
    return (this.#proxied[scheme] ??= secureEndpoint
      ? new TunnelAgent(url, OPTIONS)
      : new HttpProxyAgent(url));
  }
}

class TunnelAgent extends HttpsProxyAgent<string> {
  override async connect(request: http.ClientRequest, options: AgentConnectOpts): Promise<Socket> {
    let status = 0;
    request.once('proxyConnect', ({ statusCode }: { statusCode: number }) => (status = statusCode));
    const socket = await super.connect(request, options);
    // The library would pass a refused tunnel on as an answer of S3. With the code, the request is retried.
    if (status !== 200) {
      const message = `the proxy of HTTPS_PROXY answered with ${status} for ${request.host}`;
      throw Object.assign(new Error(message), status >= 500 && { code: 'ECONNREFUSED' });
    }
    // Node.js 24 drops a socket that has unread data when a request gets it, so the handshake must end first.
    const giveUp = (): void => void socket.destroy(new Error('the TLS handshake has timed out'));
    await once(socket.once('timeout', giveUp), 'secureConnect');
    return socket.off('timeout', giveUp);
  }
}

/** As for `aws` and curl, a name in NO_PROXY includes its subdomains. The library matches only the name itself. */
function isExempt(scheme: string, host: string, port: number): boolean {
  const names = isIP(host) === 0 ? domainsOf(host) : [isIP(host) === 6 ? `[${host}]` : host];
  return names.some((name) => getProxyForUrl(`${scheme}://${name}:${port}`) === '');
}

/** Returns the host and its parent domains, each with and without a final dot, which does not change a name. */
function domainsOf(host: string): string[] {
  const labels = host.split('.').filter((label) => label !== '');
  return labels.map((_, at) => labels.slice(at).join('.')).flatMap((name) => [name, `${name}.`]);
}

/** The error does not quote the value, which may have a password. */
function readProxyUrl(name: string): string {
  const value = process.env[name] ?? '';
  const url = value.includes('://') ? value : `http://${value}`;
  if (PROXY_URL.test(url) && URL.canParse(url)) return url;
  throw new Error(
    `${name} must be a URL, such as http://USER:PASSWORD@proxy.example.com:3128; in a password, write / ? # % as %2F %3F %23 %25`,
  );
}
