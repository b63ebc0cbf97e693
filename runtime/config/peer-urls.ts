/** etcd's API knows a member by its peer URLs, and Relevo by an address as in NODES. This converts between them. */
import { parseNodeAddress, formatNodeAddress, PEER_PORT_OFFSET } from './node-list.js';
import { endpointText } from './parsers.js';

export interface MemberAddress {
  /** As in NODES; empty: unknown. */
  readonly address: string;
  /** As an operator gave them; empty: none were given. */
  readonly peerUrls: readonly string[];
}

const HOST_AND_PORT =
  /^https?:\/\/(?:[^\s/?#@]*@)?(?:\[([^\s/\]]+)\]|([^\s/?#:[\]]*)):(\d*)(?:[?#]\S*)?$/;
const SOCKET = /^unixs?:\S*$/;

/** The URLs of a new member as etcd stores them: trimmed and sorted. Null unless there are some, and all are valid. */
export function normalizePeerUrls(given: readonly string[]): string[] | null {
  const urls = given.map((url) => url.trim().replace(/^\w+:/, (scheme) => scheme.toLowerCase()));
  const areValid = urls.every((url) => HOST_AND_PORT.test(url) || SOCKET.test(url));
  return areValid && urls.length > 0 ? urls.sort() : null;
}

/** The URLs that were given, or else the one that follows from the address. */
export function listPeerUrls({ address, peerUrls }: MemberAddress, scheme: string): string[] {
  if (peerUrls.length > 0) return [...peerUrls];
  const parsed = parseNodeAddress(address);
  return parsed === null ? [] : [`${scheme}://${endpointText(parsed.host, parsed.peerPort)}`];
}

/** An address has no scheme, so it matches both. */
export function hasAnyUrl(member: MemberAddress, urls: readonly string[]): boolean {
  const own = [...listPeerUrls(member, 'http'), ...listPeerUrls(member, 'https')];
  return urls.some((url) => own.includes(url));
}

/**
 * The address of a node with the default distance between its ports. Empty if the URLs do not show one that is free: then the
 * cluster learns it when the node connects.
 */
export function addressFromUrls(
  [url = '']: readonly string[],
  others: readonly MemberAddress[],
): string {
  const [, inBrackets, name = '', digits = ''] = HOST_AND_PORT.exec(url) ?? [];
  const [host, peerPort] = [inBrackets ?? name, Number(digits)];
  const port = peerPort - PEER_PORT_OFFSET;
  const address = formatNodeAddress({ host, port, peerPort });
  const isTaken = others
    .flatMap((other) => parseNodeAddress(other.address) ?? [])
    .some(
      (other) =>
        other.host === host &&
        [other.port, other.peerPort].some((each) => each === port || each === peerPort),
    );
  return port > 0 && !isTaken && parseNodeAddress(address) !== null ? address : '';
}
