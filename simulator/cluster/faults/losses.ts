/**
 * Tracks the nodes that are lost permanently, and decides which others may be lost. The remaining voters must always be
 * a majority of every membership that may be in force. Otherwise the protocol guarantees nothing.
 */
import { isQuorum, type Membership } from '#core/raft/index.js';
import type { SimulatedNode } from '../node/node.js';

export interface Memberships {
  /** The newest committed membership. */
  readonly committed: Membership;
  /** The memberships in the logs of the nodes. */
  inLogs(): readonly Membership[];
  /** Whether the node has a log. Without one, it neither votes nor campaigns if other nodes have one. */
  hasVoice(node: number): boolean;
}

export class Losses {
  private readonly lost = new Set<SimulatedNode>();

  constructor(readonly memberships: Memberships) {}

  has(node: SimulatedNode): boolean {
    return this.lost.has(node);
  }

  add(node: SimulatedNode): void {
    this.lost.add(node);
  }

  /** The damage had no effect, so the node counts again. */
  forgive(node: SimulatedNode): void {
    this.lost.delete(node);
  }

  mayLose(node: SimulatedNode): boolean {
    if (!node.inService || this.lost.has(node)) return false;
    const { committed } = this.memberships;
    if (!committed.voters.includes(node.id)) return false;
    const gone = new Set<number>([node.id, ...[...this.lost].map(({ id }) => id)]);
    const isLeft = (voter: number): boolean => !gone.has(voter) && this.memberships.hasVoice(voter);
    return [committed, ...this.memberships.inLogs()].every(({ voters }) =>
      isQuorum(voters.filter(isLeft).length, voters.length),
    );
  }

  /** Chooses a few nodes, in the order of `preferred`, that are a majority of every membership that may be in force. */
  core(preferred: readonly SimulatedNode[]): readonly SimulatedNode[] {
    const memberships = [this.memberships.committed, ...this.memberships.inLogs()];
    const core: SimulatedNode[] = [];
    const ids = new Set<number>();
    const isEnough = ({ voters }: Membership): boolean =>
      isQuorum(voters.filter((voter) => ids.has(voter)).length, voters.length);
    for (const node of preferred) {
      if (memberships.every(isEnough)) return core;
      if (this.lost.has(node) || !this.memberships.hasVoice(node.id)) continue;
      core.push(node);
      ids.add(node.id);
    }
    return memberships.every(isEnough) ? core : preferred;
  }
}
