/**
 * Keeps a busy client from delaying the writes of others. The leader handles writes in the order in which it gets them,
 * so all others would wait behind a client that sends thousands. While another client has only a few writes, a busy
 * client may have only its share at the leader, and the rest waits in the proxy. A client that is alone has no such
 * limit. Reads need none: nodes answer them faster than a client sends them.
 */

/** A client with more writes without an answer is busy. */
export const FEW_WRITES = 256;
/**
 * How many writes a busy client may have at the leader, and how many bytes any client. Less would delay the others less,
 * but the leader handles small batches less efficiently.
 */
export const SHARE_WRITES = 32;
export const SHARE_BYTES = 256 * 1024;
/** The limit applies for this time after the last answer to the other client, which may send its next write soon. */
const IDLE_MS = 100;

export class ClientWrites {
  /** Those without a result. */
  unanswered = 0;
  /** Those in flight at a node, and their size. */
  sent = 0;
  sentBytes = 0;
}

interface Client {
  readonly writes: ClientWrites;
}

export class FairShare {
  /** Clients that are not busy, and when their last write was answered; Infinity: some are not. */
  readonly #small = new Map<Client, number>();

  accepted(client: Client): void {
    const unanswered = (client.writes.unanswered += 1);
    if (unanswered === 1) this.#small.set(client, Infinity);
    else if (unanswered === FEW_WRITES + 1) this.#small.delete(client);
  }

  answered(client: Client, now: number): void {
    const unanswered = (client.writes.unanswered -= 1);
    if (unanswered === 0) this.#small.set(client, now);
    else if (unanswered === FEW_WRITES) this.#small.set(client, Infinity);
  }

  closed(client: Client): void {
    this.#small.delete(client);
  }

  /** Whether a write of this size may go to the leader now. A client that has none there may send one of any size. */
  allows(client: Client, bytes: number, now: number): boolean {
    const { sent, sentBytes } = client.writes;
    if (sent === 0) return true;
    const isFew = sent < SHARE_WRITES || this.#small.has(client);
    if (isFew && sentBytes + bytes <= SHARE_BYTES) return true;
    return !this.#hasSmallOther(client, now);
  }

  #hasSmallOther(client: Client, now: number): boolean {
    for (const [other, answeredAt] of this.#small) {
      if (other === client) continue;
      if (now - answeredAt < IDLE_MS) return true;
      this.#small.delete(other);
    }
    return false;
  }
}
