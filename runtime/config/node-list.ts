/**
 * Parses and formats NODES, the list of nodes with which a cluster forms, and computes the cluster id from it.
 * Processes also exchange such lists as text, so each list has one canonical form.
 */
import { createHash } from 'node:crypto';
import { parseEndpoint, endpointText, PORT_MAX } from '../text/addresses.js';
import { parseItems } from './parsers.js';
import type { Parser } from './setting.js';

/** The port of a node whose entry has none. */
export const DEFAULT_PORT = 6787;
/** A node adds these offsets to its port to get its default peer port and HTTP port. */
export const PEER_PORT_OFFSET = 10_000;
export const HTTP_PORT_OFFSET = 20_000;

/** Returns a default port of a node. If the sum is not a port, the offset is subtracted instead. */
export function offsetPort(port: number, offset: number): number {
  return port + offset <= PORT_MAX ? port + offset : port - offset;
}

export const NODES_MAX = 9;
export const NODE_ID_MAX = 2 ** 31 - 1;
const CLUSTER_ID_DIGITS = 8;

export interface NodeAddress {
  readonly id: number;
  readonly host: string;
  /** The port for clients and proxies. */
  readonly port: number;
  readonly peerPort: number;
}

/**
 * The parser of NODES. Each entry is `host`, `host:port` or `host:port/peerPort`. Either all entries begin with `id=`,
 * or none: then the ids are 1, 2, 3 and so on, in the order of the list.
 */
export const nodes: Parser<readonly NodeAddress[]> = {
  expected:
    `expected 1 to ${NODES_MAX} nodes, separated by commas, such as 10.0.0.1,10.0.0.2,10.0.0.3. To choose the ids, ` +
    'write every node as id=host:port or id=host:port/peerPort. No id or address may appear twice',
  parse(text) {
    const hasIds = text.includes('=');
    const list = parseItems(text, (each, index) =>
      parseEntry(hasIds ? each : `${index + 1}=${each}`),
    );
    if (list === null || list.length > NODES_MAX) return null;
    const addresses = list.flatMap(({ host, port, peerPort }) => [
      endpointText(host, port),
      endpointText(host, peerPort),
    ]);
    if (new Set(addresses).size !== addresses.length) return null;
    if (new Set(list.map(({ id }) => id)).size !== list.length) return null;
    return list.sort((first, second) => first.id - second.id);
  },
};

/** Formats a list in its canonical form. The list must be sorted by id, as the parser returns it. */
export function formatNodeList(list: readonly NodeAddress[]): string {
  return list.map((node) => `${node.id}=${formatNodeAddress(node)}`).join(',');
}

/** Formats the addresses at which the nodes serve clients, for `Welcome.nodes`. */
export function formatClientAddresses(list: readonly NodeAddress[]): string {
  return list.map(({ host, port }) => endpointText(host, port)).join(',');
}

/**
 * The id of a cluster that forms with these nodes, such as `relevo-1f2e3d4c`: its name, and a hash of that name and the
 * ids of the nodes. Data directories keep it, so later changes of the nodes or their addresses do not change it.
 */
export function computeClusterId(clusterName: string, list: readonly NodeAddress[]): string {
  const ids = list.map(({ id }) => id).join(',');
  const hash = createHash('sha256').update(`${clusterName}\n${ids}`, 'utf8').digest('hex');
  return `${clusterName}-${hash.slice(0, CLUSTER_ID_DIGITS)}`;
}

/** Shortens a result of `formatNodeList` for messages: it keeps only the hosts if ids and ports are the defaults. */
export function shortenNodeList(list: string): string {
  const hosts = list.split(',').map((entry, index) => {
    return new RegExp(`^${index + 1}=(.+):${DEFAULT_PORT}$`).exec(entry)?.[1];
  });
  return hosts.includes(undefined) ? list : hosts.join(',');
}

/**
 * Returns whether two lists give one id different addresses, or one address different ids.
 * A list that only lacks members does not conflict, because it may be from before they joined.
 */
export function listsConflict(
  first: readonly NodeAddress[],
  second: readonly NodeAddress[],
): boolean {
  return first.some((node) =>
    second.some(
      (each) => (each.id === node.id) !== (formatNodeAddress(each) === formatNodeAddress(node)),
    ),
  );
}

export function quorumSize(nodeCount: number): number {
  return Math.floor(nodeCount / 2) + 1;
}

/** Parses a value of NODES, and sorts it by id. Returns null if the text is invalid. */
export const parseNodeList = (text: string): readonly NodeAddress[] | null => nodes.parse(text);

/** Formats `host:port`, followed by `/peerPort` if the peer port is not the default. */
export function formatNodeAddress({ host, port, peerPort }: Omit<NodeAddress, 'id'>): string {
  const peerPortSuffix = peerPort === offsetPort(port, PEER_PORT_OFFSET) ? '' : `/${peerPort}`;
  return endpointText(host, port) + peerPortSuffix;
}

/** Parses `host`, `host:port` or `host:port/peerPort`. Returns null if the text is invalid. */
export function parseNodeAddress(text: string): Omit<NodeAddress, 'id'> | null {
  // A peer port needs a port before it, so that a network such as 10.0.0.0/24 is not an address.
  const match = /^([^/]+)(?:(?<=:\d+)\/(\d{1,5}))?$/.exec(text);
  const endpoint = parseEndpoint(match?.[1] ?? '', DEFAULT_PORT);
  if (endpoint === null) return null;
  const peerPort =
    match?.[2] === undefined ? offsetPort(endpoint.port, PEER_PORT_OFFSET) : Number(match[2]);
  return peerPort >= 1 && peerPort <= PORT_MAX ? { ...endpoint, peerPort } : null;
}

/** Parses addresses without ids, separated by commas, into their canonical texts. Returns null if one is invalid. */
export function parseAddressList(text: string): string[] | null {
  return parseItems(text, parseNodeAddress)?.map(formatNodeAddress) ?? null;
}

function parseEntry(text: string): NodeAddress | null {
  const match = /^(\d{1,10})=(.+)$/.exec(text);
  const address = parseNodeAddress(match?.[2] ?? '');
  const id = Number(match?.[1]);
  return address !== null && id >= 1 && id <= NODE_ID_MAX ? { id, ...address } : null;
}
