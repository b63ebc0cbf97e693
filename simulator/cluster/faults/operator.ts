/**
 * An operator that changes the membership. It requests one change after another from the leader, until each is done. A
 * new node joins as a learner, and is promoted later. A lost node is removed when its successor votes. A node that has
 * only lost its disk is removed first, and then joins again under its own id.
 */
import type { Membership, MembershipChange } from '#core/raft/index.js';
import type { SimulatedNode } from '../node/node.js';
import type { Environment } from '../process.js';
import type { Random } from '../random.js';

type Job =
  | { readonly kind: 'add'; readonly node: SimulatedNode }
  | { readonly kind: 'remove'; readonly node: SimulatedNode }
  /** `node` null: no spare node is left to replace it. */
  | {
      readonly kind: 'replace';
      readonly lost: SimulatedNode;
      readonly node: SimulatedNode | null;
    }
  /** If `isRemoved` is set, the node has left the membership, and must join again. */
  | { readonly kind: 'renew'; readonly node: SimulatedNode; isRemoved: boolean };

export interface OperatorView {
  readonly nodes: readonly SimulatedNode[];
  /** The newest committed membership. */
  membership(): Membership;
  /** `admit` puts the node into service; `dismiss` removes it permanently. */
  admit(node: SimulatedNode): void;
  dismiss(node: SimulatedNode): void;
  /** The node has an empty disk and is no member, so it counts as a new one. */
  renewed(node: SimulatedNode): void;
  /** Whether the remaining nodes can continue without it. */
  maySpare(node: SimulatedNode): boolean;
  again(delayMs: number): void;
  /** A careful operator asks only the leader, waits longer, and starts new nodes at once. */
  readonly isCareful: boolean;
}

const LOOK_MS = 60;
const CAREFUL_LOOK_MS = 500;
const NODES_MAX = 7;

export class Operator {
  private readonly jobs: Job[] = [];
  private readonly reserved = new Set<SimulatedNode>();
  private waiting = false;
  /** While this is true, the operator requests nothing. */
  paused = false;

  constructor(
    private readonly world: Environment,
    private readonly view: OperatorView,
    private readonly random: Random,
  ) {}

  get idle(): boolean {
    return this.jobs.length === 0;
  }

  /** Returns a node that was never a member; null if there is none. */
  private spare(): SimulatedNode | null {
    const isFree = (node: SimulatedNode): boolean =>
      !node.inService && node.incarnation === 0 && !this.reserved.has(node);
    return this.view.nodes.find(isFree) ?? null;
  }

  canReplace(): boolean {
    return this.spare() !== null;
  }

  replace(lost: SimulatedNode): void {
    const node = this.spare();
    this.take({ kind: 'replace', lost, node }, node);
  }

  /** Adds a node. Does nothing if there is no spare node or the maximum is reached. */
  add(): void {
    const node = this.spare();
    if (node === null || this.view.membership().voters.length >= NODES_MAX) return;
    this.take({ kind: 'add', node }, node);
  }

  remove(node: SimulatedNode): void {
    if (this.jobs.some((job) => job.kind === 'remove' || job.node === node)) return;
    this.take({ kind: 'remove', node }, node);
  }

  /** Brings back a node that has lost its disk. Returns false if another job concerns the node. */
  renew(node: SimulatedNode): boolean {
    if (this.jobs.some((job) => job.node === node)) return false;
    this.take({ kind: 'renew', node, isRemoved: false }, node);
    return true;
  }

  private take(job: Job, node: SimulatedNode | null): void {
    this.jobs.push(job);
    if (node !== null) this.reserved.add(node);
    if (!this.waiting) this.later(0);
  }

  look(): void {
    this.waiting = false;
    if (!this.paused) {
      // Two jobs at a time: the leader must reject the second change until the first one is done.
      for (const job of this.jobs.slice(0, 2)) {
        if (!this.advance(job)) continue;
        this.jobs.splice(this.jobs.indexOf(job), 1);
        this.world.count(`membership: ${job.kind} done`);
      }
    }
    if (this.jobs.length > 0) this.later(LOOK_MS);
  }

  private later(ms: number): void {
    this.waiting = true;
    this.view.again(this.view.isCareful ? CAREFUL_LOOK_MS : ms + this.random.exponential(LOOK_MS));
  }

  /** Returns true when the job is done. */
  private advance(job: Job): boolean {
    if (job.kind === 'remove') {
      const isMember = this.view.membership().voters.includes(job.node.id);
      return (isMember && !this.view.maySpare(job.node)) || this.removed(job.node);
    }
    if (job.kind === 'renew' && !job.isRemoved) {
      if (this.isMember(job.node)) {
        this.ask({ type: 'remove', node: job.node.id });
        return false;
      }
      job.isRemoved = true;
      this.view.renewed(job.node);
    }
    if (job.node !== null && !this.joined(job.node)) return false;
    if (job.kind === 'renew') return true;
    return job.kind === 'add' || this.removed(job.lost);
  }

  private joined(node: SimulatedNode): boolean {
    const { voters, learners } = this.view.membership();
    if (voters.includes(node.id)) return true;
    const isLearner = learners.includes(node.id);
    // The node may start before or after the membership contains it.
    if (!node.inService && (isLearner || this.view.isCareful || this.random.chance(0.3)))
      this.view.admit(node);
    this.ask({ type: isLearner ? 'promote' : 'add-learner', node: node.id });
    return false;
  }

  private isMember({ id }: SimulatedNode): boolean {
    const { voters, learners } = this.view.membership();
    return voters.includes(id) || learners.includes(id);
  }

  private removed(node: SimulatedNode): boolean {
    if (!this.isMember(node)) {
      this.view.dismiss(node);
      return true;
    }
    this.ask({ type: 'remove', node: node.id });
    return false;
  }

  private ask(change: MembershipChange): void {
    const up = this.view.nodes.filter((node) => node.isUp && node.replica !== null);
    const leaders = up.filter((node) => node.replica?.raft.role === 'leader');
    // Sometimes ask a node that is not the leader. It must refuse.
    const asked = this.view.isCareful || this.random.chance(0.9) ? leaders : up;
    if (asked.length > 0) this.random.pick(asked).requestChange(change);
  }
}
