/**
 * Decides which large responses get memory, and which must wait. limits/unread-responses.ts runs the reads accordingly.
 * A client gets a response as one message, so the proxy holds all of it until the client has read it.
 *
 * Responses share a pool. One more response at a time has the *overflow slot*, and may have any size. A read that gets
 * neither frees all that it holds, waits, and then starts again. So no read waits while it holds memory, and reads
 * can't deadlock.
 */

const MIB = 1024 * 1024;

/** A response up to this size never waits. The server counts it as memory of its connection. */
export const SMALL_BYTES_MAX = 256 * 1024;

export interface ResponseLimits {
  readonly poolBytes: number;
  /** The share of the pool for one client address. */
  readonly addressBytes: number;
  /** The share for a connection with several responses. A single response may take the whole share of its address. */
  readonly connectionBytes: number;
}

/** The limits are nested, so that one address or one connection that never reads can't take all the memory. */
const RESPONSE_LIMITS: ResponseLimits = {
  poolBytes: 192 * MIB,
  addressBytes: 128 * MIB,
  connectionBytes: 48 * MIB,
};

/** The client that will read a response. */
export interface Reader {
  readonly address: string;
  /** This is absent for a connection that has only one call at a time. */
  readonly connection?: string | undefined;
}

/** The memory of one response. Only `ResponseMemory` changes it. */
export class Claim {
  /** The bytes reserved in the pool. It is 0 while the claim holds the overflow slot. */
  bytes = 0;

  constructor(readonly reader: Reader) {}
}

interface Waiter {
  readonly bytes: number;
  readonly start: () => void;
}

/** The waiting claims of one connection, the oldest first. */
type WaitQueue = Map<Claim, Waiter>;

/** Freed memory is offered to at most this many queues, so that thousands of ending reads do not block the proxy. */
const QUEUES_SCANNED_MAX = 128;

export class ResponseMemory {
  readonly #limits: ResponseLimits;
  readonly #byAddress = new Map<string, number>();
  readonly #byConnection = new Map<string, number>();
  /** The queues in the order in which they get the overflow slot. That slot is never free while a claim waits. */
  readonly #queues = new Map<string | Claim, WaitQueue>();
  #overflowHolder: Claim | null = null;
  #bytes = 0;

  constructor(limits = RESPONSE_LIMITS) {
    this.#limits = limits;
  }

  /** How much of the pool is in use. The response in the overflow slot does not count. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether memory is scarce. The server then drops the responses of clients that read nothing. */
  get isScarce(): boolean {
    return this.#queues.size > 0 || this.#bytes > this.#limits.poolBytes;
  }

