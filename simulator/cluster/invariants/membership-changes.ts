/**
 * The membership changes by one server at a time, so that the majorities before and after always share a node (Raft
 * dissertation, 4.1). The next change must wait until the previous one and an entry of the leader's own term are
 * committed (the bug in single-server changes; Ongaro, raft-dev, 2015). This class also keeps the newest committed
 * membership.
 */
import type { Entry, Membership } from '#core/raft/index.js';
import { PropertyBroken } from './broken.js';
import type { NodeView, Property } from './view.js';

export class MembershipChanges implements Property {
  /** The membership in the log of each leader, with the leader's term. */
  private readonly seen = new Map<number, { term: number; membership: Membership }>();
  /** The highest id that any member has had. */
  highestId: number;

  constructor(public membership: Membership) {
    this.highestId = Math.max(...membership.voters);
  }

  committed({ index, body }: Entry): void {
    if (body.kind !== 'membership') return;
    const { voters } = this.membership;
    const next = body.membership.voters;
    const come = next.filter((voter) => !voters.includes(voter));
    const gone = voters.filter((voter) => !next.includes(voter));
    if (come.length + gone.length > 1 || next.length === 0) {
      throw new PropertyBroken(
        'one membership change at a time',
        `entry ${String(index)} makes voters ${next.join(' ')} of ${voters.join(' ')}`,
      );
    }
    this.membership = body.membership;
    this.highestId = Math.max(this.highestId, ...next, ...body.membership.learners);
  }

  stepped({ id, name, replica }: NodeView): void {
    const { raft } = replica;
    if (raft.role !== 'leader') {
      this.seen.delete(id);
      return;
    }
    const { membership, term, commitIndex } = raft;
    const before = this.seen.get(id);
    if (before?.term === term && before.membership === membership) return;
    this.seen.set(id, { term, membership });
    if (before?.term !== term) return;
    const isCommitted = [before.membership, membership].includes(raft.membershipAt(commitIndex));
    if (isCommitted && raft.entryTerm(commitIndex) === term) return;
    throw new PropertyBroken(
      'one membership change at a time',
      `${name}, leader of term ${String(term)}, changes the membership at commit index ` +
        `${String(commitIndex)} (term ${String(raft.entryTerm(commitIndex))}), ` +
        (isCommitted ? 'of no entry of its own term' : 'before the last change is committed'),
    );
  }
}
