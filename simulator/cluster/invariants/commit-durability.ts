/**
 * An entry is committed only when it is durable on a majority of the voters (Raft paper, 5.3 and 5.5; etcd's
 * "CommittedIsDurable"). So a quorum has it after any crash.
 */
import type { Entry, Membership } from '#core/raft/index.js';
import { logIndex } from '#core/raft/index.js';
import { PropertyBroken } from './broken.js';
import { show } from './committed-log.js';
import type { NodeView } from './view.js';

export class CommitDurability {
  constructor(private readonly nodes: () => readonly NodeView[]) {}

  /** Called when the first node knows that the entry is committed. */
  committed(entry: Entry, by: NodeView): void {
    const { raft } = by.replica;
    const holdersAmong = ({ voters }: Membership): NodeView[] =>
      this.nodes().filter(
        (node) => voters.some((voter) => Number(voter) === node.id) && holdsDurably(node, entry),
      );
    const isDurableIn = (membership: Membership): boolean =>
      holdersAmong(membership).length * 2 > membership.voters.length;
    // In the step of a commit, the leader may append a change of the members that has waited for this commit.
    if ([raft.membership, raft.membershipAt(raft.commitIndex)].some(isDurableIn)) return;
    const { voters } = raft.membership;
    const holders = holdersAmong(raft.membership);
    throw new PropertyBroken(
      'commit durability',
      `${by.name} has ${show(entry)} committed, which is durable on ` +
        `${holders.map(({ name }) => name).join(', ') || 'nobody'} of ${String(voters.length)} voters`,
    );
  }
}

function holdsDurably({ replica }: NodeView, entry: Entry): boolean {
  const { raft } = replica;
  if (entry.index < raft.firstIndex) return true;
  return raft.durableIndex >= entry.index && raft.entryTerm(logIndex(entry.index)) === entry.term;
}
