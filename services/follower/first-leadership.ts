/**
 * Decides when a node that was started with `npm run leader` asks for the leadership. Like every node, it starts as a
 * follower. `Replica` then campaigns, or asks the current leader for a transfer.
 *
 * The node records the request in its identity file before it asks. So it does not ask again after a restart, which
 * would cause a second failover.
 */
import { isQuorum, type NodeId, type Raft } from '#core/raft/index.js';
import type { Identity } from '#core/storage/index.js';

const RETRIES_MAX = 3;
const RETRY_MS = 500;

export class FirstLeadership {
  readonly #identity: Identity;
  #isDue = false;
  #retriesLeft = 0;
  #retryAt = Infinity;

  constructor(identity: Identity) {
    this.#identity = identity;
  }

  /**
   * Returns the identity to save, once, as soon as a request can succeed. Otherwise it returns null. Without a leader,
   * the node must have a vote, and reach a majority. With a leader, the node must be ready to lead.
   */
  poll(
    raft: Pick<Raft, 'role' | 'leader' | 'membership' | 'isMuted'>,
    isReady: boolean,
    reachablePeers: Pick<ReadonlySet<NodeId>, 'has'>,
  ): Identity | null {
    if (this.#isDue) return null;
    const { role, leader, membership, isMuted } = raft;
    if (leader === null) {
      const { voters } = membership;
      const peers = voters.filter((id) => id !== this.#identity.nodeId && reachablePeers.has(id));
      const reachableWithSelf = peers.length + 1;
      this.#isDue = !isMuted && isQuorum(reachableWithSelf, voters.length);
    } else {
      this.#isDue = role === 'leader' || isReady;
    }
    return this.#isDue ? { ...this.#identity, askedToLead: true } : null;
  }

  /** Call it when the identity is on disk, and the node sends its first request. */
  onRequested(now: number): void {
    this.#retriesLeft = RETRIES_MAX;
    this.#retryAt = now + RETRY_MS;
  }

  /**
   * Returns whether to ask again now, and counts that retry. Call it after each event. A request can fail because the
   * other nodes have a leader that this node does not know yet, or because the connection to the leader is not open
   * yet.
   */
  takeRetry({ role, leader }: Pick<Raft, 'role' | 'leader'>, now: number): boolean {
    if (role === 'leader') this.#retriesLeft = 0;
    if (this.#retriesLeft === 0 || leader === null || now < this.#retryAt) return false;
    this.#retriesLeft -= 1;
    this.#retryAt = now + RETRY_MS;
    return true;
  }
}
