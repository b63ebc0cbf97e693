/**
 * The addresses that a proxy advertises in etcd's list of members. Clients such as Patroni replace their own endpoints
 * with these addresses, so a wrong one breaks a client that has already connected.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { endpointText } from '../../text/addresses.js';
import { isOwnHost, thisMachine, type Machine } from './machine.js';

interface ProxyAddress {
  readonly host: string;
  readonly port: number;
  readonly endpoints: readonly string[] | null;
}

const isWildcard = (host: string): boolean => host === '0.0.0.0' || host === '::';

/**
 * Returns the `host:port` at which clients reach a proxy. If it listens on all addresses,
 * this has the name of its host.
 */
export function proxyEndpoint(host: string, port: number): string {
  return endpointText(isWildcard(host) ? hostname() : host, port);
}

/** Returns the `host:port` of all proxies. `port` is the port that this proxy has opened. */
export function listAdvertised({ host, endpoints }: ProxyAddress, port: number): readonly string[] {
  return endpoints ?? [proxyEndpoint(host, port)];
}

/** A lookup here would prove nothing, because a machine often resolves its own name when no other machine does. */
export function warnAboutGuess({ host, port, endpoints }: ProxyAddress): string[] {
  if (endpoints !== null || !isWildcard(host)) return [];
  return [
    `with PROXY_HOST=${host}, the proxy has to guess its address, and advertises ${proxyEndpoint(host, port)} to ` +
      "etcd's clients; set PROXY_ENDPOINTS to the addresses at which clients reach the proxies",
  ];
}

/** Resolves with whether `host` leads to a process that listens on `listenHost`. Rejects if DNS fails. */
export async function listensAt(
  listenHost: string,
  host: string,
  machine: Machine = thisMachine(),
): Promise<boolean> {
  if (isIP(host) === 0 && isOwnHost(machine, host)) return true;
  // For an IP address, this asks no server.
  const addresses = await lookup(host, { all: true });
  return addresses.some(({ address }) =>
    isWildcard(listenHost) ? isOwnHost(machine, address) : address === listenHost,
  );
}
