/**
 * Shares the proxy's memory among large responses. A client of the API gets a response in one piece, so the proxy holds all of it,
 * from its first part until the client has read it.
 *
 * Responses share a pool. One more response at a time has the **turn**, and may have any size. A read that gets neither gives back
 * all that it holds, waits, and then begins again. So no read waits while it holds memory, and reads can't deadlock.
 */

const MIB = 1024 * 1024;

/** A response up to this size never waits. The port counts it as memory of its connection. */
export const SMALL_BYTES_MAX = 256 * 1024;

export interface ResponseLimits {
  readonly poolBytes: number;
  readonly addressBytes: number;
  /** For a connection with several responses. A single one may take the share of its address. */
  readonly connectionBytes: number;
}

/** Clients that never read can't take the whole pool from one address, nor the share of their address from one connection. */
export const RESPONSE_LIMITS: ResponseLimits = {
  poolBytes: 192 * MIB,
  addressBytes: 128 * MIB,
  connectionBytes: 48 * MIB,
};

export interface Reader {
  readonly address: string;
  /** Absent: it has one call at a time. */
  readonly connection?: string | undefined;
}

/** The memory of one response. Only `ResponseMemory` changes it. */
export class Claim {
  /** What it has of the pool. */
  bytes = 0;

  constructor(readonly reader: Reader) {}
}

interface Waiter {
  readonly bytes: number;
  readonly start: () => void;
}

/** The waiting claims of one connection, the oldest first. */
type Lane = Map<Claim, Waiter>;

/** Only so many lanes are offered free memory at a time. Else thousands of reads that end together would stop the proxy. */
const LANES_AT_ONCE = 128;

export class ResponseMemory {
  readonly #limits: ResponseLimits;
  readonly #byAddress = new Map<string, number>();
  readonly #byConnection = new Map<string, number>();
  /** In the order in which they get the turn. While there is one, the turn is taken. */
  readonly #lanes = new Map<string | Claim, Lane>();
  #turn: Claim | null = null;
  #bytes = 0;

  constructor(limits = RESPONSE_LIMITS) {
    this.#limits = limits;
  }

  /** What the pool holds. The response with the turn is not counted. */
  get bytes(): number {
    return this.#bytes;
  }

  /** True while clients that read nothing should lose their responses. */
  get isShort(): boolean {
    return this.#lanes.size > 0 || this.#bytes > this.#limits.poolBytes;
  }

  /** True if the address holds so much that it must cause no more responses that can't wait. */
  isOverdrawn(address: string): boolean {
    return (this.#byAddress.get(address) ?? 0) > this.#limits.poolBytes;
  }

  /** Makes room for a response of this size. False: there is none, and nothing has changed. */
  grow(claim: Claim, bytes: number): boolean {
    if (bytes <= Math.max(claim.bytes, SMALL_BYTES_MAX) || claim === this.#turn) return true;
    if (this.#fits(claim, bytes)) this.#count(claim, bytes);
    else if (this.#turn === null) this.#giveTurn(claim);
    else return false;
    return true;
  }

  /** For a response that exists already and can't be made again. It may exceed the limits. */
  force(claim: Claim, bytes: number): void {
    if (!this.grow(claim, bytes)) this.#count(claim, bytes);
  }

  /**
   * Releases the claim, and calls `start` when it has `bytes` or the turn, perhaps at once. `bytes` Infinity: only the turn will
   * do. `release` ends the wait.
   */
  wait(claim: Claim, bytes: number, start: () => void): void {
    const key = laneOf(claim);
    this.#lanes.set(
      key,
      (this.#lanes.get(key) ?? new Map<Claim, Waiter>()).set(claim, { bytes, start }),
    );
    this.#free(claim);
  }

  release(claim: Claim): void {
    const hasWaited = this.#lanes.size > 0 && this.#leaveLane(claim);
    if (hasWaited || claim.bytes > 0 || claim === this.#turn) this.#free(claim);
  }

  #free(claim: Claim): void {
    this.#count(claim, 0);
    if (claim === this.#turn) this.#turn = null;
    const starts = this.#turn === null ? this.#passTurn(claim.reader.address) : [];
    for (const lane of this.#nextLanes(claim)) {
      for (const [next, { bytes, start }] of lane) {
        if (!this.#fits(next, bytes)) break;
        this.#count(next, bytes);
        this.#leaveLane(next);
        starts.push(start);
      }
    }
    for (const start of starts) start();
  }

  /** The first lanes, and that of this claim. */
  #nextLanes(claim: Claim): Lane[] {
    const lanes: Lane[] = [];
    for (const lane of this.#lanes.values()) if (lanes.push(lane) === LANES_AT_ONCE) break;
    const own = this.#lanes.get(laneOf(claim));
    return own === undefined || lanes.includes(own) ? lanes : [...lanes, own];
  }

  /** Connections take turns, and another address than `last` goes first. Returns what to start. */
  #passTurn(last: string): (() => void)[] {
    let next: [Claim, Waiter] | undefined;
    for (const [first] of this.#lanes.values()) {
      const isOther = first?.[0].reader.address !== last;
      if (isOther || next === undefined) next = first;
      if (isOther) break;
    }
    if (next === undefined) return [];
    const [claim, { start }] = next;
    this.#giveTurn(claim);
    this.#leaveLane(claim);
    const key = laneOf(claim);
    const rest = this.#lanes.get(key);
    if (rest !== undefined && this.#lanes.delete(key)) this.#lanes.set(key, rest);
    return [start];
  }

  #giveTurn(claim: Claim): void {
    this.#turn = claim;
    this.#count(claim, 0);
  }

  #leaveLane(claim: Claim): boolean {
    const lane = this.#lanes.get(laneOf(claim));
    const hasWaited = lane?.delete(claim) ?? false;
    if (lane?.size === 0) this.#lanes.delete(laneOf(claim));
    return hasWaited;
  }

  #fits({ reader: { address, connection }, bytes: held }: Claim, bytes: number): boolean {
    const { poolBytes, addressBytes, connectionBytes } = this.#limits;
    const growth = bytes - held;
    const ofConnection =
      connection === undefined ? held : (this.#byConnection.get(connection) ?? 0);
    return (
      this.#bytes + growth <= poolBytes &&
      (this.#byAddress.get(address) ?? 0) + growth <= addressBytes &&
      (ofConnection === held || ofConnection + growth <= connectionBytes)
    );
  }

  #count(claim: Claim, bytes: number): void {
    const { address, connection } = claim.reader;
    const growth = bytes - claim.bytes;
    claim.bytes = bytes;
    this.#bytes += growth;
    add(this.#byAddress, address, growth);
    if (connection !== undefined) add(this.#byConnection, connection, growth);
  }
}

const laneOf = (claim: Claim): string | Claim => claim.reader.connection ?? claim;

function add(sums: Map<string, number>, key: string, growth: number): void {
  const sum = (sums.get(key) ?? 0) + growth;
  if (sum > 0) sums.set(key, sum);
  else sums.delete(key);
}
