/**
 * Keeps a busy client from delaying the writes of others. The dispatcher asks it before it sends a write.
 *
 * The leader handles writes in the order of their arrival, so everybody would wait behind a client that sends
 * thousands. A client with few unanswered writes is *light*. While one is active, each other client may have only a
 * fixed *share* of writes in flight. The rest wait in the proxy. Reads need no such limit: nodes answer them faster
 * than a client sends them.
 */

/** A client with more unanswered writes than this is busy. */
export const LIGHT_WRITES_MAX = 256;
/**
 * The share: how many writes a busy client may have at the leader, and how many bytes any client may have there. A
 * smaller share would delay the others less, but the leader handles small batches less efficiently.
 */
export const SHARE_WRITES = 32;
export const SHARE_BYTES = 256 * 1024;
/** A light client counts as active for this time after its last reply, because it may soon write again. */
const ACTIVE_WINDOW_MS = 100;

export class ClientWrites {
  /** The writes that have no result yet, including those in the queue. */
  unanswered = 0;
  /** The writes that are in flight at a node, and their size. */
  sent = 0;
  sentBytes = 0;
}

interface Client {
  readonly writes: ClientWrites;
}

export class FairShare {
  /** The light clients, each with the time of its last reply. The time is Infinity while it has open writes. */
  readonly #lightClients = new Map<Client, number>();

  addWrite(client: Client): void {
    const unanswered = (client.writes.unanswered += 1);
    if (unanswered === 1) this.#lightClients.set(client, Infinity);
    else if (unanswered === LIGHT_WRITES_MAX + 1) this.#lightClients.delete(client);
  }

  finishWrite(client: Client, now: number): void {
    const unanswered = (client.writes.unanswered -= 1);
    if (unanswered === 0) this.#lightClients.set(client, now);
    else if (unanswered === LIGHT_WRITES_MAX) this.#lightClients.set(client, Infinity);
  }

  removeClient(client: Client): void {
    this.#lightClients.delete(client);
  }

  /** Whether a write of this size may go to the leader now. A client's only write in flight may have any size. */
  allows(client: Client, bytes: number, now: number): boolean {
    const { sent, sentBytes } = client.writes;
    if (sent === 0) return true;
    const isWithinCount = sent < SHARE_WRITES || this.#lightClients.has(client);
    if (isWithinCount && sentBytes + bytes <= SHARE_BYTES) return true;
    return !this.#hasOtherLightClient(client, now);
  }

  #hasOtherLightClient(client: Client, now: number): boolean {
    for (const [other, answeredAt] of this.#lightClients) {
      if (other === client) continue;
      if (now - answeredAt < ACTIVE_WINDOW_MS) return true;
      // This client has become idle. Removing it here keeps later searches short.
      this.#lightClients.delete(other);
    }
    return false;
  }
}
