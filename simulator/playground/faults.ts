/**
 * Injects the user's faults into the links and disks of the playground. It remembers them, so that the dashboard can
 * list them and `heal` can end them all.
 */
import { phrase, type Phrase } from '#core/events/phrase.js';
import type { SimulatedNode } from '../cluster/node/node.js';
import { computeDelays } from './plan.js';
import type { DiskState } from './types.js';
import type { PlaygroundWorld } from './world.js';

export class Faults {
  private readonly cuts = new Map<string, readonly [SimulatedNode, SimulatedNode]>();
  private readonly disks = new Map<SimulatedNode, Exclude<DiskState, 'works'>>();

  constructor(private readonly world: PlaygroundWorld) {}

  /** Cuts one direction of a link. Returns false if it is already cut. */
  cut(from: SimulatedNode, to: SimulatedNode): boolean {
    const link = linkKey(from, to);
    if (this.cuts.has(link)) return false;
    this.cuts.set(link, [from, to]);
    this.world.network.cut(from.number, to.number);
    return true;
  }

  /** Restores one direction of a link. Returns false if it is not cut. */
  healLink(from: SimulatedNode, to: SimulatedNode): boolean {
    if (!this.cuts.delete(linkKey(from, to))) return false;
    this.world.network.heal(from.number, to.number, this.world.now);
    return true;
  }

  /** Sets the mean delay, and the shares (0 to 1) of jitter and loss. Returns false if nothing changes. */
  network(linkMs: number, jitter: number, loss: number): boolean {
    const { world } = this;
    const { conditions } = world;
    if (conditions.linkMs === linkMs && conditions.jitter === jitter && conditions.loss === loss)
      return false;
    Object.assign(world.plan.conditions, computeDelays(linkMs, jitter));
    Object.assign(conditions, { linkMs, jitter, loss });
    return true;
  }

  /** Breaks or repairs a disk. Returns false if it already has this state. */
  disk(node: SimulatedNode, diskState: DiskState): boolean {
    if ((this.disks.get(node) ?? 'works') === diskState) return false;
    this.world.guard(node, () => node.disk.heal());
    if (diskState === 'works') {
      this.disks.delete(node);
      return true;
    }
    this.disks.set(node, diskState);
    if (diskState === 'stalls') node.disk.hang();
    else if (diskState === 'full') node.disk.fill();
    else node.disk.break();
    return true;
  }

  /** Ends all faults. Returns false if there were none. */
  heal(): boolean {
    const paused = this.world.members.filter(({ state }) => state === 'frozen');
    const { conditions } = this.world;
    const hadFaults = this.cuts.size + this.disks.size + paused.length + conditions.loss > 0;
    conditions.loss = 0;
    for (const [from, to] of [...this.cuts.values()]) this.healLink(from, to);
    for (const node of [...this.disks.keys()]) this.disk(node, 'works');
    for (const node of paused) this.world.guard(node, () => node.resume());
    return hadFaults;
  }

  /** Describes all faults except cut links, which are shown separately. */
  *descriptions(): Iterable<Phrase> {
    const { loss } = this.world.conditions;
    if (loss > 0) yield describeLoss(loss);
    for (const [node, diskState] of this.disks)
      yield phrase('of-node', { node: node.id, Fact: phrase(`disk-${diskState}`) });
    for (const { id, state } of this.world.members) {
      if (state === 'frozen') yield phrase('of-node', { node: id, Fact: phrase('process-paused') });
    }
  }
}

/** `loss` is the share of lost messages, from 0 to 1. */
export const describeLoss = (loss: number): Phrase =>
  phrase('message-loss', { percent: (loss * 100).toFixed(0) });

function linkKey(from: SimulatedNode, to: SimulatedNode): string {
  return `${from.number}>${to.number}`;
}
