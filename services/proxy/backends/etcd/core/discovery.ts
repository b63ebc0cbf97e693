/** Decides which connections a proxy needs, from the list of the members that etcd gives. */
import type { Int64 } from '../../../../../core/protobuf/index.js';

export interface Connection {
  /** Its id for the router. */
  readonly node: number;
  /** `host:port`. */
  readonly address: string;
  /** The member that has answered there; undefined: none has yet. */
  readonly memberId: Int64 | undefined;
  /** `new`: its first attempt has not ended. */
  readonly state: 'new' | 'up' | 'down';
}

export interface ListedMember {
  readonly id: Int64;
  /** Where it answers clients, as `host:port`; none if it has never started. */
  readonly addresses: readonly string[];
}

export interface Changes {
  readonly close: readonly number[];
  readonly dial: readonly string[];
}

/**
 * An address in BACKEND may be another name for a member, and only its answer shows which. So a listed address is dialled only
 * for a member that no connection reaches, and the connections that turn out to be needless are closed.
 */
export function changesFor(
  connections: readonly Connection[],
  members: readonly ListedMember[],
): Changes {
  const reaching = (id: Int64): Connection | undefined =>
    connections.find(({ memberId, state }) => memberId === id && state === 'up');
  const missing = members.filter(({ id }) => reaching(id) === undefined);
  const isNeedless = ({ node, memberId, state }: Connection): boolean => {
    if (memberId === undefined) return state === 'down' && missing.length === 0;
    return (
      !members.some(({ id }) => id === memberId) || (reaching(memberId)?.node ?? node) !== node
    );
  };
  const kept = connections.filter((each) => !isNeedless(each));
  const close = connections.filter(isNeedless).map(({ node }) => node);
  if (kept.some(({ state }) => state === 'new')) return { close, dial: [] };
  const dial = missing
    .filter(({ id }) => !kept.some(({ memberId }) => memberId === id))
    .filter(({ addresses }) => !kept.some(({ address }) => addresses.includes(address)))
    .flatMap(({ addresses }) => addresses.slice(0, 1));
  return { close, dial: [...new Set(dial)] };
}
