/** The list of nodes with which a cluster forms (R9), and the cluster id that is computed from it. */
import { createHash } from 'node:crypto';
import { isIP } from 'node:net';
import { parseEndpoint, endpointText } from './parsers.js';
import type { Parser } from './setting.js';

/** The port of a node whose entry has none. */
export const DEFAULT_PORT = 6787;
/** The default peer port and HTTP port of a node: its port plus these. */
export const PEER_PORT_OFFSET = 10_000;
export const HTTP_PORT_OFFSET = 20_000;

const NODES_MAX = 9;
const NODE_ID_MAX = 2 ** 31 - 1;
const CLUSTER_ID_DIGITS = 8;

export interface NodeAddress {
  readonly id: number;
  readonly host: string;
  /** The port for clients and proxies. */
  readonly port: number;
  /** The port for the other nodes. */
  readonly peerPort: number;
}

/**
 * Each entry is `host`, `host:port` or `host:port/peerPort`. Either all entries begin with `id=`, or none: then the ids are
 * 1, 2, 3 and so on, in the order of the list.
 */
export const nodes: Parser<readonly NodeAddress[]> = {
  expected:
    `expected 1 to ${NODES_MAX} nodes, separated by commas: all as addresses, such as 10.0.0.1,10.0.0.2,10.0.0.3, or ` +
    'all as id=host:port (or id=host:port/peerPort), without duplicate ids or addresses',
  parse(text) {
    const entries = text.split(',').map((each) => each.trim());
    const hasIds = text.includes('=');
    const all = entries.map((each, at) => parseEntry(hasIds ? each : `${at + 1}=${each}`));
    const found = all.filter((each) => each !== null);
    if (found.length !== all.length || found.length > NODES_MAX) return null;
    const addresses = found.flatMap(({ host, port, peerPort }) => [
      endpointText(host, port),
      endpointText(host, peerPort),
    ]);
    if (new Set(addresses).size !== addresses.length) return null;
    if (new Set(found.map(({ id }) => id)).size !== found.length) return null;
    return found.sort((first, second) => first.id - second.id);
  },
};

/** Formats the list, sorted by id, so that equal lists have equal texts. */
export function formatNodeList(list: readonly NodeAddress[]): string {
  return list.map((node) => `${node.id}=${formatNodeAddress(node)}`).join(',');
}

/**
 * The id of a cluster that forms with these nodes, such as `relevo-1f2e3d4c`: its name, and 8 digits from the ids of
 * the nodes. Data directories keep it, so later changes of the nodes or their addresses do not change it.
 */
export function computeClusterId(clusterName: string, list: readonly NodeAddress[]): string {
  const ids = list.map(({ id }) => id).join(',');
  const hash = createHash('sha256').update(`${clusterName}\n${ids}`, 'utf8').digest('hex');
  return `${clusterName}-${hash.slice(0, CLUSTER_ID_DIGITS)}`;
}

/** A text of `formatNodeList` for people: as addresses alone, if that means the same. */
export function shortenNodeList(list: string): string {
  const hosts = list.split(',').map((entry, at) => {
    return new RegExp(`^${at + 1}=(.+):${DEFAULT_PORT}$`).exec(entry)?.[1];
  });
  return hosts.includes(undefined) ? list : hosts.join(',');
}

/** Whether two lists contradict each other. A list that only lacks members does not: it is from before they joined. */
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

/** floor(N / 2) + 1 (R8). */
export function quorumSize(nodeCount: number): number {
  return Math.floor(nodeCount / 2) + 1;
}

/** The opposite of `formatNodeList`; null if the text is not valid. */
export const parseNodeList = (text: string): readonly NodeAddress[] | null => nodes.parse(text);

/** The part of an item of the list after `id=`. */
export function formatNodeAddress({ host, port, peerPort }: Omit<NodeAddress, 'id'>): string {
  const peers = peerPort === port + PEER_PORT_OFFSET ? '' : `/${peerPort}`;
  return endpointText(host, port) + peers;
}

/** The opposite of `formatNodeAddress`; null if the text is not valid. */
export function parseNodeAddress(text: string): Omit<NodeAddress, 'id'> | null {
  const match = /^([^/]+)(?:\/(\d{1,5}))?$/.exec(text);
  const at = parseEndpoint(match?.[1] ?? '');
  if (at === null) return null;
  const peerPort = match?.[2] === undefined ? at.port + PEER_PORT_OFFSET : Number(match[2]);
  return peerPort >= 1 && peerPort <= 65_535 ? { ...at, peerPort } : null;
}

function parseEntry(text: string): NodeAddress | null {
  const match = /^(\d{1,10})=(.+)$/.exec(text);
  const address = parseNodeAddress(addDefaultPort(match?.[2] ?? ''));
  const id = Number(match?.[1]);
  return address !== null && id >= 1 && id <= NODE_ID_MAX ? { id, ...address } : null;
}

function addDefaultPort(address: string): string {
  if (isIP(address) === 6) return endpointText(address, DEFAULT_PORT);
  // A number alone is a port without its host, although it would be a valid host name.
  return /^\d+$|:\d+(?:\/\d+)?$/.test(address) ? address : `${address}:${DEFAULT_PORT}`;
}
