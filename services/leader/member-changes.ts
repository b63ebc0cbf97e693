/**
 * Decides the changes of members that `Leader` has accepted, one at a time (Raft dissertation, section 4.1).
 *
 * Each decision is one entry with the request's id, which is answered like a put. A refusal is an entry too, so
 * that a delayed copy of the request cannot succeed later. See docs/decisions.md#operators-calls.
 */
import {
  refused,
  type ClusterContext,
  type MemberChange,
  type Refused,
  type Store,
  type Write,
} from '#core/kv/index.js';
import {
  isMember,
  isQuorum,
  nodeId,
  type MembershipChange,
  type NodeId,
  type RaftView,
  type RaftEvent,
} from '#core/raft/index.js';
import type { Request } from '#core/envelope/frames.js';
import { effectiveTimeoutMs } from '#core/envelope/timeouts.js';
import { auditWrite } from '#services/replica/audit.js';
import type { ConnectionId, Ports } from '#services/replica/ports.js';
import type { ReplicaConfig } from '#services/replica/replica-config.js';
import type { WriteSource, Replies } from '#services/replica/replies.js';
import type { Proposals } from './proposals.js';
import type { Transfers } from './transfers.js';

interface WaitingChange {
  readonly source: WriteSource;
  readonly write: Write & { readonly operation: MemberChange };
  /** The address of the client, for the audit log. */
  readonly address: string | undefined;
  readonly arrivedAt: number;
  readonly expiresAt: number;
}

interface ChangeDependencies {
  readonly config: ReplicaConfig;
  readonly ports: Ports;
  readonly raft: RaftView;
  readonly applier: { readonly store: Store };
  readonly members: { readonly connected: ReadonlyMap<NodeId, unknown> };
  readonly replies: Replies;
  readonly proposals: Proposals;
  readonly cluster: Pick<ClusterContext, 'list' | 'describe'>;
  readonly transfers: Transfers;
  readonly outbox: RaftEvent[];
}

/** The code for a change that does not fit the membership. */
const REFUSAL_CODES = {
  'add-learner': 'not-changed',
  promote: 'not-a-learner',
  remove: 'only-voter',
} as const;
/** A voter counts as silent after this many heartbeat intervals, or after `SILENCE_MS_MIN` if that is longer. */
const SILENCE_HEARTBEATS = 5;
const SILENCE_MS_MIN = 500;
/** Ids have 32 bits on the wire, and the next free id must fit too. */
const NODE_ID_MAX = 2 ** 32 - 2;
/** A learner is promoted only if it has answered within this many heartbeat intervals. */
const PROMOTION_HEARTBEATS = 2;

export class MemberChanges {
  readonly #dependencies: ChangeDependencies;
  readonly #silenceMs: number;
  /** They wait here, and not in the throttle: a slow follower must not delay its own removal. */
  readonly #waiting = new Set<WaitingChange>();

