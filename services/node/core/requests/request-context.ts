/** The facts about this node that the request handler needs. */
import type { Store } from '../../../../core/kv/index.js';
import type { NodeId, Role } from '../../../../core/raft/index.js';
import type { MemberDescription } from '../../../../proto/generated/messages.js';
import type { LeaderDuties } from '../../../leader/core/duties.js';
import type { Completeness } from '../health/completeness.js';
import type { Failure, Problem } from '../health/problems.js';

export interface RequestContext {
  readonly role: Role;
  readonly leader: NodeId | null;
  readonly store: Store;
  readonly completeness: Pick<Completeness, 'reason' | 'knowsRights'>;
  readonly duties: LeaderDuties | null;
  /** On a leader: all entries from earlier terms are applied. */
  readonly caughtUp: boolean;
  /** The number of entries in the log that are not applied yet. */
  readonly unapplied: number;
  readonly stopping: boolean;
  readonly failure: Failure | null;
  readonly members?: () => MemberDescription[];
  /** Set while the state of this node is known to be wrong. */
  readonly divergence?: Problem | null;
}
