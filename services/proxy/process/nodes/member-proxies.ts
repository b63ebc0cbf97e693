/**
 * Decides which proxy speaks for which member. etcd's tools assume that one address is one member: they look a member
 * up by its address, and ask each address whether it leads. So a proxy whose host is the host of exactly one member
 * speaks for that member. A proxy beside a removed member is in no row, and does not lead: a script that retires its
 * host would otherwise find it in the row of a healthy member. Any other proxy is listed with all members, and speaks
 * for the leader.
 *
 * Hosts are compared as text, so that all proxies give the same list, whatever their DNS says.
 */
import type { MemberDescription } from '#proto/generated/messages.js';
import {
  formatNodeAddress,
  parseNodeAddress,
  type NodeAddress,
} from '#runtime/config/node-list.js';
import { hostOf } from '#runtime/text/addresses.js';

type Members = readonly MemberDescription[];

/**
 * Adds the nodes of the setting NODES that are no longer members, unless a member has their host. They have no name,
 * like a member that has never started.
 */
export function withRemovedNodes(members: Members, nodes: readonly NodeAddress[]): Members {
  const hosts = members.map(({ address }) => parseNodeAddress(address)?.host);
  const removed = nodes
    .filter(({ id, host }) => !hosts.includes(host) && members.every((each) => each.id !== id))
    .map((node) => ({
      id: node.id,
      name: '',
      address: formatNodeAddress(node),
      peerUrls: [],
      isLearner: false,
    }));
  return [...members, ...removed];
}

function findMemberBeside(endpoint: string, members: Members): MemberDescription | null {
  const host = hostOf(endpoint);
  const [first, second] = members.filter(({ address }) => parseNodeAddress(address)?.host === host);
  return second === undefined ? (first ?? null) : null;
}

/** Returns those of `endpoints`, the `host:port` of all proxies, that etcd's list of members shows for `member`. */
export function listEndpointsOf(
  member: MemberDescription,
  members: Members,
  endpoints: readonly string[],
): readonly string[] {
  // As in etcd, a member that has never started has no name and no client URLs.
  if (member.name === '') return [];
  const select = ({ id }: MemberDescription): string[] =>
    endpoints.filter((endpoint) => (findMemberBeside(endpoint, members)?.id ?? id) === id);
  // etcd's Go client takes its endpoints only from started voters, and must not be left without any.
  const hasVoterWithProxy = members.some(
    (each) => each.name !== '' && !each.isLearner && select(each).length > 0,
  );
  return hasVoterWithProxy ? select(member) : endpoints;
}

/** Finds the member for which this proxy speaks. */
export class OwnMember {
  readonly #isOwnHost: (host: string) => Promise<boolean>;
  /** This proxy's entry in the list of proxies. It is kept, because finding it may need DNS. */
  #endpoint: string | undefined;

  constructor(isOwnHost: (host: string) => Promise<boolean>) {
    this.#isOwnHost = isOwnHost;
  }

  /** Resolves with null if this proxy runs beside no single member. */
  async find(members: Members, endpoints: readonly string[]): Promise<MemberDescription | null> {
    const candidates = endpoints.filter((each) => findMemberBeside(each, members) !== null);
    // The first match wins, so that the slow lookup of a dead host's name delays nothing.
    if (candidates.length > 0)
      this.#endpoint ??= await Promise.any(candidates.map(this.#requireOwn)).catch(() => undefined);
    return this.#endpoint === undefined ? null : findMemberBeside(this.#endpoint, members);
  }

  readonly #requireOwn = async (endpoint: string): Promise<string> => {
    if (await this.#isOwnHost(hostOf(endpoint))) return endpoint;
    throw new Error(`${endpoint} is another proxy`);
  };
}
