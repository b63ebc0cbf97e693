/**
 * The rules on which the router's guarantees depend, each as a named function. Production uses `ROUTER_RULES`.
 * Tests and the dashboard's lessons replace one rule to show what breaks without it.
 *
 * The rules for choosing a node are in write-routing.ts and read-balancing.ts. The rules for retries are here. Each
 * time a request is sent to a node is one *attempt*.
 */
import { RequestKind } from '#core/envelope/frames.js';
import type { NextId } from '#core/envelope/outgoing-calls.js';
import type { TrackedNode } from './health.js';
import { READ_RULES } from './read-balancing.js';
import { PARALLEL_READ_RULES } from './requests/parallel-reads.js';
import type { RetryReason } from './types.js';
import { WRITE_RULES } from './write-routing.js';

const nextAttemptId: NextId = (lastId) => lastId + 1;

export const ROUTER_RULES = Object.freeze({
  ...WRITE_RULES,
  ...READ_RULES,
  ...PARALLEL_READ_RULES,

  /** A new request that no node can take waits in the election queue, whatever its kind and its session. */
  mayQueue: (_kind: number, _session: number): boolean => true,

  /**
   * Whether a request may be retried although an earlier attempt may have been applied. A write needs a session for
   * such a retry, because the nodes deduplicate writes by session and sequence number.
   */
  mayRetry: (kind: number, session: number): boolean => kind !== RequestKind.write || session > 0,

  /** Each attempt gets a new id, so that a late reply to an earlier attempt is ignored. */
  nextAttemptId,

  /**
   * Returns why the reads of a node should be retried at other nodes, or null if they stay. `waitedMs` is the time for
   * which the node has answered no read.
   */
  reasonToRetryReads: (
    node: TrackedNode,
    waitedMs: number,
    timeoutMs: number,
  ): RetryReason | null => {
    if (!node.isAlive) return 'silent';
    // An empty string means no problem. A node that is stopping keeps the reads that it has.
    if (!['', 'stopping'].includes(node.state?.problem ?? '')) return 'unhealthy';
    return waitedMs >= timeoutMs ? 'unanswered' : null;
  },

  /** The answer to a stale read is too old if the proxy knew a newer revision when the read arrived. */
  isTooOld: (revision: number, knownRevision: number): boolean => revision < knownRevision,

  /** A linearizable read must reach the revision that was committed when it was sent (requests/lost-writes.ts). */
  provesLostWrites: (revision: number, committedRevision: number): boolean =>
    revision < committedRevision,

  /** "Not done" describes only the last attempt. It becomes "unknown" if an earlier one may have applied a write. */
  isUnknownAfterNotDone: (kind: number, mayHaveHappened: boolean): boolean =>
    mayHaveHappened && kind === RequestKind.write,
});

export type RouterRules = typeof ROUTER_RULES;
