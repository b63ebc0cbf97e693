/** Which entry of NODES is this node, and on which address it listens. */
import { isIP } from 'node:net';
import { isPublicAddress } from '../../../core/diagnostics/public-address.js';
import { isLoopback } from '../../tls/index.js';
import { addressesText, isOn, type Machine } from './machine.js';
import { DEFAULT_PORT, type NodeAddress } from '../nodes.js';

/** The entry with this id; without an id, the one with an address of this machine. Undefined: there is not exactly one. */
export function ownEntry(
  nodes: readonly NodeAddress[],
  id: number | null,
  machine: Machine,
): NodeAddress | undefined {
  if (id !== null) return nodes.find((node) => node.id === id);
  const here = nodes.filter(({ host }) => isOn(machine, host));
  // The default list has three nodes on this machine. The id of the first is its port.
  return here.length === 1 ? here[0] : here.find((node) => node.id === DEFAULT_PORT);
}

/** Why `ownEntry` found nothing without an id, and the remedy. */
export function noEntryText(nodes: readonly NodeAddress[], machine: Machine): string {
  const here = nodes.filter(({ host }) => isOn(machine, host)).map(({ id }) => id);
  if (here.length > 0) {
    return `several of these nodes are on this machine; set NODE_ID to one of ${here.join(', ')}`;
  }
  const hosts = nodes.map(({ host }) => host);
  const remedy = hosts.every((host) => isIP(host) !== 0)
    ? addressRemedy(hosts)
    : 'with host names, set NODE_ID to say which node this is';
  return `none of these is an address of this machine (${addressesText(machine)}); ${remedy}`;
}

/** Null if the node can listen on the address of its entry. */
export function foreignEntryText({ id, host }: NodeAddress, machine: Machine): string | null {
  if (isIP(host) === 0 || isOn(machine, host)) return null;
  return (
    `this is node ${id} (NODE_ID), but ${host} is not an address of this machine (${addressesText(machine)}); ` +
    `${addressRemedy([host])}. If NAT or a container forwards that address to this machine, set HOST=0.0.0.0`
  );
}

/** For an address to listen on. Null unless it is a public one that a cloud only forwards to this machine. */
export function publicHostText(host: string, machine: Machine): string | null {
  if (!isPublicAddress(host) || isOn(machine, host)) return null;
  return `this is a public address, which this machine does not have itself; use its private address (${addressesText(machine)})`;
}

/**
 * The default of HOST. A name may lead to another address on its own machine than on the others (Debian maps it to
 * 127.0.1.1), so a node with a name listens on all addresses.
 */
export function listeningHost({ host }: NodeAddress): string {
  if (isIP(host) !== 0) return host;
  return isLoopback(host) ? '127.0.0.1' : '0.0.0.0';
}

function addressRemedy(hosts: readonly string[]): string {
  const found = hosts.find(isPublicAddress);
  return found === undefined
    ? 'correct NODES, and use the same list on all hosts'
    : `${found} is a public address. Use the private addresses, in the same list on all hosts`;
}
