/**
 * Compares the state of this node with the state of the other nodes, for `divergence-guard.ts`. The snapshots of one
 * index have the same bytes on all nodes, so the checksum of the file serves as a hash of the state at no extra cost.
 * Each node sends its newest hashes to all members, and verifies only its own state. The leader has no special role,
 * because the leader's state may be wrong too.
 */
import { type Membership, type NodeId, allMembers, isQuorum } from '#core/raft/index.js';
import type { SnapshotHash } from '#core/storage/index.js';
import { check, checkEqual } from '#core/invariants/checks.js';

/** The state of this node differs from the state of another node. */
export interface Difference {
  /** The index of the snapshot that differs. */
  readonly index: number;
  /** Whether a majority of the voters agree on another hash. Without a majority, it is unknown which state is wrong. */
  readonly isOutvoted: boolean;
  /** The nodes of that majority, or, without a majority, all nodes with a different hash. */
  readonly others: readonly NodeId[];
}

/**
 * How many hashes a node keeps. Nodes write their snapshots at different times, and a slow node skips some snapshots.
 */
const HASHES_KEPT = 8;

export class StateCheck {
  readonly #self: NodeId;
  /** The snapshot hashes of each node, including this node. Each list has the newest hash first. */
  readonly #hashesByNode = new Map<NodeId, readonly SnapshotHash[]>();
  /** The peers that were sent the current hashes of this node. */
  readonly #sentTo = new Set<NodeId>();
  /** The membership of the last comparison, or null if there are new hashes. */
  #comparedMembership: Membership | null = null;
  #difference: Difference | null = null;
  #agreedIndex = 0;

  /** `snapshot` is the hash of the snapshot from which the node starts, if any. */
  constructor(self: NodeId, snapshot: SnapshotHash | null) {
    this.#self = self;
    if (snapshot !== null) this.onSaved(snapshot);
  }

  get difference(): Difference | null {
    return this.#difference;
  }

  /** The index of the newest snapshot at which a majority of the voters had the hash of this node, or 0. */
  get agreedIndex(): number {
    return this.#agreedIndex;
  }

  /** The index of the newest snapshot that any node has reported, or 0. */
  get newestIndex(): number {
    return Math.max(0, ...[...this.#hashesByNode.values()].map(([newest]) => newest?.index ?? 0));
  }

  get #ownHashes(): readonly SnapshotHash[] {
    return this.#hashesByNode.get(this.#self) ?? [];
  }

  /** Records the hash of a snapshot that this node has written. */
  onSaved(snapshot: SnapshotHash): void {
    this.receiveHashes(this.#self, [snapshot, ...this.#ownHashes]);
    this.#sentTo.clear();
  }

  /**
   * Records the hash of the leader's snapshot. That snapshot has replaced the state, so the earlier hashes no longer
   * count.
   */
  onInstalled(snapshot: SnapshotHash): void {
    this.#hashesByNode.delete(this.#self);
    this.#difference = null;
    this.onSaved(snapshot);
  }

  receiveHashes(node: NodeId, hashes: readonly SnapshotHash[]): void {
    this.#hashesByNode.set(node, hashes.slice(0, HASHES_KEPT));
    this.#comparedMembership = null;
  }

  /** Makes `sendHashes` send to this peer again, because the peer may have restarted or missed a message. */
  resendTo(peer: NodeId): void {
    this.#sentTo.delete(peer);
  }

  /** Sends the hashes to each member that lacks them. `send` returns false if the message was not sent. */
  sendHashes(
    membership: Membership,
    send: (to: NodeId, hashes: readonly SnapshotHash[]) => boolean,
  ): void {
    if (this.#ownHashes.length === 0) return;
    for (const peer of allMembers(membership)) {
      if (peer === this.#self || this.#sentTo.has(peer)) continue;
      if (send(peer, this.#ownHashes)) this.#sentTo.add(peer);
    }
  }

  /** Updates `difference` and `agreedIndex`. */
  compare(membership: Membership): void {
    if (membership === this.#comparedMembership) return;
    this.#comparedMembership = membership;
    const members = allMembers(membership);
    // A removed node may return with an empty disk.
    for (const node of this.#hashesByNode.keys()) {
      if (node !== this.#self && !members.includes(node)) this.#hashesByNode.delete(node);
    }
    this.#difference = this.#findNewestDifference(membership);
  }

  /**
   * Searches from the newest snapshot back to a snapshot on whose hash a majority agrees. A mismatch without a majority
   * is "undecided".
   */
  #findNewestDifference({ voters }: Membership): Difference | null {
    const isMajority = (nodes: readonly NodeId[]): boolean =>
      isQuorum(nodes.filter((node) => voters.includes(node)).length, voters.length);
    let undecided: Difference | null = null;
    for (const { index, hash } of this.#ownHashes) {
      const groups = this.#nodesByHash(index);
      if (isMajority(groups.get(hash) ?? [])) {
        this.#agreedIndex = index;
        return undecided;
      }
      groups.delete(hash);
      const majority = [...groups.values()].find(isMajority);
      if (majority !== undefined) return { index, isOutvoted: true, others: majority };
      const others = [...groups.values()].flat();
      if (others.length > 0) undecided ??= { index, isOutvoted: false, others };
    }
    // No snapshot has a majority, perhaps because peers are down. A node that was outvoted before stays outvoted.
    return this.#difference?.isOutvoted === true ? this.#difference : undecided;
  }

  #nodesByHash(index: number): Map<number, NodeId[]> {
    const groups = new Map<number, NodeId[]>();
    for (const [node, hashes] of this.#hashesByNode) {
      const found = hashes.find((each) => each.index === index);
      if (found !== undefined) groups.set(found.hash, [...(groups.get(found.hash) ?? []), node]);
    }
    return groups;
  }

  checkInvariants(snapshotIndex: number | undefined): void {
    checkEqual(
      'a node compares the hash of its newest snapshot',
      this.#ownHashes[0]?.index,
      snapshotIndex,
    );
    for (const { length } of this.#hashesByNode.values())
      check('a node keeps only the newest hashes', length <= HASHES_KEPT);
  }
}

export function describeDifference({ index, isOutvoted, others }: Difference): string {
  const nodes = [...others].sort((a, b) => a - b).join(', ');
  const from = isOutvoted
    ? `the majority (nodes ${nodes}), so it serves no clients`
    : `node ${nodes}`;
  return `its data at index ${index} differs from that of ${from}: see docs/runbooks.md#state-differs`;
}
