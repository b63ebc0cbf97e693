/**
 * Finds the entry of NODES that describes this node, and checks the address on which a process listens.
 * The messages explain a common mistake in clouds: a public address is only forwarded to a machine,
 * so no process there can listen on it.
 */
import { isIP } from 'node:net';
import { isPublicAddress } from '#core/diagnostics/public-address.js';
import { isLoopback } from '../../tls/index.js';
import { formatAddresses, isOwnHost, type Machine } from './machine.js';
import { DEFAULT_PORT, type NodeAddress } from '../node-list.js';

/**
 * Returns the entry with this id or, without an id, the entry of this machine. Returns undefined if none can be chosen.
 */
export function findOwnEntry(
  nodes: readonly NodeAddress[],
  id: number | null,
  machine: Machine,
): NodeAddress | undefined {
  if (id !== null) return nodes.find((node) => node.id === id);
  const localNodes = nodes.filter(({ host }) => isOwnHost(machine, host));
  // The default NODES has three local nodes whose ids equal their ports. Choose the first of them.
  return localNodes.length === 1
    ? localNodes[0]
    : localNodes.find((node) => node.id === DEFAULT_PORT);
}

/** Explains why `findOwnEntry` found nothing without an id, and what to do. */
export function explainMissingEntry(nodes: readonly NodeAddress[], machine: Machine): string {
  const localNodes = nodes.filter(({ host }) => isOwnHost(machine, host)).map(({ id }) => id);
  if (localNodes.length > 0) {
    return `several of these nodes are on this machine; set NODE_ID to one of ${localNodes.join(', ')}`;
  }
  const hosts = nodes.map(({ host }) => host);
  const remedy = hosts.every((host) => isIP(host) !== 0)
    ? addressRemedy(hosts)
    : 'if you use host names, set NODE_ID to say which node this is';
  return `none of these is an address of this machine (${formatAddresses(machine)}); ${remedy}`;
}

/**
 * Returns an error message if NODE_ID selects the entry of another machine, although this machine has an entry. That
 * happens when a .env is copied from another host. Returns null otherwise.
 */
export function checkCopiedId(
  { host }: NodeAddress,
  nodes: readonly NodeAddress[],
  machine: Machine,
): string | null {
  const local = nodes.find((node) => !isLoopback(node.host) && isOwnHost(machine, node.host));
  if (local === undefined || isIP(host) === 0 || isOwnHost(machine, host)) return null;
  return (
    `that is the node at ${host}, but this machine is ${local.host}, which is node ${local.id} in NODES; ` +
    `if NODES is the same on all hosts, set NODE_ID=${local.id}`
  );
}

/** Returns an error message if the node cannot listen on the address of its entry, and otherwise null. */
export function checkEntryAddress({ id, host }: NodeAddress, machine: Machine): string | null {
  if (isIP(host) === 0 || isOwnHost(machine, host)) return null;
  return (
    `this is node ${id} (NODE_ID), but ${host} is not an address of this machine (${formatAddresses(machine)}); ` +
    `${addressRemedy([host])}. If NAT or a container forwards that address to this machine, set HOST=0.0.0.0`
  );
}

/** Returns an error message if `host` is a public address that this machine does not have, and otherwise null. */
export function checkListenAddress(host: string, machine: Machine): string | null {
  if (!isPublicAddress(host) || isOwnHost(machine, host)) return null;
  return `this machine cannot listen on a public address that is only forwarded to it; use its private address (${formatAddresses(machine)})`;
}

/**
 * Returns the default of HOST. A name may resolve to another address on its own machine than on the others (Debian maps
 * it to 127.0.1.1), so a node with a name listens on all addresses.
 */
export function defaultListenAddress({ host }: NodeAddress): string {
  if (isIP(host) !== 0) return host;
  return isLoopback(host) ? '127.0.0.1' : '0.0.0.0';
}

function addressRemedy(hosts: readonly string[]): string {
  const found = hosts.find(isPublicAddress);
  return found === undefined
    ? 'correct NODES, and use the same list on all hosts'
    : `${found} is a public address. Use the private addresses, in the same list on all hosts`;
}
