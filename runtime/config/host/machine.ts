/**
 * Reads the name and the addresses of this machine. A node finds its entry in NODES by them,
 * so all hosts can share one .env.
 */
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

/**
 * Returns whether an address or a name means this machine. Names are compared without DNS, and either
 * may lack its domain.
 */
export function isOwnHost({ name, addresses }: Machine, host: string): boolean {
  if (isLoopback(host)) return true;
  if (isIP(host) !== 0)
    return addresses.some((address) => normalizeAddress(address) === normalizeAddress(host));
  const [hostLabels, ownLabels] = [splitLabels(host), splitLabels(name)];
  return hostLabels.every((label, index) => label === (ownLabels[index] ?? label));
}

/** Lists the addresses for an error message, without link-local ones: `172.31.0.11, 10.0.0.5`. */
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
    // Listing the interfaces needs a netlink socket, which sandboxes such as systemd's RestrictAddressFamilies forbid.
    return readLocalRoutes();
  }
}

/** Returns the IPv4 addresses that Linux routes to this machine itself. */
function readLocalRoutes(): readonly string[] {
  const routes = readSystemFile('/proc/self/net/fib_trie');
  return [...new Set(routes.match(/[\d.]+(?=\s+\/32 host LOCAL)/g))];
}

/** Reads a file in /proc or /sys. Returns an empty text if that fails, as it does on systems other than Linux. */
export function readSystemFile(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

export function isAlive(processId: number): boolean {
  try {
    // Signal 0 is not delivered. It only tests that the process exists.
    process.kill(processId, 0);
    return true;
  } catch (error) {
    // The process exists, but belongs to another user.
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
