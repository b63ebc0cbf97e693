/** Counts the pending reads of each connection and of the node, so that clients can't fill the memory. */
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
  /** Only open connections with pending reads. If a connection is missing here, its reads need no answer. */
  readonly #shares = new Map<ConnectionId, Share>();
  reads = 0;
  bytes = 0;

  enter({ connection, bytes }: Read): void {
    const share = this.#shares.get(connection);
    if (share === undefined) this.#shares.set(connection, { reads: 1, bytes });
    else {
      share.reads += 1;
      share.bytes += bytes;
    }
    this.reads += 1;
    this.bytes += bytes;
  }

  /** Ends the wait of a read. Returns false if its connection is closed. */
  leave({ connection, bytes }: Read): boolean {
    const share = this.#shares.get(connection);
    if (share === undefined) return false;
    share.reads -= 1;
    share.bytes -= bytes;
    if (share.reads === 0) this.#shares.delete(connection);
    this.reads -= 1;
    this.bytes -= bytes;
    return true;
  }

  forget(connection: ConnectionId): void {
    const share = this.#shares.get(connection);
    if (share === undefined) return;
    this.reads -= share.reads;
    this.bytes -= share.bytes;
    this.#shares.delete(connection);
  }

  /** Returns which limit rejects a further read; null if it may wait. */
  refusal(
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
    if (!hasRoom(this.reads, waitingReadsMax)) {
      return `this node has QUEUE_REQUESTS ${waitingReadsMax} reads waiting`;
    }
    if (this.reads > 0 && this.bytes + bytes > waitingReadBytesMax) {
      return `this node has reads of QUEUE_BYTES ${waitingReadBytesMax} bytes waiting`;
    }
    return null;
  }
}
