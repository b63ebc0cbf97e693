/**
 * The election queue: requests wait here while no node can take them. So a client sees an election as a short delay,
 * and not as an error. Requests also wait here while the window of their node is full.
 *
 * The router drains the queue after every event, for example when a new leader has reported its state. Requests leave
 * in the order of their arrival at the router, so retries go first.
 *
 * QUEUE_TIMEOUT limits the wait while there is no leader. The fair queue in front of the router limits its size.
 */
import { Heap } from '#core/collections/heap.js';
import { RequestKind } from '#core/envelope/frames.js';
import { check, checkEqual, sumOf } from '#core/invariants/checks.js';
import type { PendingRequest } from './requests/pending-request.js';
import { REQUEST_TYPES } from './requests/request-type.js';
import type { RouterConfig } from './types.js';

/**
 * Each type of request has its own line, because stale reads can go on while writes wait for a leader. The requests
 * that need the leader but not its log, such as the renewal of a lease, have a line too, so they overtake a full window
 * of writes.
 */
const LINES = ['leader', ...REQUEST_TYPES] as const;
type Line = (typeof LINES)[number];

/** An offset for the order of a request, which sorts that request behind all others. */
const LAST = 2 ** 48;

export class ElectionQueue {
  readonly #config: RouterConfig;
  readonly #lines: Record<Line, Heap<PendingRequest>> = {
    leader: new Heap(),
    write: new Heap(),
    read: new Heap(),
    stale: new Heap(),
    watch: new Heap(),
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

  /** Whether requests wait for the leader. */
  get hasWrites(): boolean {
    return this.#lines.write.size + this.#lines.leader.size > 0;
  }

  /** Whether a new request would overtake others if it did not wait. */
  hasEarlier(pending: PendingRequest): boolean {
    return this.#length > 0 && this.#lines[lineOf(pending)].size > 0;
  }

  /** Adds a request, and returns when it times out (ms, like `now`). A watch waits without a time limit. */
  add(pending: PendingRequest, now: number): number {
    const order = mayBlockItsLine(pending) ? LAST + pending.order : pending.order;
    pending.queueEntry = this.#lines[lineOf(pending)].add(order, pending);
    this.#length += 1;
    this.#bytes += pending.bytes;
    if (pending.isWatch) return Infinity;
    return Math.min(pending.deadline, now + this.#config.queueTimeoutMs);
  }

  /**
   * Offers the requests of each line to `trySend`, the oldest first, until `trySend` returns false.
   *
   * One call sends a limited number of requests and bytes, so that a long queue does not block the proxy. Returns true
   * if the call has stopped at that limit. The caller must then call again soon.
   */
  drain(trySend: (pending: PendingRequest) => boolean): boolean {
    const { queueRequestsAtOnce, queueBytesAtOnce } = this.#config;
    let sentRequests = 0;
    let sentBytes = 0;
    for (const name of LINES) {
      const line = this.#lines[name];
      for (let next = line.first?.item; next !== undefined; next = line.first?.item) {
        if (sentRequests >= queueRequestsAtOnce || sentBytes >= queueBytesAtOnce) return true;
        if (!trySend(next)) break;
        this.remove(next);
        sentRequests += 1;
        sentBytes += next.bytes;
      }
    }
    return false;
  }

  /** Does nothing if the request does not wait here. */
  remove(pending: PendingRequest): void {
    if (pending.queueEntry === null) return;
    this.#lines[lineOf(pending)].remove(pending.queueEntry);
    pending.queueEntry = null;
    this.#length -= 1;
    this.#bytes -= pending.bytes;
  }

  /** Removes and returns all requests that fail `shouldStay`, such as those that have timed out. */
  removeUnless(shouldStay: (pending: PendingRequest) => boolean): PendingRequest[] {
    const removed = LINES.flatMap((name) => this.#lines[name].removeUnless(shouldStay));
    for (const pending of removed) this.remove(pending);
    return removed;
  }

  /** All waiting requests, in any order. */
  get requests(): PendingRequest[] {
    return LINES.flatMap((name) => [...this.#lines[name]].map(({ item }) => item));
  }

  checkInvariants(): void {
    for (const name of LINES) {
      this.#lines[name].checkInvariants();
      for (const entry of this.#lines[name]) {
        const { item } = entry;
        check(
          'a queued request knows its place',
          item.queueEntry === entry && lineOf(item) === name,
        );
        check('a queued request has no node and no result', item.node === null && !item.isSettled);
        check('a queued request expires by its deadline', item.expiresAt <= item.deadline);
      }
    }

    const { requests } = this;
    const bytes = sumOf(requests, (pending) => pending.bytes);
    checkEqual('the election queue counts its requests', this.#length, requests.length);
    checkEqual('the election queue counts its bytes', this.#bytes, bytes);
  }
}

function lineOf({ type, request: { kind } }: PendingRequest): Line {
  // The end of a session must not overtake its writes.
  const isInOrder = kind === RequestKind.write || kind === RequestKind.closeSession;
  return type === 'write' && !isInOrder ? 'leader' : type;
}

/**
 * Whether the request may need a majority of the nodes, while others of its line do not: a watch without a minimum
 * revision, or a request that may be crashing its nodes (requests/lost-attempts.ts).
 */
function mayBlockItsLine({ type, request, losses }: PendingRequest): boolean {
  const mayCrashNodes = (losses?.length ?? 0) > 1;
  if (type === 'watch') return mayCrashNodes || request.minRevision <= 0;
  return type === 'stale' && mayCrashNodes;
}
