/**
 * What the replicated state records about each member of the cluster. With these records, nodes find a member that has
 * moved, notice a wiped disk, and agree on the quota. Raft's own membership has only the ids of the nodes.
 */
import { readList, Malformed } from './text/json-readers.js';
import * as text from './text/json-fields.js';

export interface Member {
  /**
   * The id of the member's data directory, which changes if the disk is wiped. The id is empty until the node first
   * connects.
   */
  readonly storeId: string;
  readonly name: string;
  /** `host:port` or `host:port/peerPort`, as in the setting NODES. Empty if the address is unknown. */
  readonly address: string;
  /** How much data the member can hold, in bytes of memory, or 0 if that is unknown. */
  readonly capacity: number;
  /** The URLs that an operator gave through etcd's API. They are only displayed, because nodes connect to `address`. */
  readonly peerUrls?: readonly string[];
  /**
   * True if the member was added as a voter. Such a member starts as a learner, and is promoted when it has caught up.
   */
  readonly becomesVoter?: true;
}

/** Merges an update into a record. Empty fields keep their old value, and the first `storeId` never changes. */
export function mergeMember(
  known: Member | undefined,
  { storeId, name, address, capacity, peerUrls = known?.peerUrls, becomesVoter }: Member,
): Member {
  return {
    storeId: known?.storeId || storeId,
    name: name || (known?.name ?? ''),
    address: address || (known?.address ?? ''),
    capacity: capacity || (known?.capacity ?? 0),
    ...(peerUrls !== undefined && peerUrls.length > 0 && { peerUrls }),
    ...((becomesVoter ?? known?.becomesVoter) && { becomesVoter: true }),
  };
}

/** Returns the capacity of the smallest member, in bytes, or Infinity if no capacity is known. */
export function computeQuota(members: ReadonlyMap<number, Member>): number {
  let quota = Infinity;
  for (const { capacity } of members.values()) if (capacity > 0) quota = Math.min(quota, capacity);
  return quota;
}

/** The JSON fields of a member, in the log and in a snapshot. */
export const MEMBER_FIELDS: text.FieldCodecs<Member> = {
  storeId: text.requiredString('store'),
  name: text.requiredString('name'),
  address: text.string('address'),
  capacity: text.count('capacity'),
  peerUrls: text.optional<readonly string[]>('urls', (name) => ({
    write: (urls) => `"${name}":${JSON.stringify(urls)}`,
    read: (json) => readList(json, name).map(decodeUrl),
  })),
  becomesVoter: text.optionalFlag('voter'),
};

function decodeUrl(value: unknown): string {
  if (typeof value === 'string') return value;
  throw new Malformed('has a URL that is not a string');
}
