/** Takes requests back from a node that will not answer them. They go back into the queue, or fail. */
import { METHODS } from '../../../../core/api/methods.js';
import { lost } from './error-replies.js';
import type { ClientCalls } from './client-calls.js';
import type { NodeConnection } from './in-flight.js';
import type { NodePool } from '../node-pool.js';
import { isOwed, type LostConnection, type PendingRequest } from './pending-request.js';
import type { RouterRules } from '../rules.js';
import type { RouterConfig, RouterReport, RedispatchReason } from '../types.js';

/** What it uses of the router. */
interface RouterDependencies {
  readonly config: RouterConfig;
  readonly rules: RouterRules;
  readonly nodePool: NodePool;
  readonly clients: ClientCalls;
  /** Puts the request into the queue. */
  wait(pending: PendingRequest, now: number): void;
  report(report: RouterReport): void;
}

export class Redispatcher {
  readonly #dependencies: RouterDependencies;

  constructor(dependencies: RouterDependencies) {
    this.#dependencies = dependencies;
  }

  mayGoAgain(pending: PendingRequest): boolean {
    const { kind, session } = pending.request;
    return (
      !pending.mayHaveHappened || this.#dependencies.rules.resendsOnlyWithSession(kind, session)
    );
  }

  fromLost(node: NodeConnection, connection: LostConnection, now: number): void {
    for (const [, pending] of this.#dependencies.config.suspectsRequests ? node.calls.open : []) {
      if (pending.isServed || pending.isSettled) continue;
      (pending.losses ??= []).push(connection);
    }
    this.#takeBack(node, 'lost', now, () => true);
  }

  /**
   * Takes reads back from a node that will not answer them, if another node can. Takes writes back from a deposed
   * leader.
   */
  fromDoubtful(node: NodeConnection, now: number): void {
    const { nodePool, rules } = this.#dependencies;
    if (nodePool.isDeposed(node, now)) this.#fromDeposed(node, now);
    if (node.calls.open.size === node.writesInFlight) return;
    const unansweredMs = now - node.readsOwedSince;
    const patienceMs = nodePool.readPatienceMs(node);
    if (unansweredMs >= patienceMs) node.readsOwedSince = now;
    const reason = rules.takesReadsBack(node, unansweredMs, patienceMs);
    if (nodePool.isGone(node, now)) this.#takeReads(node, 'deposed', now, () => true);
    else if (reason === 'unanswered') this.#fromUnanswering(node, now);
    else if (reason !== null) this.#takeReads(node, reason, now, () => true);
  }

  /**
   * If a read is overdue, other nodes are preferred from now on. The node loses its overdue reads, and those that were
   * sent only once and have no message yet.
   */
  #fromUnanswering(node: NodeConnection, now: number): void {
    const { nodePool } = this.#dependencies;
    const isLate = (pending: PendingRequest): boolean =>
      isOverdue(pending, now, nodePool.readPatienceMs(node));
    if (!node.calls.open.values().some(isLate)) return;
    const before = node.leavesReads;
    node.leavesReads = true;
    nodePool.reroute(now);
    const goes = (pending: PendingRequest): boolean =>
      isLate(pending) || (pending.attempts === 1 && !pending.begun);
    if (this.#takeReads(node, 'unanswered', now, goes) > 0 || before) return;
    node.leavesReads = false;
    nodePool.reroute(now);
  }

  #takeReads(
    node: NodeConnection,
    reason: RedispatchReason,
    now: number,
    which: (pending: PendingRequest) => boolean,
  ): number {
    const { nodePool } = this.#dependencies;
    const { readers, staleReaders } = nodePool.routes;
    const isOther = (other: NodeConnection): boolean => other !== node;
    const hasOther = {
      write: false,
      read: readers.some(isOther),
      stale: staleReaders.some(isOther),
      watch: readers.some(isOther),
    };
    const goes = (pending: PendingRequest): boolean =>
      hasOther[pending.type] &&
      canContinue(pending) &&
      (reason === 'deposed' || mayMove(pending, now, nodePool.readPatienceMs(node))) &&
      which(pending);
    return this.#takeBack(node, reason, now, goes);
  }

  #fromDeposed(node: NodeConnection, now: number): void {
    const { rules } = this.#dependencies;
    node.deposalSeen = true;
    if (node.writesInFlight === 0) return;
    this.#takeBack(node, 'deposed', now, ({ type, request: { kind, session } }) => {
      return type === 'write' && rules.resendsOnlyWithSession(kind, session);
    });
  }

  #takeBack(
    node: NodeConnection,
    reason: RedispatchReason,
    now: number,
    which: (pending: PendingRequest) => boolean,
  ): number {
    const { clients } = this.#dependencies;
    let requests = 0;
    for (const [, pending] of node.calls.open) {
      if (!which(pending)) continue;
      node.end(pending);
      if (!pending.client.open || pending.isSettled) continue;
      requests += 1;
      pending.mayHaveHappened = true;
      if (this.mayGoAgain(pending)) this.#dependencies.wait(pending, now);
      else clients.settle(pending, lost(pending, node.id), now);
    }
    if (requests > 0)
      this.#dependencies.report({ type: 'taken-back', node: node.id, requests, reason });
    return requests;
  }
}

/** A snapshot would have to begin again, and its client has the beginning already. So it stays until its node is lost. */
function canContinue({ request, isServed }: PendingRequest): boolean {
  return !isServed || request.method !== METHODS.Snapshot.number;
}

/**
 * Requests that were moved must stay for a while, longer each time. If all nodes are too busy to be heard in time, many
 * requests would otherwise go from one to the other, and make them even busier.
 */
function mayMove({ attempts, sentAt }: PendingRequest, now: number, patienceMs: number): boolean {
  return attempts === 1 || now - sentAt >= patienceMs * 2 ** Math.min(attempts - 1, 4);
}

/**
 * Whether a read has waited too long for this node. The time limit doubles with each attempt, so that a read that is
 * slow on every node does not move forever. A node is not late while the client is slow to take its messages.
 */
function isOverdue(pending: PendingRequest, now: number, patienceMs: number): boolean {
  const { type, askedAt, attempts, deadline } = pending;
  return (
    type !== 'write' &&
    isOwed(pending) &&
    now < deadline &&
    now - askedAt >= patienceMs * 2 ** Math.min(attempts - 1, 16)
  );
}
