/** The faults that the user has injected. `heal` ends them. */
import type { SimulatedNode } from '../cluster/node/node.js';
import { delaysOf } from './calm-plan.js';
import type { PlayWorld } from './play-world.js';
import type { DiskState } from './types.js';
import { phrase, type Phrase } from '../../core/events/phrase.js';

export class Faults {
  private readonly cuts = new Map<string, readonly [SimulatedNode, SimulatedNode]>();
  private readonly disks = new Map<SimulatedNode, Exclude<DiskState, 'works'>>();

  constructor(private readonly world: PlayWorld) {}

  /** Returns false if the link is already cut. */
  cut(from: SimulatedNode, to: SimulatedNode): boolean {
    const link = linkOf(from, to);
    if (this.cuts.has(link)) return false;
    this.cuts.set(link, [from, to]);
    this.world.network.cut(from.number, to.number);
    return true;
  }

  /** Returns false if the link is not cut. */
  mend(from: SimulatedNode, to: SimulatedNode): boolean {
    if (!this.cuts.delete(linkOf(from, to))) return false;
    this.world.network.heal(from.number, to.number, this.world.now);
    return true;
  }

  /** Returns false if the network is like this already. */
  network(linkMs: number, jitter: number, loss: number): boolean {
    const { world } = this;
    const { conditions } = world;
    if (conditions.linkMs === linkMs && conditions.jitter === jitter && conditions.loss === loss)
      return false;
    Object.assign(world.plan.conditions, delaysOf(linkMs, jitter));
    Object.assign(conditions, { linkMs, jitter, loss });
    return true;
  }

  /** Returns false if the disk already has this state. */
  disk(node: SimulatedNode, how: DiskState): boolean {
    if ((this.disks.get(node) ?? 'works') === how) return false;
    this.world.guard(node, () => node.disk.mend());
    if (how === 'works') {
      this.disks.delete(node);
      return true;
    }
    this.disks.set(node, how);
    if (how === 'stalls') node.disk.hang();
    else if (how === 'full') node.disk.fill();
    else node.disk.break();
    return true;
  }

  /** Ends all faults. Returns false if there were none. */
  heal(): boolean {
    const paused = this.world.members.filter(({ state }) => state === 'frozen');
    const { conditions } = this.world;
    const some = this.cuts.size + this.disks.size + paused.length + conditions.loss > 0;
    conditions.loss = 0;
    for (const [from, to] of [...this.cuts.values()]) this.mend(from, to);
    for (const node of [...this.disks.keys()]) this.disk(node, 'works');
    for (const node of paused) this.world.guard(node, () => node.resume());
    return some;
  }

  /** Describes all faults except cut links, which are shown separately. */
  *descriptions(): Iterable<Phrase> {
    const { loss } = this.world.conditions;
    if (loss > 0) yield describeLoss(loss);
    for (const [node, how] of this.disks)
      yield phrase('of-node', { node: node.id, Fact: phrase(`disk-${how}`) });
    for (const { id, state } of this.world.members) {
      if (state === 'frozen') yield phrase('of-node', { node: id, Fact: phrase('process-paused') });
    }
  }
}

/** `loss` is the share of lost messages, from 0 to 1. */
export const describeLoss = (loss: number): Phrase =>
  phrase('message-loss', { percent: (loss * 100).toFixed(0) });

function linkOf(from: SimulatedNode, to: SimulatedNode): string {
  return `${from.number}>${to.number}`;
}
