/**
 * Operators get true answers. An acknowledged change of a member is committed once, and a refused one never. After a
 * transfer, its target has led in a term that was not over when the call began. A refusal gives a true reason.
 */
import { decodeCommand, type MemberChange } from '#core/kv/index.js';
import { isMember, nodeId, type Entry, type Membership } from '#core/raft/index.js';
import type {
  TransferLeadershipRequest,
  TransferLeadershipResponse,
} from '#proto/generated/messages.js';
import { PropertyBroken } from './broken.js';
import type { NodeView, Property } from './view.js';

const broken = (text: string) => new PropertyBroken('answers to operators', text);

/** The `address` of a change identifies its call. */
export class OperatorAnswers implements Property {
  committedTerm = 0;
  private readonly changes = new Map<string, MemberChange>();
  private readonly refused = new Set<string>();
  private readonly leaders = new Map<number, number>();

  stepped({ id, replica: { raft } }: NodeView): void {
    if (raft.role === 'leader') this.leaders.set(raft.term, id);
  }

  /** `membership` is the committed one at this entry. */
  committed({ term, body }: Entry, membership: Membership): void {
    this.committedTerm = term;
    if (!('text' in body) || !body.text.startsWith('"change-member"')) return;
    const command = decodeCommand(body.text);
    if (command.kind !== 'write' || command.operation.kind !== 'change-member') return;
    const { action, address, node, refusal } = command.operation;
    if (refusal !== null) {
      if (fitsMembership(refusal.code, command.operation, membership)) return;
      throw broken(`${address} is refused for a reason that is not true: ${refusal.message}`);
    }
    // An update is an ordinary write, which the store may still refuse.
    if (body.kind === 'membership') {
      if (this.changes.has(address)) throw broken(`${address} is committed twice`);
      if (this.refused.has(address)) throw broken(`${address} is committed after its refusal`);
      if (isMember(body.membership, nodeId(node)) === (action === 'remove'))
        throw broken(`the membership does not show ${address}`);
    } else if (action !== 'update') throw broken(`${address} is committed without a membership`);
    this.changes.set(address, command.operation);
  }

  changed(address: string, node: number): void {
    if (this.changes.get(address)?.node !== node)
      throw broken(`${address} is acknowledged for node ${node}, but not committed`);
  }

  notChanged(address: string): void {
    this.refused.add(address);
    if ((this.changes.get(address)?.action ?? 'update') !== 'update')
      throw broken(`${address} has failed, but is committed`);
  }

  /** `termBefore` is `committedTerm` at the beginning of the call. */
  transferred(
    { to, from }: TransferLeadershipRequest,
    { leader, term }: TransferLeadershipResponse,
    termBefore: number,
  ): void {
    const isRequested = to === 0 ? leader !== from : leader === to;
    if (!isRequested || this.leaders.get(term) !== leader || term < termBefore)
      throw broken(
        `a transfer from ${from} to ${to} after term ${termBefore} ends with ${leader} in term ${term}`,
      );
  }
}

/** Returns true also for the reasons that do not depend on the membership. */
function fitsMembership(code: string, change: MemberChange, membership: Membership): boolean {
  const { voters, learners } = membership;
  const { action } = change;
  const node = nodeId(change.node);
  switch (code) {
    case 'member-not-found':
      return action !== 'add' && !isMember(membership, node);
    case 'not-a-learner':
      return action === 'promote' && voters.includes(node);
    case 'learner-not-ready':
      return action === 'promote' && learners.includes(node);
    case 'only-voter':
      return action === 'remove' && voters.every((voter) => voter === node);
    case 'too-many-learners':
      return action === 'add' && change.peerUrls !== undefined && learners.length > 0;
    default:
      return true;
  }
}
