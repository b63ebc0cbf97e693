/**
 * Converts between the two ways to locate a member: etcd's member API uses peer URLs, and Relevo uses an address as
 * in NODES. With this, `etcdctl member add` and `etcdctl member list` work on a Relevo cluster.
 */
import { parseNodeAddress, formatNodeAddress, PEER_PORT_OFFSET } from './node-list.js';
import { endpointText } from '../text/addresses.js';

export interface MemberAddress {
  /** The address in the form of NODES, or an empty text if it is not known yet. */
  readonly address: string;
  /** The URLs with which an operator added the member. The list may be empty. */
  readonly peerUrls: readonly string[];
}

/** Matches an HTTP URL without a path. The groups are an IPv6 address, any other host, and the port. */
const HOST_AND_PORT =
  /^https?:\/\/(?:[^\s/?#@]*@)?(?:\[([^\s/\]]+)\]|([^\s/?#:[\]]*)):(\d*)(?:[?#]\S*)?$/;
const SOCKET = /^unixs?:\S*$/;

/** Trims and sorts the URLs of a new member, as etcd does. Returns null if there is none, or if any is invalid. */
export function normalizePeerUrls(given: readonly string[]): string[] | null {
  const urls = given.map((url) => url.trim().replace(/^\w+:/, (scheme) => scheme.toLowerCase()));
  const areValid = urls.every((url) => HOST_AND_PORT.test(url) || SOCKET.test(url));
  return areValid && urls.length > 0 ? urls.sort() : null;
}

/** Returns the URLs that the operator gave. Without any, it builds one from the member's address. */
export function listPeerUrls({ address, peerUrls }: MemberAddress, scheme: string): string[] {
  if (peerUrls.length > 0) return [...peerUrls];
  const parsed = parseNodeAddress(address);
  return parsed === null ? [] : [`${scheme}://${endpointText(parsed.host, parsed.peerPort)}`];
}

/** Returns whether the member has one of these URLs. An address has no scheme, so it matches both http and https. */
export function hasAnyUrl(member: MemberAddress, urls: readonly string[]): boolean {
  const own = [...listPeerUrls(member, 'http'), ...listPeerUrls(member, 'https')];
  return urls.some((url) => own.includes(url));
}

/**
 * Derives the address of a new member from its first peer URL, assuming the default offset between its ports.
 * Returns an empty text if that address is invalid or one of `others` uses it. The cluster then learns the address
 * when the node connects.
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
