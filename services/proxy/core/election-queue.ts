/**
 * The requests that wait in the proxy, within the limits of the whole proxy. The clients take turns. The requests of one
 * client go in the order of their arrival, so those that come back from a node go first.
 */
import { Heap } from '../../../core/collections/heap.js';
import type { ClientLink, PendingRequest } from './requests/pending-request.js';
import { REQUEST_TYPES, type RequestType } from './requests/request-type.js';
import type { RouterConfig } from './types.js';

/** The waiting requests of each client, in the order of their turns. */
type Turns = Map<ClientLink, Heap<PendingRequest>>;

export class RequestQueue {
  readonly #config: RouterConfig;
  readonly #waiting: Record<RequestType, Turns> = {
    write: new Map(),
    read: new Map(),
    stale: new Map(),
    watch: new Map(),
  };
  length = 0;
  bytes = 0;

  constructor(config: RouterConfig) {
    this.#config = config;
  }

  hasRoom(bytes: number): boolean {
    const { queueRequestsMax, queueBytesMax } = this.#config;
    return this.length < queueRequestsMax && this.bytes + bytes <= queueBytesMax;
  }

  has(type: RequestType): boolean {
    return this.#waiting[type].size > 0;
  }

  add(pending: PendingRequest): void {
    const turns = this.#waiting[pending.type];
    let own = turns.get(pending.client);
    if (own === undefined) turns.set(pending.client, (own = new Heap()));
    // It may have to wait for a majority (`mustWait`), which other stale reads do not need.
    const isLast = pending.type === 'stale' && (pending.losses?.length ?? 0) > 1;
    own.add(isLast ? Infinity : pending.order, pending);
    this.length += 1;
    this.bytes += pending.bytes;
  }

  /** The first request of the first client whose request `mayGo`. */
  next(type: RequestType, mayGo: (pending: PendingRequest) => boolean): PendingRequest | null {
    for (const { first } of this.#waiting[type].values()) {
      if (first !== undefined && mayGo(first.item)) return first.item;
    }
    return null;
  }

  /** Removes the request that `next` returned. The next turn of its client comes after those of all others. */
  take({ client, type, bytes }: PendingRequest): void {
    const turns = this.#waiting[type];
    const own = turns.get(client);
    if (own?.first === undefined) return;
    own.remove(own.first);
    turns.delete(client);
    if (own.size > 0) turns.set(client, own);
    this.length -= 1;
    this.bytes -= bytes;
  }

  removeUnless(keeps: (pending: PendingRequest) => boolean): PendingRequest[] {
    if (this.length === 0) return [];
    const removed = REQUEST_TYPES.flatMap((type) => removeFrom(this.#waiting[type], keeps));
    this.length -= removed.length;
    for (const pending of removed) this.bytes -= pending.bytes;
    return removed;
  }
}

function removeFrom(turns: Turns, keeps: (pending: PendingRequest) => boolean): PendingRequest[] {
  const removed: PendingRequest[] = [];
  for (const [client, own] of turns) {
    for (const pending of own.removeUnless(keeps)) removed.push(pending);
    if (own.size === 0) turns.delete(client);
  }
  return removed;
}
