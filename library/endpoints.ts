/** Parses the endpoints of a client. Like etcd's clients, it also accepts URLs. */
import { escapeControl, withoutSecrets } from '#core/text/safe-text.js';
import { normalizeClientEndpoint } from '#runtime/text/addresses.js';

export interface Endpoints {
  /** Each address has the form `host:port`. */
  readonly addresses: readonly string[];
  /** The scheme of the URLs among the endpoints, or null if none is a URL. */
  readonly scheme: 'http' | 'https' | null;
}

/**
 * Accepts `host`, `host:port`, only a port for this machine, or a URL with `http` or `https`. Several endpoints are
 * separated by commas, or given as a list. Throws a TypeError that names the invalid endpoint.
 */
export function parseEndpoints(endpoints: unknown): Endpoints {
  const list: unknown = typeof endpoints === 'string' ? endpoints.split(',') : endpoints;
  if (!Array.isArray(list) || list.length === 0 || !list.every(isText)) {
    throw new TypeError("give at least one endpoint as text, such as '127.0.0.1:2379'");
  }
  const texts = list.map((text) => text.trim());
  const isPlain = texts.some((text) => text.startsWith('http://'));
  const isSecure = texts.some((text) => text.startsWith('https://'));
  if (isPlain && isSecure) throw new TypeError('the endpoints mix http and https; use one of them');
  const addresses = texts.map((text) => parseAddress(text, texts));
  if (isSecure) return { addresses, scheme: 'https' };
  return { addresses, scheme: isPlain ? 'http' : null };
}

const isText = (value: unknown): value is string => typeof value === 'string';

function parseAddress(text: string, all: readonly string[]): string {
  const address = normalizeClientEndpoint(text);
  if (address === null) {
    // A password with a comma spans several endpoints, so it can be hidden only in the whole list.
    const mayHavePassword = all.some((each) => each.includes('@'));
    const safeText = escapeControl(withoutSecrets(mayHavePassword ? all.join(',') : text));
    throw new TypeError(
      `invalid endpoint '${safeText}'; expected host, host:port, https://host:port, or a port from 1 to 65535`,
    );
  }
  return address;
}
