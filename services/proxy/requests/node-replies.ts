/** Decides for the dispatcher whether the client gets a node's reply, or the request needs another attempt. */
import { restateAsUnknown } from '#core/api/messages.js';
import { readRevision } from '#core/api/read-revision.js';
import { Outcome, RequestKind, type Reply } from '#core/envelope/frames.js';
import { hidesEarlierAttempt } from '#core/envelope/refusals.js';
import type { TrackedNode } from '../health.js';
import type { RouterParts } from '../router-parts.js';
import type { RouterRules } from '../rules.js';
import type { ClientCalls } from './client-calls.js';
import { isRetriable } from './error-replies.js';
import type { LostWrites } from './lost-writes.js';
import type { MonotonicReads } from './monotonic-reads.js';
import { copyWithId, type PendingRequest } from './pending-request.js';

interface ReplyDependencies {
  readonly rules: RouterRules;
  readonly health: RouterParts['health'];
  readonly clients: ClientCalls;
  readonly counters: { parallelReads: number; readIndexReads: number };
  readonly lostWrites: LostWrites;
  readonly monotonicReads: MonotonicReads;
}

/** With `retry`, the request has left its node, and belongs in the queue. */
type Next = 'done' | 'retry';

export function mayRetry(
  { request, mayHaveHappened }: PendingRequest,
  rules: RouterRules,
): boolean {
  return !mayHaveHappened || rules.mayRetry(request.kind, request.session);
}

export class NodeReplies {
  readonly #dependencies: ReplyDependencies;

  constructor(dependencies: ReplyDependencies) {
    this.#dependencies = dependencies;
  }

  /** Takes a message of a stream, or the result of an attempt that is already removed from its node. */
  passOn(node: TrackedNode, pending: PendingRequest, reply: Reply, now: number): Next {
    if (reply.more) return this.#passMessage(node, pending, reply, now);
    return pending.isSettled ? 'done' : this.#passResult(node, pending, reply, now);
  }

  #passMessage(node: TrackedNode, pending: PendingRequest, reply: Reply, now: number): Next {
    const { clients } = this.#dependencies;
    const { requests } = node;
    requests.recordStreamMessage(pending, now);
    if (pending.isSettled || !this.#accept(node, pending, reply, now)) {
      requests.withdraw(pending);
      return pending.isSettled ? 'done' : 'retry';
    }

    requests.calls.received(pending, reply);
    clients.forwardMessage(pending, reply, now);

    const shortage = pending.isWatch ? clients.reservePosition(pending) : null;
    if (shortage !== null) {
      requests.withdraw(pending);
      clients.settle(pending, shortage, now);
    }
    return 'done';
  }

  /** Gives the result of an attempt to the client, unless there is one of three reasons for a retry. */
  #passResult(node: TrackedNode, pending: PendingRequest, reply: Reply, now: number): Next {
    const { clients, health, rules } = this.#dependencies;
    // 1. A read has met a node that is behind, or a cluster that has gone back in time.
    if (!this.#accept(node, pending, reply, now)) return 'retry';

    // 2. The proxy's session has expired. `tryRenumber` then prepares the write for the next session, if that is safe.
    if (clients.proxySession.tryRenumber(pending, reply)) return 'retry';

    // 3. This node could not serve the request, for example because it is no longer the leader.
    const isOk = reply.outcome === Outcome.ok;
    if (!isOk && isRetriable(pending, reply, health.hasSuccessorFor(node))) {
      // The node gets no new requests until it reports its state again.
      node.isSuspected = true;
      if (reply.outcome === Outcome.unknown) pending.mayHaveHappened = true;
      if (now < pending.deadline && mayRetry(pending, rules)) return 'retry';
    }

    this.#countResult(node, pending, reply, now);
    const result = copyWithId(reply, pending.request.id);
    if (!isOk && this.#isOutcomeUnknown(pending, reply)) {
      result.outcome = Outcome.unknown;
      result.message = restateAsUnknown(reply);
    }
    clients.settle(pending, result, now, node);
    return 'done';
  }

  /**
   * Records the revision of a reply, and returns whether the client may get that reply. If not, the request belongs in
   * the queue: as a linearizable read, for another node, or to be refused.
   */
  #accept(node: TrackedNode, pending: PendingRequest, reply: Reply, now: number): boolean {
    const { lostWrites, monotonicReads } = this.#dependencies;
    const revision = readRevision(reply, pending.isWatch);
    if (revision !== null && !lostWrites.accept(node, pending, reply, revision)) return false;
    if (pending.type !== 'write' && lostWrites.refuses(pending.request)) return false;
    return monotonicReads.accept(pending, reply, revision, now);
  }

  #countResult(node: TrackedNode, pending: PendingRequest, reply: Reply, now: number): void {
    const { counters } = this.#dependencies;
    const isOk = reply.outcome === Outcome.ok;
    const isSuccessfulRead = isOk && pending.type === 'read';
    if (isSuccessfulRead && !pending.isServed) node.timeout.recordReadLatency(now - pending.sentAt);

    if (isOk && pending.request.kind === RequestKind.write) node.writes += 1;
    if (pending.type === 'write') node.leaderReplies += 1;
    else node.reads += 1;

    if (reply.evidence !== undefined) counters.parallelReads += 1;
    else if (isSuccessfulRead) counters.readIndexReads += 1;
  }

  /**
   * A node's error describes only the last attempt, but the client needs the outcome of all attempts:
   * 1. The leader commits a write, and crashes before it replies.
   * 2. The retry fails at another node with the outcome "not done".
   * 3. A client that got "not done" could send the write as a new request, and so apply it twice.
   */
  #isOutcomeUnknown({ request, mayHaveHappened }: PendingRequest, reply: Reply): boolean {
    if (reply.outcome === Outcome.notDone)
      return this.#dependencies.rules.isUnknownAfterNotDone(request.kind, mayHaveHappened);
    if (hidesEarlierAttempt(request, reply)) return mayHaveHappened;
    // An earlier attempt may have been applied before the session expired.
    const expired = reply.code === 'session-expired' && reply.outcome === Outcome.refused;
    return expired && mayHaveHappened;
  }
}
