/**
 * Tells a peer from a process that runs on a copy of its data directory. The process that answers at the peer's address
 * is the member. "The first one wins" could lock the real node out, and "the last one wins" lets both take turns.
 *
 * A caller with another incarnation is usually the peer after a restart, whose old connection has not timed out yet. So
 * it is accepted at once, and only an answer to a later dial can show that it is a copy. Until then a copy can do
 * little: it gets no message, because nodes send only on the streams that they have dialled.
 *
 * A starting node also dials its own address, and exits if its original answers. A running node never exits for that.
 */

/** What a greeting says about its process. */
export interface PeerProcess {
  readonly storeId: string;
  readonly incarnation: string;
}

/** A supervisor may start a copy again and again, each time with a new incarnation. */
const COPIES_MAX = 16;

/** The processes that have the identity of one peer. */
export class Incarnations {
  /** The process that answered at the peer's address last. */
  #member: PeerProcess | null = null;
  /** The caller that made this node dial again. */
  #suspect: string | null = null;
  /** Each of these has called, and `#member` has answered a dial that began after that call. */
  #copies: readonly string[] = [];

  /** Notes a caller while the stream to the peer is open. Returns true if that stream must be dialled again. */
  onCall({ storeId, incarnation }: PeerProcess): boolean {
    // Another directory is no copy. `members.ts` decides which of the two is the member's.
    if (storeId !== this.#member?.storeId || incarnation === this.#member.incarnation) return false;
    this.#suspect = incarnation;
    return true;
  }

  /** Notes the process that has answered a dial. */
  onAnswer({ storeId, incarnation }: PeerProcess): void {
    if (incarnation !== this.#member?.incarnation) this.#copies = [];
    if (this.#suspect !== null && this.#suspect !== incarnation)
      this.#copies = [...this.#copies, this.#suspect].slice(-COPIES_MAX);
    this.#suspect = null;
    this.#member = { storeId, incarnation };
  }

  /** The result holds only while the stream to the peer is open. */
  isCopy({ incarnation }: PeerProcess): boolean {
    return this.#copies.includes(incarnation);
  }
}
