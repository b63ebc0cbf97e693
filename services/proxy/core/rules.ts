/**
 * The rules of the router, each a named function. Production uses `ROUTER_RULES`. Tests and lessons replace a rule to
 * show what breaks without it.
 */
import { NodeRole, RequestKind, type NodeState } from '../../../core/session/frames.js';
import type { NextId } from '../../../core/session/outgoing-calls.js';

export interface NodeAvailability {
  readonly connected: boolean;
  readonly state: NodeState | null;
  /** It has not been silent for longer than its timeout. */
  readonly fresh: boolean;
  /** Since its last state report, it refused a request, for example because it is not the leader. */
  readonly doubted: boolean;
}

/** Why reads are taken back from a node; null: it keeps them. */
export type ReadsHeld = 'silent' | 'unhealthy' | 'unanswered' | null;

export interface RouterRules {
  /**
   * Whether a request may be sent again although an earlier attempt may have been carried out. True if it can't take
   * effect twice: reads, session requests, and writes with a session. The state machine recognises the latter by their
   * sequence number.
   */
  readonly resendsOnlyWithSession: (kind: number, session: number) => boolean;
  /** Gives each attempt to send a request its own id, so that answers to earlier attempts are ignored. */
  readonly nextSending: NextId;
  /** Linearizable reads go only to followers and learners that are healthy, know a leader, and are not far behind. */
  readonly readsOnlyFromFresh: (node: NodeAvailability, lag: number, lagMax: number) => boolean;
  /** Writes go only to a leader whose term is at least the newest term that is known to have had a leader. */
  readonly writesOnlyToNewestLeader: (node: NodeAvailability, newestLedTerm: number) => boolean;
  /**
   * Reads are taken back from a node that is silent, reports a problem, or has answered no read for too long. Other
   * nodes answer them. `unansweredMs`: for how long it has answered none.
   */
  readonly takesReadsBack: (
    node: NodeAvailability,
    unansweredMs: number,
    patienceMs: number,
  ) => ReadsHeld;
  /**
   * When the proxy can't reach the leader, it sends writes to a healthy follower, which is in touch with the leader
   * and forwards them.
   */
  readonly writesThroughFollower: (node: NodeAvailability, newestLedTerm: number) => boolean;
  /**
   * If a write was sent once, an expired session means "not done". If an earlier attempt may have been carried out
   * before the session expired, the outcome is "unknown".
   */
  readonly expiryLeavesResentUnknown: (mayHaveHappened: boolean) => boolean;
  /** The same holds for every other "not done", because it is only about the last attempt. */
  readonly notDoneLeavesResentUnknown: (kind: number, mayHaveHappened: boolean) => boolean;
  /** A node gets more credit for a watch or a long range only after its first message. It would ignore earlier credit. */
  readonly grantsOnlyIfServed: (isServed: boolean) => boolean;
}

/** It is connected, sends messages, reports no problem, and has this role. */
const isHealthy = (
  node: NodeAvailability,
  role: NodeRole,
): node is NodeAvailability & { state: NodeState } =>
  node.connected &&
  node.fresh &&
  !node.doubted &&
  node.state?.problem === '' &&
  node.state.role === role;

export const ROUTER_RULES: RouterRules = Object.freeze({
  resendsOnlyWithSession: (kind: number, session: number) =>
    kind !== RequestKind.write || session > 0,
  nextSending: (last: number) => last + 1,
  readsOnlyFromFresh: (node: NodeAvailability, lag: number, lagMax: number) =>
    (isHealthy(node, NodeRole.follower) || isHealthy(node, NodeRole.learner)) &&
    node.state.leader !== 0 &&
    lag <= lagMax,
  writesOnlyToNewestLeader: (node: NodeAvailability, newestLedTerm: number) =>
    isHealthy(node, NodeRole.leader) && node.state.term >= newestLedTerm,
  takesReadsBack: (node: NodeAvailability, unansweredMs: number, patienceMs: number) => {
    if (!node.fresh) return 'silent';
    if (!['', 'stopping'].includes(node.state?.problem ?? '')) return 'unhealthy';
    return unansweredMs >= patienceMs ? 'unanswered' : null;
  },
  writesThroughFollower: (node: NodeAvailability, newestLedTerm: number) =>
    isHealthy(node, NodeRole.follower) &&
    node.state.leader !== 0 &&
    node.state.term >= newestLedTerm,
  expiryLeavesResentUnknown: (mayHaveHappened: boolean) => mayHaveHappened,
  notDoneLeavesResentUnknown: (kind: number, mayHaveHappened: boolean) =>
    mayHaveHappened && kind === RequestKind.write,
  grantsOnlyIfServed: (isServed: boolean) => isServed,
});
