/** The addresses and the name of this machine. A node finds its entry in NODES by them. */
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { isLoopback } from '../../tls/index.js';

export interface Machine {
  readonly name: string;
  /** IP addresses, without those of the loopback interface. */
  readonly addresses: readonly string[];
}

export function thisMachine(): Machine {
  return { name: hostname(), addresses: readAddresses().filter((each) => !isLoopback(each)) };
}

/** Whether an address or a name means this machine. Names are compared without a lookup; one may lack the domain. */
export function isOwnHost({ name, addresses }: Machine, host: string): boolean {
  if (isLoopback(host)) return true;
  if (isIP(host) !== 0)
    return addresses.some((address) => normalizeAddress(address) === normalizeAddress(host));
  const [hostLabels, ownLabels] = [splitLabels(host), splitLabels(name)];
  return hostLabels.every((label, at) => label === (ownLabels[at] ?? label));
}

/** For error messages: `172.31.0.11, 10.0.0.5`. */
export function formatAddresses({ addresses }: Machine): string {
  return addresses.filter((each) => !each.startsWith('fe80:')).join(', ') || 'only loopback';
}

const splitLabels = (name: string): string[] => name.toLowerCase().replace(/\.$/, '').split('.');

/** An IPv6 address has many spellings, and may end with a zone (`%eth0`). */
function normalizeAddress(address: string): string {
  return isIP(address) === 6 ? new URL(`http://[${address.replace(/%.*/, '')}]`).host : address;
}

function readAddresses(): readonly string[] {
  try {
    const interfaces = Object.values(networkInterfaces()).flatMap((all) => all ?? []);
    return interfaces.map(({ address }) => address);
  } catch {
    // It needs a netlink socket, which sandboxes such as systemd's RestrictAddressFamilies forbid.
    return readLocalRoutes();
  }
}

/** The IPv4 addresses that Linux routes to this machine itself; empty if they can't be read. */
function readLocalRoutes(): readonly string[] {
  try {
    const routes = readFileSync('/proc/self/net/fib_trie', 'utf8');
    return [...new Set(routes.match(/[\d.]+(?=\s+\/32 host LOCAL)/g))];
  } catch {
    return [];
  }
}
