/**
 * Notices that the cluster has gone back in time, and has lost writes that this proxy has seen. The proxy then stops
 * serving keys, and its restart accepts the loss. core/envelope/revisions.ts says which replies are evidence.
 *
 * One node whose state has diverged must not stop the proxy. If it is ahead, its revisions do not count
 * (committed-revision.ts). If it is behind, a second node answers the read.
 */
import { METHODS } from '#core/api/methods.js';
import {
  NodeRole,
  RequestKind,
  type NodeState,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { isLivenessProbe } from '#core/envelope/liveness-probe.js';
import { mustBeCurrent } from '#core/envelope/revisions.js';
import { phrase, toEnglish } from '#core/events/phrase.js';
import type { TrackedNode } from '../health.js';
import type { RouterRules } from '../rules.js';
import type { Report } from '../types.js';
import { CommittedRevision } from './committed-revision.js';
import type { PendingRequest } from './pending-request.js';

/** The requests with which an operator looks at the cluster, and repairs it. */
const OPERATOR_METHODS: readonly number[] = [
  METHODS.CheckRights,
  METHODS.DescribeCluster,
  METHODS.DescribeMembers,
  METHODS.ChangeMember,
  METHODS.TransferLeadership,
  METHODS.SetReadOnly,
].map(({ number }) => number);
const SESSION_KINDS: readonly number[] = [
  RequestKind.login,
  RequestKind.openSession,
  RequestKind.keepAlive,
  RequestKind.closeSession,
];

export class LostWrites {
  readonly #rules: RouterRules;
  readonly #report: Report;
  /** The last cluster that had a leader. The members of etcd report no origin, so they never are such a cluster. */
  #cluster: { readonly id: string; readonly origin: number } | null = null;
  #committed = new CommittedRevision();
  #refusal: string | null = null;

  constructor(rules: RouterRules, report: Report) {
    this.#rules = rules;
    this.#report = report;
  }

  /** Why the proxy serves no keys, or null while it does. */
  get refusal(): string | null {
    return this.#refusal;
  }

  /** Call it after each state of a node. A new cluster ends the refusal: its operator has chosen which data stays. */
  recordState(node: TrackedNode, state: NodeState): void {
    const { origin = 0, leader } = state;
    if (origin !== 0 && leader !== 0 && !this.#isInCluster(node)) {
      this.#cluster = { id: node.clusterId, origin };
      this.#committed = new CommittedRevision();
      this.#refusal = null;
    }
    if (this.#isInCluster(node)) this.#committed.recordState(node, state);
  }

  recordMembers(members: readonly TrackedNode[]): void {
    this.#committed.keepOnly(members);
  }

  /** Returns the revision that a linearizable read must reach, if it is sent to this node now. */
  committedRevisionAt(node: TrackedNode): number {
    return this.#isInCluster(node) ? this.#committed.value : 0;
  }

  /**
   * Call it for each reply with a revision, and for that of a parallel read only after its confirmation. Returns false
   * if the reply is too old, and another node than `pending.tooOldAt` must answer.
   */
  accept(node: TrackedNode, pending: PendingRequest, reply: Reply, revision: number): boolean {
    const isForwarded = reply.servedBy !== 0 && reply.servedBy !== node.id;
    if (!isForwarded && this.#isInCluster(node)) this.#committed.recordReply(node, revision);
    const isEvidence = mustBeCurrent(pending.request.kind, pending.position, reply);
    if (!isEvidence || this.#refusal !== null) return true;

    const expected = pending.committedRevision;
    if (revision < expected) this.#committed.recordOlderRead(node, revision);
    const committed = Math.min(expected, this.#committed.value);
    if (!this.#rules.provesLostWrites(revision, committed)) return true;

    const isOnlyVoter = node.state?.role === NodeRole.leader && node.state.voters === 1;
    if (pending.tooOldAt === null && !isOnlyVoter) {
      pending.tooOldAt = node.id;
      return false;
    }
    const event = phrase('writes-lost', { revision, committed });
    this.#refusal = toEnglish(event).replace(' · ', '; ');
    this.#report({ type: 'writes-lost', phrase: event });
    return true;
  }

  /** Whether the request gets `refusal`. A failed liveness probe would cause a restart, which accepts the loss. */
  refuses(request: Request): boolean {
    if (this.#refusal === null || isLivenessProbe(request)) return false;
    return !SESSION_KINDS.includes(request.kind) && !OPERATOR_METHODS.includes(request.method);
  }

  #isInCluster({ clusterId, state }: TrackedNode): boolean {
    const cluster = this.#cluster;
    return cluster !== null && state?.origin === cluster.origin && clusterId === cluster.id;
  }
}
