/**
 * Limits the memory that the connections of one port hold for their open calls, whatever their number. Above the limit, the
 * address that holds the most loses its largest connection. `RequestMemory` counts the requests of these calls.
 */
import { getHeapStatistics } from 'node:v8';

/** What an open call takes without its messages, with the state of its handler. A watch in front of etcd takes the most. */
export const CALL_BYTES = 16 * 1024;
/** A response counts with at most this many unsent bytes. The handlers of larger ones have limits of their own. */
export const UNSENT_BYTES_COUNTED_MAX = 256 * 1024;
/** Stalled readers may leave this much of such larger responses unread together. */
const STALLED_BYTES_MAX = 64 * 1024 * 1024;

export interface HoldingConnection {
  /** Of its client, without the port. */
  readonly address: string;
  /** It must close now. It no longer counts. */
  evict(why: string): void;
}

export class ConnectionMemory {
  readonly #bytesMax: number;
  readonly #held = new Map<HoldingConnection, number>();
  #bytes = 0;
  #stalledBytes = 0;

  /** Default: a quarter of the memory that Node.js may use. */
  constructor(bytesMax = Math.floor(getHeapStatistics().heap_size_limit / 4)) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** True: stalled readers of large responses must lose their streams. */
  get hasTooManyStalled(): boolean {
    return this.#stalledBytes > STALLED_BYTES_MAX;
  }

  /** Notes a change of the bytes that wait for stalled readers. */
  addStalled(bytes: number): void {
    this.#stalledBytes += bytes;
  }

  /** Sets what a connection holds; 0 at its end. This may evict any connection, also this one. */
  set(connection: HoldingConnection, bytes: number): void {
    this.#count(connection, bytes);
    while (this.#bytes > this.#bytesMax) {
      const victim = this.#victim() ?? connection;
      this.#count(victim, 0);
      victim.evict(
        `the open calls at this port hold more than ${this.#bytesMax} bytes, and those of this connection hold the most; ` +
          'use more proxies, or give Node.js more memory (--max-old-space-size)',
      );
    }
  }

  #count(connection: HoldingConnection, bytes: number): void {
    this.#bytes += bytes - (this.#held.get(connection) ?? 0);
    if (bytes > 0) this.#held.set(connection, bytes);
    else this.#held.delete(connection);
  }

  #victim(): HoldingConnection | undefined {
    const byAddress = new Map<string, number>();
    for (const [{ address }, bytes] of this.#held)
      byAddress.set(address, (byAddress.get(address) ?? 0) + bytes);
    const address = largestOf(byAddress);
    return largestOf([...this.#held].filter(([each]) => each.address === address));
  }
}

function largestOf<Key>(sizes: Iterable<readonly [Key, number]>): Key | undefined {
  let largest: readonly [Key, number] | undefined;
  for (const entry of sizes) if (largest === undefined || entry[1] > largest[1]) largest = entry;
  return largest?.[0];
}