  constructor(dependencies: ChangeDependencies) {
    this.#dependencies = dependencies;
    this.#silenceMs = Math.max(
      SILENCE_MS_MIN,
      SILENCE_HEARTBEATS * dependencies.config.heartbeatMs,
    );
  }

  get size(): number {
    return this.#waiting.size;
  }

  add(source: WriteSource, request: Request, write: WaitingChange['write'], now: number): void {
    const expiresAt = now + effectiveTimeoutMs(request, this.#dependencies.config.readTimeoutMs);
    const address = request.caller?.address;
    this.#waiting.add({ source, write, address, arrivedAt: now, expiresAt });
  }

  /** Drops the requests of a closed connection. */
  forget(connection: ConnectionId): void {
    for (const waiting of this.#waiting)
      if (waiting.source.connection === connection) this.#waiting.delete(waiting);
  }

  listRequests(): WriteSource[] {
    return Array.from(this.#waiting, ({ source }) => source);
  }

  /** Answers or proposes the changes whose turn has come. `hasAppliedOwnTerm`: earlier terms are applied. */
  advance(hasAppliedOwnTerm: boolean, now: number): void {
    for (const waiting of this.#waiting) {
      if (now >= waiting.expiresAt) {
        const message = 'an earlier change took too long; try again.';
        this.#dependencies.replies.notDone(waiting.source, 'timeout', message);
      } else if (!hasAppliedOwnTerm || this.#isBusy()) {
        break;
      } else if (!this.#answerRepeat(waiting)) {
        const decision = this.#tryDecide(waiting, now);
        if (decision === null) break;
        this.#propose(waiting, decision);
      }
      this.#waiting.delete(waiting);
    }
  }

  /**
   * Promotes a learner that an operator added as a future voter, and that has caught up and answers. A
   * promotion can enlarge the majority, but such a node acknowledges entries at once, so writes continue.
   */
  checkPromotion(now: number): void {
    const { raft, applier, config, outbox } = this.#dependencies;
    const contactCutoff = now - PROMOTION_HEARTBEATS * config.heartbeatMs;
    const node = raft.membership.learners.find(
      (node) =>
        applier.store.memberOf(node)?.becomesVoter === true &&
        raft.progress().some((peer) => peer.node === node && peer.lastContactAt >= contactCutoff) &&
        raft.changeBlockedReason({ type: 'promote', node }) === null,
    );
    if (node !== undefined)
      outbox.push({ type: 'change-membership', change: { type: 'promote', node } });
  }

  /** The last decision must be applied, because that decision may be about another copy of the same request. */
  #isBusy(): boolean {
    const { raft, config, proposals } = this.#dependencies;
    if (proposals.hasMemberChange || proposals.queued.length > 0) return true;
    // A removal serves as the test for any request, because a removal is blocked only by what blocks every change.
    return (
      raft.transferTarget === null &&
      raft.changeBlockedReason({ type: 'remove', node: config.nodeId }) !== null
    );
  }

  /** Returns false if the request is new. */
  #answerRepeat({ source, write, address }: WaitingChange): boolean {
    const { ports, applier, replies } = this.#dependencies;
    const answer = applier.store.answerUnlessNew(write);
    if (answer === null) return false;
    const refusal = answer.kind === 'refused' ? answer : null;
    auditWrite(ports, write, address, refusal, /* isRepeat */ true);
    replies.applied(source, write, answer);
    return true;
  }

  /** Returns null if the request must wait. */
  #tryDecide(waiting: WaitingChange, now: number): MemberChange | Refused | null {
    const { config, raft, transfers } = this.#dependencies;
    if (this.#awaitsFirstReplies(waiting, now)) return null;
    let decision: MemberChange | Refused | null = this.#decide(waiting.write.operation, now);
    // Writes would stop for an election if the leader removed itself. So its successor gets the request.
    if (
      decision.kind !== 'refused' &&
      decision.action === 'remove' &&
      decision.node === config.nodeId
    )
      decision = transfers.transferTo(null, now);
    return raft.transferTarget === null ? decision : null;
  }

  /**
   * A new leader counts its election as a contact with each member. So it does not know at once which voters are
   * silent, or whether a learner that has started has the log.
   */
  #awaitsFirstReplies({ write, arrivedAt }: WaitingChange, now: number): boolean {
    const { raft, applier } = this.#dependencies;
    const { action, node } = write.operation;
    if (action === 'add' || action === 'update' || now > arrivedAt + this.#silenceMs) return false;
    const awaitsLearner = action === 'promote' && Boolean(applier.store.memberOf(node)?.storeId);
    return raft.progress().some((peer) => {
      const isNeeded =
        peer.node === node ? awaitsLearner : raft.membership.voters.includes(peer.node);
      const isSilent = peer.lastContactAt < now - this.#silenceMs;
      return isNeeded && peer.matchIndex === 0 && !isSilent;
    });
  }

  #propose({ source, write, address }: WaitingChange, decision: MemberChange | Refused): void {
    const { raft, proposals, outbox } = this.#dependencies;
    const operation =
      decision.kind === 'refused'
        ? { ...write.operation, refusal: { code: decision.code, message: decision.message } }
        : decision;
    const command = { ...write, operation };
    const change = toRaftChange(operation);
    if (change === null) {
      proposals.add(command, source, address);
      return;
    }
    const text = proposals.addAt(raft.lastIndex + 1, command, source, address);
    if (text !== null) outbox.push({ type: 'change-membership', change, text });
  }

  /** Returns the change with its final id and address, or why it is refused. */
  #decide(request: MemberChange, now: number): MemberChange | Refused {
    const { raft, cluster, members, ports } = this.#dependencies;
    const { action, peerUrls, becomesVoter } = request;
    const needsId = action === 'add' && request.node === 0;
    const node = nodeId(needsId ? cluster.list('logged').nextId : request.node);
    if (action === 'add' && node > NODE_ID_MAX)
      return refused(
        'invalid',
        `the id ${node} is above ${NODE_ID_MAX}; choose a lower one: relevo member add ID=HOST:PORT`,
      );
    if (action !== 'add' && !isMember(raft.membership, node))
      return refused('member-not-found', `node ${node} is not a member`);
    const change = { ...request, node };
    const raftChange = toRaftChange(change);
    const refusal = raftChange && this.#checkMembership(raftChange, now);
    if (refusal !== null) return refusal;
    if (action === 'promote' || action === 'remove') return change;
    const others = cluster.describe().filter(({ id }) => id !== node);
    const isConnected = node === raft.leader || members.connected.has(node);
    const resolved = ports.resolveAddress?.(change, others, isConnected) ?? change;
    if (resolved.kind === 'refused') return resolved;
    // etcd's API allows only one learner here, as etcd does by default.
    const isEtcdLearner = action === 'add' && peerUrls !== undefined && becomesVoter !== true;
    return isEtcdLearner && others.some(({ isLearner }) => isLearner)
      ? refused('too-many-learners', 'there is a learner; `relevo member add` adds another')
      : resolved;
  }

  /** Returns a refusal if the change is not possible, or would stop the writes. */
  #checkMembership(change: MembershipChange, now: number): Refused | null {
    const { raft, applier } = this.#dependencies;
    const { type, node } = change;
    const problem = raft.problemWith(change);
    if (problem !== null) return refused(REFUSAL_CODES[type], problem);
    if (type === 'add-learner') return null;
    const lagMessage = type === 'promote' ? raft.changeBlockedReason(change) : null;
    if (lagMessage !== null) return refused('learner-not-ready', lagMessage);
    const others = raft.membership.voters.filter((voter) => voter !== node);
    const voters = type === 'promote' ? [...others, node] : others;
    const silent = raft
      .progress()
      .filter((peer) => voters.includes(peer.node))
      .filter((peer) => peer.gone || peer.lastContactAt < now - this.#silenceMs)
      .map((peer) => applier.store.memberOf(peer.node)?.name || `node ${peer.node}`);
    const answering = voters.length - silent.length;
    if (isQuorum(answering, voters.length)) return null;
    const message =
      `only ${answering} of the ${voters.length} voters would answer then, and writes would stop; ` +
      `first start or remove the ones that do not answer: ${silent.join(', ')}`;
    return refused('no-quorum-left', message);
  }
}

/** Returns the change for Raft, or null if the membership stays. */
function toRaftChange({ action, node, refusal }: MemberChange): MembershipChange | null {
  if (action === 'update' || refusal !== null) return null;
  return { type: action === 'add' ? 'add-learner' : action, node: nodeId(node) };
}
