/**
 * The election queue: requests wait here while no node can take them. So a client sees an election as a short delay,
 * and not as an error. Requests also wait here while their nodes are at their limits.
 *
 * The router drains the queue after every event, for example when a new leader has reported its state. Clients take
 * turns. The requests of one client leave in the order of their arrival at the proxy, so retries go first.
 *
 * The settings QUEUE_REQUESTS, QUEUE_BYTES and QUEUE_TIMEOUT limit the queue.
 */
import { Heap } from '../../../core/collections/heap.js';
import type { ClientLink, PendingRequest } from './requests/pending-request.js';
import { REQUEST_TYPES, type RequestType } from './requests/request-type.js';
import type { RouterConfig } from './types.js';

type RequestFilter = (pending: PendingRequest) => boolean;

export class ElectionQueue {
  readonly #config: RouterConfig;
  /**
   * The requests by type and client. The order of each map is the order in which the clients are served. Types are
   * separate, because stale reads can go on while writes wait for a leader.
   */
  readonly #waiting: Record<RequestType, Map<ClientLink, Heap<PendingRequest>>> = {
    write: new Map(),
    read: new Map(),
    stale: new Map(),
    watch: new Map(),
  };
  #length = 0;
  #bytes = 0;

  constructor(config: RouterConfig) {
    this.#config = config;
  }

  get length(): number {
    return this.#length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether a new request of this size fits. A retry skips this check. */
  hasRoom(bytes: number): boolean {
    const { queueRequestsMax, queueBytesMax } = this.#config;
    return this.#length < queueRequestsMax && this.#bytes + bytes <= queueBytesMax;
  }

  has(type: RequestType): boolean {
    return this.#length > 0 && this.#waiting[type].size > 0;
  }

  /** Adds a request, and returns when it times out (ms, like `now`). A watch waits without a time limit. */
  add(pending: PendingRequest, now: number): number {
    const byClient = this.#waiting[pending.type];
    const requests = byClient.get(pending.client) ?? new Heap();
    byClient.set(pending.client, requests);
    // A stale (serializable) read that has lost several nodes may be crashing them, and may have to wait for a majority
    // (requests/lost-attempts.ts). Infinity sorts it last, so that it does not block other stale reads.
    const goesLast = pending.type === 'stale' && (pending.losses?.length ?? 0) > 1;
    requests.add(goesLast ? Infinity : pending.order, pending);
    this.#length += 1;
    this.#bytes += pending.bytes;
    return pending.isWatch
      ? Infinity
      : Math.min(pending.deadline, now + this.#config.queueTimeoutMs);
  }

  /**
   * Offers the waiting requests to `trySend`, which returns false if no node takes that type of request now. Skips a
   * client while its first request fails `isReady`.
   *
   * One call sends a limited number of requests and bytes, so that a long queue does not block the proxy. Returns true
   * if it has stopped for that reason. The caller must then call again soon.
   */
  drain(isReady: RequestFilter, trySend: (pending: PendingRequest) => boolean): boolean {
    const { queueRequestsAtOnce, queueBytesAtOnce } = this.#config;
    let sentRequests = 0;
    let sentBytes = 0;
    for (const type of REQUEST_TYPES) {
      for (let next = this.#peek(type, isReady); next !== null; next = this.#peek(type, isReady)) {
        if (sentRequests >= queueRequestsAtOnce || sentBytes >= queueBytesAtOnce) return true;
        if (!trySend(next)) break;
        this.#removeFirst(next);
        sentRequests += 1;
        sentBytes += next.bytes;
      }
    }
    return false;
  }

  /** Removes and returns all requests that fail `shouldStay`, such as those that have timed out. */
  removeUnless(shouldStay: RequestFilter): PendingRequest[] {
    const removed: PendingRequest[] = [];
    for (const type of REQUEST_TYPES) {
      for (const [client, requests] of this.#waiting[type]) {
        for (const pending of requests.removeUnless(shouldStay)) removed.push(pending);
        if (requests.size === 0) this.#waiting[type].delete(client);
      }
    }
    this.#length -= removed.length;
    for (const pending of removed) this.#bytes -= pending.bytes;
    return removed;
  }

  #peek(type: RequestType, isReady: RequestFilter): PendingRequest | null {
    for (const { first } of this.#waiting[type].values()) {
      if (first !== undefined && isReady(first.item)) return first.item;
    }
    return null;
  }

  /** Removes the request that `#peek` has returned, and moves its client behind all others. */
  #removeFirst({ client, type, bytes }: PendingRequest): void {
    const byClient = this.#waiting[type];
    const requests = byClient.get(client);
    if (requests?.first === undefined) return;
    requests.remove(requests.first);
    byClient.delete(client);
    if (requests.size > 0) byClient.set(client, requests);
    this.#length -= 1;
    this.#bytes -= bytes;
  }
}
