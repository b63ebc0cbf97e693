/**
 * Computes the membership after a change (dissertation, chapter 4). `proposal.ts` appends it to the log.
 *
 * Each change adds or removes only one node. Then every majority of the old voters overlaps every majority of the new
 * voters, so two majorities can't elect different leaders. A node joins as a learner, so that commits do not wait while
 * it copies the log.
 */
import { formatNodes } from '../events/phrase.js';
import type { Membership, MembershipChange, NodeId } from './types.js';

/** The header of a snapshot names all members, and the reader of that header limits its size. */
const MEMBERS_MAX = 256;

export function isVoter(membership: Membership, node: NodeId): boolean {
  return membership.voters.includes(node);
}

export function isMember(membership: Membership, node: NodeId): boolean {
  return membership.voters.includes(node) || membership.learners.includes(node);
}

/** Returns the voters and the learners, in ascending order. */
export function allMembers({ voters, learners }: Membership): NodeId[] {
  return [...voters, ...learners].sort((a, b) => a - b);
}

const withNode = (nodes: readonly NodeId[], node: NodeId): NodeId[] =>
  [...nodes, node].sort((a, b) => a - b);
const without = (nodes: readonly NodeId[], node: NodeId): NodeId[] =>
  nodes.filter((other) => other !== node);

/** Returns the membership after the change, or the reason why the change is not possible. */
export function applyChange(before: Membership, change: MembershipChange): Membership | string {
  const { node } = change;
  const name = formatNodes([node]);
  switch (change.type) {
    case 'add-learner':
      if (isMember(before, node)) return `${name} is a member already`;
      if (before.voters.length + before.learners.length >= MEMBERS_MAX) {
        return `the cluster has ${MEMBERS_MAX} members, which is the limit: remove one first`;
      }
      return { voters: before.voters, learners: withNode(before.learners, node) };
    case 'promote':
      if (isVoter(before, node)) return `${name} is a voter already`;
      if (!isMember(before, node)) return `${name} is not a member: add it as a learner first`;
      return {
        voters: withNode(before.voters, node),
        learners: without(before.learners, node),
      };
    case 'remove':
      if (!isMember(before, node)) return `${name} is not a member`;
      if (before.voters.length === 1 && isVoter(before, node)) {
        return `${name} is the only voter: promote another one first`;
      }
      return { voters: without(before.voters, node), learners: without(before.learners, node) };
  }
}
