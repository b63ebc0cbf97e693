/**
 * Decides when a node refuses a peer that is not a member, and when a node believes that it was removed itself.
 *
 * There is no list of removed ids, because `member replace` uses an id again. And a node whose log is behind
 * must accept a leader or a candidate that it does not know as a member (Raft dissertation, section 4.1).
 * So only a node with a working leader refuses peers that are not members. Against a host that lies,
 * only revocation helps (docs/tls.md#a-host-was-stolen).
 */
import { isMember, isQuorum, type NodeId, type Raft } from '#core/raft/index.js';
import { shellQuote } from '#core/text/shell-quote.js';

export interface PeerRefusal {
  /** A sentence with the cause and the remedy. */
  readonly message: string;
  /** True if the refusing node leads, and the peer is not a member of its cluster. */
  readonly isRemoval: boolean;
}

/**
 * Returns why this node refuses a peer that is not a member, or null if this node must accept the peer. `isCurrent`
 * says that this node leads a majority that answers, or keeps up with its leader. `address` is empty if the peer has
 * named no address.
 */
export function checkMembership(
  raft: Raft,
  isCurrent: boolean,
  peer: NodeId,
  address: string,
): PeerRefusal | null {
  if (!isCurrent || peer === raft.leader || isMember(raft.membership, peer)) return null;
  // A new leader may still undo a removal that is not committed.
  if (isMember(raft.membershipAt(raft.commitIndex), peer)) return null;
  const isRemoval = raft.role === 'leader';
  const source = isRemoval ? '' : ', as far as this follower knows';
  const where = address === '' ? '' : `=${address}`;
  const message = `node ${peer} is not a member of this cluster${source}; to add it, run: relevo member add ${shellQuote(`${peer}${where}`)}`;
  return { message, isRemoval };
}

/**
 * Returns the leader's message if this node was removed, or null. Any peer can claim to lead,
 * so a majority of the other voters must refuse this node too. `answers` has the last answer of each peer,
 * which is null if the peer accepted this node.
 */
export function findRemoval(
  answers: ReadonlyMap<NodeId, PeerRefusal | null>,
  otherVoters: readonly NodeId[],
): string | null {
  const refusals = otherVoters.flatMap((voter) => answers.get(voter) ?? []);
  if (!isQuorum(refusals.length, otherVoters.length)) return null;
  return refusals.find(({ isRemoval }) => isRemoval)?.message ?? null;
}
