/**
 * Compares the proxy's connections with etcd's list of members, and decides which to close and which to open.
 * `EtcdMembers` calls it regularly, so that the proxy follows a change of the members without a restart.
 */
import type { Int64 } from '#core/protobuf/index.js';

export interface Connection {
  /** The router's id for this connection. */
  readonly node: number;
  /** The dialled address, as `host:port`. */
  readonly address: string;
  /** The member that has answered at this address, or undefined before the first answer. */
  readonly memberId: Int64 | undefined;
  /** A connection is `new` until its first attempt has succeeded or failed. */
  readonly state: 'new' | 'up' | 'down';
}

export interface ListedMember {
  readonly id: Int64;
  /** Its client addresses, as `host:port`. A member that has never started has no addresses. */
  readonly addresses: readonly string[];
}

/** The node ids of the connections to close, and the addresses to dial. */
export interface Changes {
  readonly close: readonly number[];
  readonly dial: readonly string[];
}

/**
 * An address in BACKEND may be another name for a member, and only the answer from that address shows which member it
 * is. So a listed address is dialled only for a member that no connection reaches, and the connections that turn out to
 * be needless are closed.
 */
export function planConnections(
  connections: readonly Connection[],
  members: readonly ListedMember[],
): Changes {
  const findConnection = (id: Int64): Connection | undefined =>
    connections.find(({ memberId, state }) => memberId === id && state === 'up');
  const missing = members.filter(({ id }) => findConnection(id) === undefined);
  const isRedundant = ({ node, memberId, state }: Connection): boolean => {
    if (memberId === undefined) return state === 'down' && missing.length === 0;
    const isRemoved = !members.some(({ id }) => id === memberId);
    const preferred = findConnection(memberId);
    return isRemoved || (preferred !== undefined && preferred.node !== node);
  };
  const kept = connections.filter((connection) => !isRedundant(connection));
  const close = connections.filter(isRedundant).map(({ node }) => node);
  // A new connection may still turn out to reach a missing member.
  if (kept.some(({ state }) => state === 'new')) return { close, dial: [] };
  const dial = missing
    .filter(({ id }) => !kept.some(({ memberId }) => memberId === id))
    .filter(({ addresses }) => !kept.some(({ address }) => addresses.includes(address)))
    .flatMap(({ addresses }) => addresses.slice(0, 1));
  return { close, dial: [...new Set(dial)] };
}
