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
  return { name: hostname(), addresses: ownAddresses().filter((each) => !isLoopback(each)) };
}

/** Whether an address or a name means this machine. Names are compared without a lookup; one may lack the domain. */
export function isOn({ name, addresses }: Machine, host: string): boolean {
  if (isLoopback(host)) return true;
  if (isIP(host) !== 0) return addresses.some((address) => canonical(address) === canonical(host));
  const [one, other] = [labelsOf(host), labelsOf(name)];
  return one.every((label, at) => label === (other[at] ?? label));
}

/** For error messages: `172.31.0.11, 10.0.0.5`. */
export function addressesText({ addresses }: Machine): string {
  return addresses.filter((each) => !each.startsWith('fe80:')).join(', ') || 'only loopback';
}

const labelsOf = (name: string): string[] => name.toLowerCase().replace(/\.$/, '').split('.');

/** An IPv6 address has many spellings, and may end with a zone (`%eth0`). */
function canonical(address: string): string {
  return isIP(address) === 6 ? new URL(`http://[${address.replace(/%.*/, '')}]`).host : address;
}

function ownAddresses(): readonly string[] {
  try {
    const interfaces = Object.values(networkInterfaces()).flatMap((all) => all ?? []);
    return interfaces.map(({ address }) => address);
  } catch {
    // It needs a netlink socket, which sandboxes such as systemd's RestrictAddressFamilies forbid.
    return addressesInRoutes();
  }
}

/** The IPv4 addresses that Linux routes to this machine itself; empty if they can't be read. */
function addressesInRoutes(): readonly string[] {
  try {
    const routes = readFileSync('/proc/self/net/fib_trie', 'utf8');
    return [...new Set(routes.match(/[\d.]+(?=\s+\/32 host LOCAL)/g))];
  } catch {
    return [];
  }
}
