/**
 * Limits the total memory of the open calls and unsent responses at one server port. Above the limit, it finds the client
 * address that uses the most memory, and closes that address's largest connection. `RequestMemory` limits the requests.
 */
import { getHeapStatistics } from 'node:v8';

/** The estimated memory of an open call without its messages. It covers the largest case: a watch that is proxied to etcd. */
export const CALL_BYTES = 16 * 1024;
/** At most this many unsent bytes of a response count towards the limit. Handlers limit larger responses themselves. */
export const UNSENT_BYTES_COUNTED_MAX = 256 * 1024;
/** The limit for the total size of those larger responses whose clients are stalled, that is, have stopped reading. */
const STALLED_BYTES_MAX = 64 * 1024 * 1024;

export interface HoldingConnection {
  /** The IP address of the client. */
  readonly address: string;
  /** Closes the connection at once. Its memory is already subtracted. */
  evict(reason: string): void;
}

export class ConnectionMemory {
  readonly #bytesMax: number;
  readonly #bytesByConnection = new Map<HoldingConnection, number>();
  #bytes = 0;
  #stalledBytes = 0;

  /** The default limit is a quarter of the memory that Node.js may use. */
  constructor(bytesMax = Math.floor(getHeapStatistics().heap_size_limit / 4)) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isStalledLimitExceeded(): boolean {
    return this.#stalledBytes > STALLED_BYTES_MAX;
  }

  /** `bytes` is negative for a decrease. */
  addStalledBytes(bytes: number): void {
    this.#stalledBytes += bytes;
  }

  /** Sets how many bytes a connection holds, which must be 0 at its end. This may evict any connection, also this one. */
  set(connection: HoldingConnection, bytes: number): void {
    this.#record(connection, bytes);
    while (this.#bytes > this.#bytesMax) {
      const victim = this.#chooseVictim() ?? connection;
      this.#record(victim, 0);
      victim.evict(
        `the open calls at this port hold more than ${this.#bytesMax} bytes, and those of this connection hold the most; ` +
          'use more proxies, or give Node.js more memory (--max-old-space-size)',
      );
    }
  }

  #record(connection: HoldingConnection, bytes: number): void {
    this.#bytes += bytes - (this.#bytesByConnection.get(connection) ?? 0);
    if (bytes > 0) this.#bytesByConnection.set(connection, bytes);
    else this.#bytesByConnection.delete(connection);
  }

  #chooseVictim(): HoldingConnection | undefined {
    const byAddress = new Map<string, number>();
    for (const [{ address }, bytes] of this.#bytesByConnection)
      byAddress.set(address, (byAddress.get(address) ?? 0) + bytes);
    const address = findLargest(byAddress);
    return findLargest(
      [...this.#bytesByConnection].filter(([connection]) => connection.address === address),
    );
  }
}

function findLargest<Key>(sizes: Iterable<readonly [Key, number]>): Key | undefined {
  let largest: readonly [Key, number] | undefined;
  for (const entry of sizes) if (largest === undefined || entry[1] > largest[1]) largest = entry;
  return largest?.[0];
}
