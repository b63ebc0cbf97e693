import {
  flagMember,
  listMember,
  Malformed,
  optionalCount,
  textMember,
  type Members as JsonMembers,
} from './text/json-members.js';
/** What the cluster records about a member. A removed member is forgotten. */
export interface Member {
  /** Its data directory. An empty disk under a known node id has another one. Empty: the node has never connected. */
  readonly storeId: string;
  readonly name: string;
  /** `host:port` or `host:port/peerPort`, as in NODES; empty: unknown. */
  readonly address: string;
  /** How much data it can hold, in bytes of memory; 0: unknown. */
  readonly capacity: number;
  /** As an operator gave them through etcd's API. They are only listed; nodes connect to `address`. */
  readonly peerUrls?: readonly string[];
  /** It was added as a voter. The leader promotes it when it has the log. */
  readonly becomesVoter?: true;
}

/** The members by node id. */
export type Members = Map<number, Member>;

/** Texts that the member already has are left out in an update. Keeps the data directory that was recorded first. */
export function updated(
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

/** How much data the cluster may hold: as much as its smallest member. Infinity: no member has a limit. */
export function quotaOf(members: Members): number {
  let quota = Infinity;
  for (const { capacity } of members.values()) if (capacity > 0) quota = Math.min(quota, capacity);
  return quota;
}

/** Its text in the log and in a snapshot. Unknown values are left out. */
export function memberTexts(member: Member): string {
  const { storeId, name, address, capacity, peerUrls, becomesVoter } = member;
  const known = `"store":${JSON.stringify(storeId)},"name":${JSON.stringify(name)}`;
  const where = address === '' ? '' : `,"address":${JSON.stringify(address)}`;
  const size = capacity === 0 ? '' : `,"capacity":${capacity}`;
  const urls = peerUrls === undefined ? '' : `,"urls":${JSON.stringify(peerUrls)}`;
  return known + where + size + urls + (becomesVoter ? ',"voter":true' : '');
}

/** The opposite of `memberTexts`. */
export function memberTextsOf(body: JsonMembers): Member {
  return {
    storeId: textMember(body, 'store'),
    name: textMember(body, 'name'),
    address: body['address'] === undefined ? '' : textMember(body, 'address'),
    capacity: optionalCount(body, 'capacity', 0),
    ...(body['urls'] !== undefined && { peerUrls: listMember(body, 'urls').map(urlOf) }),
    ...(flagMember(body, 'voter') && { becomesVoter: true }),
  };
}

function urlOf(value: unknown): string {
  if (typeof value === 'string') return value;
  throw new Malformed('has a URL that is no text');
}
