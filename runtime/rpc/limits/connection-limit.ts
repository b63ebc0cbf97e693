/**
 * Limits the number of connections on a port, so that the process does not run out of file descriptors. Each connection
 * has a slot. One address may have all slots, because all clients of a load balancer share its address.
 * Idle connections have no timeout. When the port is full, a new connection evicts another one, or is rejected.
 */
import type { Socket } from 'node:net';

export interface ConnectionLimits {
  readonly connectionsMax: number;
  /** True if the limit is lower than the memory allows, because the process may not open more files. */
  readonly isCapped?: boolean;
}

/** The slot of one connection. A new connection counts as idle. */
export interface Slot {
  /**
   * Closes the connection when it is evicted. The HTTP/2 layer replaces this function with one that
   * sends the reason first.
   */
  close: (reason: string) => void;
  /** A connection is idle if it has no open call. */
  setIdle(isIdle: boolean): void;
  /** Frees the slot. Further calls do nothing. */
  leave(): void;
}

/** The connections of one address, each set with the oldest first. */
interface AddressGroup {
  readonly idle: Set<Slot>;
  readonly busy: Set<Slot>;
}

/**
 * An address with at most this many connections keeps its busy connections. So a flood cannot evict the links between
 * nodes.
 */
export const FEW_CONNECTIONS = 8;

const CONNECTIONS_PER_REJECTED = 8;
const REJECTED_MIN = 4;
const REJECTED_MAX = 64;

/**
 * Returns how many rejected connections may stay open to read their error. Further rejected connections are reset, to
 * save file descriptors.
 */
export function rejectedMaxFor(connectionsMax: number): number {
  const proportionalMax = Math.ceil(connectionsMax / CONNECTIONS_PER_REJECTED);
  return Math.max(REJECTED_MIN, Math.min(REJECTED_MAX, proportionalMax));
}

export class ConnectionLimit {
  readonly #limits: ConnectionLimits;
  readonly #groups = new Map<string, AddressGroup>();
  /** The groups, indexed by their number of connections. The last set is never empty. */
  readonly #groupsBySize: Set<AddressGroup>[] = [];
  /** The idle connections of all addresses, with the oldest first. */
  readonly #idle = new Set<Slot>();
  #size = 0;

  constructor(limits: ConnectionLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#size;
  }

  /** Returns a slot for a new connection, or an error text if the port is full and no connection can be evicted. */
  enter(address: string, close: Slot['close']): Slot | string {
    const { connectionsMax, isCapped = false } = this.#limits;
    if (this.#size >= connectionsMax) {
      const remedy = isCapped
        ? 'let this process open more files (ulimit -n)'
        : 'give this process more memory (MAX_MEMORY)';
      const reason = `this port has ${this.#size} connections, which is its limit; use another proxy or node, or ${remedy}`;
      const victim = this.#chooseVictim(address);
      if (victim === undefined) return reason;
      victim.leave();
      victim.close(reason);
    }
    return this.#add(address, close);
  }

  /**
   * Chooses a connection of the address with the most connections, so that a flood evicts itself.
   * If no address has more than FEW_CONNECTIONS, chooses the oldest idle connection.
   */
  #chooseVictim(address: string): Slot | undefined {
    const [largestGroup] = this.#groupsBySize.at(-1) ?? [];
    const [oldestIdle] = this.#idle;
    if (largestGroup === undefined || countConnections(largestGroup) <= FEW_CONNECTIONS)
      return oldestIdle;
    const [idle] = largestGroup.idle;
    const [busy] = largestGroup.busy;
    // Evict a busy connection only if its address has at least two connections more than the address
    // of the new connection.
    return (
      idle ??
      (countConnections(largestGroup) > countConnections(this.#groups.get(address)) + 1
        ? busy
        : undefined)
    );
  }

  #add(address: string, close: Slot['close']): Slot {
    const group = this.#groups.get(address) ?? { idle: new Set<Slot>(), busy: new Set<Slot>() };
    const remove = (): boolean => {
      this.#idle.delete(slot);
      return group.idle.delete(slot) || group.busy.delete(slot);
    };
    const insert = (isIdle: boolean): void => {
      (isIdle ? group.idle : group.busy).add(slot);
      if (isIdle) this.#idle.add(slot);
    };
    const slot: Slot = {
      close,
      setIdle: (isIdle) => {
        // `remove` returns false after `leave`, so a freed slot is never inserted again.
        if (remove()) insert(isIdle);
      },
      leave: () => {
        if (remove()) this.#updateSize(address, group, -1);
      },
    };
    insert(true);
    this.#updateSize(address, group, 1);
    return slot;
  }

  #updateSize(address: string, group: AddressGroup, change: number): void {
    const size = countConnections(group);
    this.#size += change;
    this.#groupsBySize[size - change]?.delete(group);
    if (size === 0) this.#groups.delete(address);
    else {
      this.#groups.set(address, group);
      (this.#groupsBySize[size] ??= new Set()).add(group);
    }
    if (this.#groupsBySize.at(-1)?.size === 0) this.#groupsBySize.pop();
  }
}

function countConnections(group: AddressGroup | undefined): number {
  return group === undefined ? 0 : group.idle.size + group.busy.size;
}

/** The slots, by the addresses of both ends. The socket cannot be the key, because a TLS connection has two sockets. */
const slots = new Map<string, Slot>();

/** Gives a new connection a slot until it closes. Returns null on success, and otherwise the error text. */
export function admit(limit: ConnectionLimit, socket: Socket): string | null {
  const slot = limit.enter(socket.remoteAddress ?? 'unknown', () => socket.destroy());
  if (typeof slot === 'string') return slot;
  const key = connectionKey(socket);
  slots.set(key, slot);
  socket.once('close', () => {
    slot.leave();
    if (slots.get(key) === slot) slots.delete(key);
  });
  return null;
}

/**
 * Returns the slot that `admit` gave to this connection, or undefined if the connection is closed or its port has no
 * limit.
 */
export function findSlot(socket: Socket): Slot | undefined {
  return slots.get(connectionKey(socket));
}

function connectionKey({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress}:${remotePort} ${localAddress}:${localPort}`;
}
