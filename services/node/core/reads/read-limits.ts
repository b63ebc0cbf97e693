/**
 * Counts the pending reads and their bytes, for each connection and for the whole node. `ReadHandler` rejects reads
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

interface Usage {
  reads: number;
  bytes: number;
}

export class ReadLimits {
  /** An entry exists while an open connection has pending reads. */
  readonly #byConnection = new Map<ConnectionId, Usage>();
  #reads = 0;
  #bytes = 0;

  get reads(): number {
    return this.#reads;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Counts a read that begins to wait. */
  enter({ connection, bytes }: Read): void {
    const usage = this.#byConnection.get(connection);
    if (usage === undefined) this.#byConnection.set(connection, { reads: 1, bytes });
    else {
      usage.reads += 1;
      usage.bytes += bytes;
    }
    this.#reads += 1;
    this.#bytes += bytes;
  }

  /** Stops counting a read. Returns false if its connection was closed, so that `forget` has already done so. */
  leave({ connection, bytes }: Read): boolean {
    const usage = this.#byConnection.get(connection);
    if (usage === undefined) return false;
    usage.reads -= 1;
    usage.bytes -= bytes;
    if (usage.reads === 0) this.#byConnection.delete(connection);
    this.#reads -= 1;
    this.#bytes -= bytes;
    return true;
  }

  /** Stops counting the reads of a closed connection. */
  forget(connection: ConnectionId): void {
    const usage = this.#byConnection.get(connection);
    if (usage === undefined) return;
    this.#reads -= usage.reads;
    this.#bytes -= usage.bytes;
    this.#byConnection.delete(connection);
  }

  /** Returns a message if this read would exceed a limit, or null. Upper-case words in it are names of settings. */
  checkLimits(
    { connection, bytes }: Read,
    bounds: ClientBounds,
    { hasRoom }: NodeRules = NODE_RULES,
  ): string | null {
    const usage = this.#byConnection.get(connection);
    const { requestsPerConnection, bytesPerConnection, waitingReadsMax, waitingReadBytesMax } =
      bounds;
    if (usage !== undefined && !hasRoom(usage.reads, requestsPerConnection)) {
      return `this connection has its maximum of ${requestsPerConnection} reads waiting`;
    }
    // The byte limits apply only if other reads are waiting, so that one very large read can still run.
    if (usage !== undefined && usage.bytes + bytes > bytesPerConnection) {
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
