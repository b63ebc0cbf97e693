/**
 * Decides which requests are taken back from a node that is still connected, but will probably not answer them. The
 * router checks each node after every update of the routes. The dispatcher then retries the requests at other nodes.
 */
import { METHODS } from '#core/api/methods.js';
import type { TrackedNode } from '../health.js';
import type { RouterRules } from '../rules.js';
import type { RetryReason } from '../types.js';
import type { RouterParts } from '../router-parts.js';
import type { Dispatcher } from './dispatcher.js';
import { hasCredit, type PendingRequest } from './pending-request.js';

/** The limits of the exponential backoff in `hasBackoffElapsed` and in `isOverdue`. */
const BACKOFF_DOUBLINGS_MAX = 4;
const TIMEOUT_DOUBLINGS_MAX = 16;

export class Retries {
  readonly #rules: RouterRules;
  readonly #parts: RouterParts;
  readonly #dispatcher: Dispatcher;
  readonly #updateRoutes: (now: number) => void;

  /** `updateRoutes` chooses the nodes for writes and reads again, after the health of a node has changed. */
  constructor(
    rules: RouterRules,
    parts: RouterParts,
    dispatcher: Dispatcher,
    updateRoutes: (now: number) => void,
  ) {
    this.#rules = rules;
    this.#parts = parts;
    this.#dispatcher = dispatcher;
    this.#updateRoutes = updateRoutes;
  }

  checkNode(node: TrackedNode, now: number): void {
    const { requests } = node;
    if (!node.connected || requests.calls.open.size === 0) return;
    this.#checkWrites(node, now);
    if (requests.calls.open.size > requests.writeCount) this.#checkReads(node, now);
  }

  /**
   * Takes the writes back from a former leader. Writes that are unsafe to retry stay, since the former leader may still
   * answer them.
   */
  #checkWrites(node: TrackedNode, now: number): void {
    const isAbandoned = this.#parts.writes.abandonFormerWriter(node, now);
    if (!isAbandoned || node.requests.writeCount === 0) return;
    const isRetriableWrite = ({ type, request }: PendingRequest): boolean =>
      type === 'write' && this.#rules.mayRetry(request.kind, request.session);
    this.#dispatcher.takeBack(node, 'deposed', now, isRetriableWrite);
  }

  #checkReads(node: TrackedNode, now: number): void {
    const { health, writes } = this.#parts;
    const waitedMs = now - node.requests.readsWaitingSince;
    const timeoutMs = health.readTimeoutMs(node);
    // Reads that stay at the node are checked again after another timeout.
    if (waitedMs >= timeoutMs) node.requests.restartWait('read', now);
    const reason = this.#rules.reasonToRetryReads(node, waitedMs, timeoutMs);
    if (writes.hasMissedElection(node, now)) this.#moveReads(node, 'deposed', now);
    else if (reason === 'unanswered') this.#moveStalledReads(node, now);
    else if (reason === 'silent' && keepsRunningWatches(node, now))
      this.#moveReads(node, reason, now, ({ isWatch, isServed }) => !(isWatch && isServed));
    else if (reason !== null) this.#moveReads(node, reason, now);
  }

  /**
   * Marks the node as stalled if one of its reads is overdue. Then moves the overdue reads to other nodes, together
   * with the reads that are in their first attempt and have received nothing yet.
   */
  #moveStalledReads(node: TrackedNode, now: number): void {
    const isLate = (pending: PendingRequest): boolean =>
      isOverdue(pending, now, this.#parts.health.readTimeoutMs(node));
    if (!node.requests.calls.open.values().some(isLate)) return;
    const wasStalled = node.hasStalledReads;
    node.hasStalledReads = true;
    this.#updateRoutes(now);
    const shouldMove = (pending: PendingRequest): boolean =>
      isLate(pending) || (pending.attempts === 1 && !pending.begun);
    if (this.#moveReads(node, 'unanswered', now, shouldMove) > 0 || wasStalled) return;
    // No read could move, so the node remains a normal candidate.
    node.hasStalledReads = false;
    this.#updateRoutes(now);
  }

  /** Takes back the reads that another node can serve, and returns their number. */
  #moveReads(
    node: TrackedNode,
    reason: RetryReason,
    now: number,
    shouldMove: (pending: PendingRequest) => boolean = () => true,
  ): number {
    const { health, reads } = this.#parts;
    const isOtherNode = (candidate: TrackedNode): boolean => candidate !== node;
    const isMovable = (pending: PendingRequest): boolean =>
      pending.type !== 'write' &&
      reads.candidates(pending.type).some(isOtherNode) &&
      canResumeElsewhere(pending) &&
      (reason === 'deposed' || hasBackoffElapsed(pending, now, health.readTimeoutMs(node))) &&
      shouldMove(pending);
    return this.#dispatcher.takeBack(node, reason, now, isMovable);
  }
}

function keepsRunningWatches({ lastMessageAt, timeout }: TrackedNode, now: number): boolean {
  return now - (lastMessageAt ?? -Infinity) < (timeout.watchTimeoutMs ?? 0);
}

/** A snapshot that has begun can't move, because another node would send it again from the start. */
function canResumeElsewhere({ request, isServed }: PendingRequest): boolean {
  return !isServed || request.method !== METHODS.Snapshot.number;
}

/**
 * Whether a read may move again. The delay doubles with each move. Otherwise reads would bounce between overloaded
 * nodes, and add to their load.
 */
function hasBackoffElapsed(
  { attempts, sentAt }: PendingRequest,
  now: number,
  timeoutMs: number,
): boolean {
  const backoffMs = timeoutMs * 2 ** Math.min(attempts - 1, BACKOFF_DOUBLINGS_MAX);
  return attempts === 1 || now - sentAt >= backoffMs;
}

/**
 * Whether a read has waited too long for its node. The timeout doubles with each attempt, so that a read that is slow
 * on every node can finish. A node is not late while it waits for a slow client.
 */
function isOverdue(pending: PendingRequest, now: number, timeoutMs: number): boolean {
  const { type, waitingSince, attempts, deadline } = pending;
  if (type === 'write' || !hasCredit(pending) || now >= deadline) return false;
  const attemptTimeoutMs = timeoutMs * 2 ** Math.min(attempts - 1, TIMEOUT_DOUBLINGS_MAX);
  return now - waitingSince >= attemptTimeoutMs;
}