  /** Whether `force` has let this address exceed the pool's size. The etcd back end then refuses its writes. */
  exceedsPool(address: string): boolean {
    return (this.#byAddress.get(address) ?? 0) > this.#limits.poolBytes;
  }

  /** Reserves memory for a response of this size. Returns false, and changes nothing, if there is no room. */
  grow(claim: Claim, bytes: number): boolean {
    if (bytes <= Math.max(claim.bytes, SMALL_BYTES_MAX) || claim === this.#overflowHolder)
      return true;
    if (this.#fits(claim, bytes)) this.#setBytes(claim, bytes);
    else if (this.#overflowHolder === null) this.#assignOverflow(claim);
    else return false;
    return true;
  }

  /** Counts a response that already exists and can't be made again, even if it exceeds the limits. */
  force(claim: Claim, bytes: number): void {
    if (!this.grow(claim, bytes)) this.#setBytes(claim, bytes);
  }

  /**
   * Frees the claim's memory, and calls `start` when the claim has `bytes` or the overflow slot, perhaps at once. With
   * Infinity, it waits for the overflow slot. `release` ends the wait.
   */
  wait(claim: Claim, bytes: number, start: () => void): void {
    const key = queueKey(claim);
    this.#queues.set(
      key,
      (this.#queues.get(key) ?? new Map<Claim, Waiter>()).set(claim, { bytes, start }),
    );
    this.#free(claim);
  }

  release(claim: Claim): void {
    const wasWaiting = this.#queues.size > 0 && this.#dequeue(claim);
    if (wasWaiting || claim.bytes > 0 || claim === this.#overflowHolder) this.#free(claim);
  }

  /** Frees the claim's memory, and starts the waiting reads that fit now. */
  #free(claim: Claim): void {
    this.#setBytes(claim, 0);
    if (claim === this.#overflowHolder) this.#overflowHolder = null;
    const starts = this.#overflowHolder === null ? this.#passOverflow(claim.reader.address) : [];
    for (const queue of this.#queuesToScan(claim)) {
      for (const [next, { bytes, start }] of queue) {
        if (!this.#fits(next, bytes)) break;
        this.#setBytes(next, bytes);
        this.#dequeue(next);
        starts.push(start);
      }
    }
    for (const start of starts) start();
  }

  #queuesToScan(claim: Claim): WaitQueue[] {
    const queues: WaitQueue[] = [];
    for (const queue of this.#queues.values()) if (queues.push(queue) === QUEUES_SCANNED_MAX) break;
    const own = this.#queues.get(queueKey(claim));
    return own === undefined || queues.includes(own) ? queues : [...queues, own];
  }

  /**
   * Passes the overflow slot on, preferably not to `lastAddress`. Returns the new holder's `start` callback, if any.
   */
  #passOverflow(lastAddress: string): (() => void)[] {
    let next: [Claim, Waiter] | undefined;
    for (const [oldestWaiter] of this.#queues.values()) {
      const isOtherAddress = oldestWaiter?.[0].reader.address !== lastAddress;
      if (isOtherAddress || next === undefined) next = oldestWaiter;
      if (isOtherAddress) break;
    }
    if (next === undefined) return [];
    const [claim, { start }] = next;
    this.#assignOverflow(claim);
    this.#dequeue(claim);
    const key = queueKey(claim);
    const rest = this.#queues.get(key);
    // Inserting the queue again moves this connection behind all others.
    if (rest !== undefined && this.#queues.delete(key)) this.#queues.set(key, rest);
    return [start];
  }

  #assignOverflow(claim: Claim): void {
    this.#overflowHolder = claim;
    this.#setBytes(claim, 0);
  }

  #dequeue(claim: Claim): boolean {
    const queue = this.#queues.get(queueKey(claim));
    const wasWaiting = queue?.delete(claim) ?? false;
    if (queue?.size === 0) this.#queues.delete(queueKey(claim));
    return wasWaiting;
  }

  #fits({ reader: { address, connection }, bytes: held }: Claim, bytes: number): boolean {
    const { poolBytes, addressBytes, connectionBytes } = this.#limits;
    const growth = bytes - held;
    const connectionHeld =
      connection === undefined ? held : (this.#byConnection.get(connection) ?? 0);
    return (
      this.#bytes + growth <= poolBytes &&
      (this.#byAddress.get(address) ?? 0) + growth <= addressBytes &&
      // The connection's limit does not apply if this claim is its only one with memory.
      (connectionHeld === held || connectionHeld + growth <= connectionBytes)
    );
  }

  #setBytes(claim: Claim, bytes: number): void {
    const { address, connection } = claim.reader;
    const growth = bytes - claim.bytes;
    claim.bytes = bytes;
    this.#bytes += growth;
    addToSum(this.#byAddress, address, growth);
    if (connection !== undefined) addToSum(this.#byConnection, connection, growth);
  }
}

const queueKey = (claim: Claim): string | Claim => claim.reader.connection ?? claim;

function addToSum(sums: Map<string, number>, key: string, growth: number): void {
  const sum = (sums.get(key) ?? 0) + growth;
  if (sum > 0) sums.set(key, sum);
  else sums.delete(key);
}
