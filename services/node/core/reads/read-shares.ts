/**
 * Counts the pending reads of each connection (its share) and of the whole node. `ReadHandler` rejects reads
 * beyond the limits, so that clients cannot fill the memory.
 */
import type { ClientBounds } from '../replica-config.js';
import type { ConnectionId } from '../ports.js';
import { NODE_RULES, type NodeRules } from '../rules.js';

interface Read {
  readonly connection: ConnectionId;
  /** The size of the request. */
  readonly bytes: number;
}

interface Share {
  reads: number;
  bytes: number;
}

export class ReadShares {
  /** The shares of the open connections that have pending reads. The reads of any other connection need no answer. */
  readonly #shares = new Map<ConnectionId, Share>();
  #reads = 0;
  #bytes = 0;

  /** The number of pending reads of all connections. */
  get reads(): number {
    return this.#reads;
  }

  /** The total size of their requests. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Counts a read that begins to wait. */
  enter({ connection, bytes }: Read): void {
    const share = this.#shares.get(connection);
    if (share === undefined) this.#shares.set(connection, { reads: 1, bytes });
    else {
      share.reads += 1;
      share.bytes += bytes;
    }
    this.#reads += 1;
    this.#bytes += bytes;
  }

  /** Ends the wait of a read. Returns false if its connection is closed. */
  leave({ connection, bytes }: Read): boolean {
    const share = this.#shares.get(connection);
    if (share === undefined) return false;
    share.reads -= 1;
    share.bytes -= bytes;
    if (share.reads === 0) this.#shares.delete(connection);
    this.#reads -= 1;
    this.#bytes -= bytes;
    return true;
  }

  /** Stops counting the reads of a closed connection. */
  forget(connection: ConnectionId): void {
    const share = this.#shares.get(connection);
    if (share === undefined) return;
    this.#reads -= share.reads;
    this.#bytes -= share.bytes;
    this.#shares.delete(connection);
  }

  /** Returns a message if this read would exceed a limit, and otherwise null. */
  checkLimits(
    { connection, bytes }: Read,
    bounds: ClientBounds,
    { hasRoom }: NodeRules = NODE_RULES,
  ): string | null {
    const share = this.#shares.get(connection);
    const { requestsPerConnection, bytesPerConnection, waitingReadsMax, waitingReadBytesMax } =
      bounds;
    if (share !== undefined && !hasRoom(share.reads, requestsPerConnection)) {
      return `this connection has its maximum of ${requestsPerConnection} reads waiting`;
    }
    if (share !== undefined && share.bytes + bytes > bytesPerConnection) {
      return `this connection has its maximum of ${bytesPerConnection} bytes of reads waiting`;
    }
    if (!hasRoom(this.#reads, waitingReadsMax)) {
      return `this node has QUEUE_REQUESTS ${waitingReadsMax} reads waiting`;
    }
    if (this.#reads > 0 && this.#bytes + bytes > waitingReadBytesMax) {
      return `this node has reads of QUEUE_BYTES ${waitingReadBytesMax} bytes waiting`;
    }
    return null;
  }
}
