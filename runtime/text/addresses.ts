/** The one parser of addresses, for the settings, the commands and the library. */
import { isIPv6 } from 'node:net';

export const PORT_MAX = 65_535;
/** The port of a proxy, and etcd's port for clients. */
const CLIENT_PORT = 2379;

interface Endpoint {
  /** A name or an IP address, without brackets. */
  readonly host: string;
  readonly port: number;
}

/** Parses `host` or `host:port`. An IPv6 address needs brackets before a port. Returns null if the text is invalid. */
export function parseEndpoint(text: string, defaultPort = CLIENT_PORT): Endpoint | null {
  if (isIpv6(text)) return { host: text, port: defaultPort };
  const [, inBrackets, name = '', digits] =
    /^(?:\[(.+)\]|([^:]+))(?::(\d{1,5}))?$/.exec(text) ?? [];
  const [host, port] = [inBrackets ?? name, Number(digits ?? defaultPort)];
  // A bare number is probably a port whose host is missing.
  return isHost(host) && !/^\d+$/.test(text) && port >= 1 && port <= PORT_MAX
    ? { host, port }
    : null;
}

/** Returns what `parseEndpoint` accepts as `host:port`, and otherwise null. */
export function normalizeEndpoint(text: string, defaultPort?: number): string | null {
  const endpoint = parseEndpoint(text, defaultPort);
  return endpoint && endpointText(endpoint.host, endpoint.port);
}

/** Like `normalizeEndpoint`. A client may also give only a port for this machine, or a URL, as with etcdctl. */
export function normalizeClientEndpoint(text: string): string | null {
  if (/^\d+$/.test(text)) return normalizeEndpoint(`127.0.0.1:${text}`);
  return normalizeEndpoint(text.replace(/^https?:\/\/|\/$/g, ''));
}

/** Formats `host:port`, with brackets around an IPv6 address. */
export function endpointText(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Returns the host of a valid `host:port`, without brackets. */
export function hostOf(endpoint: string): string {
  return parseEndpoint(endpoint)?.host ?? endpoint;
}

export function isHost(text: string): boolean {
  // The pattern of a name also fits an IPv4 address.
  return /^[a-z0-9]([a-z0-9._-]{0,252}[a-z0-9])?\.?$/i.test(text) || isIpv6(text);
}

/** Node's own test takes 5 ms at its first calls, which a short command notices. Each such address has two colons. */
function isIpv6(text: string): boolean {
  return text.indexOf(':') !== text.lastIndexOf(':') && isIPv6(text);
}
