/**
 * Each node votes once in a term, and leaders have a majority of the votes. A vote that was sent is never changed, even
 * after a restart (Raft paper, figure 2, "votedFor"; 5.2; LogCabin and etcd both had this bug).
 */
import { isQuorum } from '#core/raft/index.js';
import { PropertyBroken } from './broken.js';
import type { NodeView, Property } from './view.js';

export class Votes implements Property {
  /** The candidate that each voter voted for, by term. */
  private readonly votes = new Map<number, Map<number, number>>();
  /** Votes of nodes that have got another disk since. They still count for the candidate. */
  private readonly former: { voter: number; term: number; candidate: number }[] = [];
  /** The last term in which each node was leader. */
  private readonly led = new Map<number, number>();

  /** A node has sent its vote to a candidate. */
  sent(name: string, voter: number, term: number, candidate: number): void {
    const given = this.votesOf(term);
    const before = given.get(voter);
    if (before !== undefined && before !== candidate) {
      throw new PropertyBroken(
        'one vote a term',
        `${name} votes for ${String(candidate)} in term ${String(term)}, after it voted for ${String(before)}`,
      );
    }
    given.set(voter, candidate);
  }

  /** The node was removed, and returns with an empty disk, as a new node. */
  replaced(voter: number): void {
    for (const [term, given] of this.votes) {
      const candidate = given.get(voter);
      if (candidate !== undefined) this.former.push({ voter, term, candidate });
      given.delete(voter);
    }
  }

  stepped({ id, name, replica }: NodeView): void {
    const { raft } = replica;
    if (raft.role !== 'leader' || this.led.get(id) === raft.term) return;
    this.led.set(id, raft.term);
    // The node's own vote is not sent, but it must be on its disk.
    this.sent(name, id, raft.term, id);
    const given = this.votesOf(raft.term);
    const { voters } = raft.membership;
    const gaveBefore = (voter: number): boolean =>
      this.former.some(
        (vote) => vote.voter === voter && vote.term === raft.term && vote.candidate === id,
      );
    const count = voters.filter((voter) => given.get(voter) === id || gaveBefore(voter)).length;
    if (isQuorum(count, voters.length)) return;
    throw new PropertyBroken(
      'elected by a majority',
      `${name} leads in term ${String(raft.term)} by ${String(count)} votes of ${String(voters.length)}`,
    );
  }

  private votesOf(term: number): Map<number, number> {
    const known = this.votes.get(term);
    if (known !== undefined) return known;
    const given = new Map<number, number>();
    this.votes.set(term, given);
    return given;
  }
}
