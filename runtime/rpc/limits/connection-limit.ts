/**
 * Limits the number of connections on a port. One address may have all of them, because a load balancer is one address. No
 * timer closes an idle connection. When the port is full, a new connection takes the place of another one.
 */
import type { Socket } from 'node:net';

export interface ConnectionLimits {
  /** Maximum number of open connections on one port. */
  readonly connectionsMax: number;
  /** True if the limit is lower than configured because the process may not open more files. */
  readonly isCapped?: boolean;
}

/** The place of one connection. It is idle at first. */
export interface Place {
  /** Closes the connection at once, because another one needs its place. The owner may replace it to tell the client why. */
  close: (why: string) => void;
  /** `isIdle`: the connection has no open call. */
  setIdle(isIdle: boolean): void;
  leave(): void;
}

/** The connections of one address, each set with the oldest first. */
interface Share {
  readonly idle: Set<Place>;
  readonly busy: Set<Place>;
}

/** An address with no more connections than this keeps the busy ones. So no crowd can end the links between nodes. */
export const FEW_CONNECTIONS = 8;

export class ConnectionLimit {
  readonly #limits: ConnectionLimits;
  readonly #shares = new Map<string, Share>();
  /** By their number of connections. The last set is not empty. */
  readonly #bySize: Set<Share>[] = [];
  /** Of all addresses, the oldest first. */
  readonly #idle = new Set<Place>();
  #size = 0;

  constructor(limits: ConnectionLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#size;
  }

  /** Counts a connection until it leaves its place. Returns the error if no other connection can make room. */
  enter(address: string, close: Place['close']): Place | string {
    const { connectionsMax, isCapped = false } = this.#limits;
    if (this.#size >= connectionsMax) {
      const remedy = isCapped
        ? 'let this process open more files (ulimit -n)'
        : 'raise MAX_CONNECTIONS';
      const why = `this port has ${this.#size} connections, which is its limit; use another proxy or node, or ${remedy}`;
      const victim = this.#victimFor(address);
      if (victim === undefined) return why;
      victim.leave();
      victim.close(why);
    }
    return this.#add(address, close);
  }

  /** The address with the most connections pays, so that a crowd only pushes out its own members. */
  #victimFor(address: string): Place | undefined {
    const [largest] = this.#bySize.at(-1) ?? [];
    const [oldestIdle] = this.#idle;
    if (largest === undefined || sizeOf(largest) <= FEW_CONNECTIONS) return oldestIdle;
    const [idle] = largest.idle;
    const [busy] = largest.busy;
    return idle ?? (sizeOf(largest) > sizeOf(this.#shares.get(address)) + 1 ? busy : undefined);
  }

  #add(address: string, close: Place['close']): Place {
    const share = this.#shares.get(address) ?? { idle: new Set<Place>(), busy: new Set<Place>() };
    const remove = (): boolean => {
      this.#idle.delete(place);
      return share.idle.delete(place) || share.busy.delete(place);
    };
    const insert = (isIdle: boolean): void => {
      (isIdle ? share.idle : share.busy).add(place);
      if (isIdle) this.#idle.add(place);
    };
    const place: Place = {
      close,
      setIdle: (isIdle) => {
        if (remove()) insert(isIdle);
      },
      leave: () => {
        if (remove()) this.#resized(address, share, -1);
      },
    };
    insert(true);
    this.#resized(address, share, 1);
    return place;
  }

  #resized(address: string, share: Share, change: number): void {
    const size = sizeOf(share);
    this.#size += change;
    this.#bySize[size - change]?.delete(share);
    if (size === 0) this.#shares.delete(address);
    else {
      this.#shares.set(address, share);
      (this.#bySize[size] ??= new Set()).add(share);
    }
    if (this.#bySize.at(-1)?.size === 0) this.#bySize.pop();
  }
}

function sizeOf(share: Share | undefined): number {
  return share === undefined ? 0 : share.idle.size + share.busy.size;
}

/** By both ends of the connection. With TLS a connection has two sockets, and both have the same ends. */
const places = new Map<string, Place>();

/** Gives a new connection a place until it closes. Returns the error if there is none; null: it has one. */
export function admit(limit: ConnectionLimit, socket: Socket): string | null {
  const place = limit.enter(socket.remoteAddress ?? 'unknown', () => socket.destroy());
  if (typeof place === 'string') return place;
  const ends = endsOf(socket);
  places.set(ends, place);
  socket.once('close', () => {
    place.leave();
    if (places.get(ends) === place) places.delete(ends);
  });
  return null;
}

/** The place that `admit` gave to this connection. Undefined: it is closed, or its port has no limit. */
export function placeOf(socket: Socket): Place | undefined {
  return places.get(endsOf(socket));
}

function endsOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress}:${remotePort} ${localAddress}:${localPort}`;
}
