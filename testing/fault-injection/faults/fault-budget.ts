/**
 * Tracks which machines have a fault. A machine has one at a time. A majority of the nodes and one proxy have none,
 * except in a storm. Partitions are not counted, so they may affect a majority.
 */
import type { Machine } from '../hosts/machine.js';

export class FaultBudget {
  /** In a storm, all machines may have a fault. */
  storm = false;
  readonly #struck = new Set<Machine>();

  constructor(
    private readonly nodes: number,
    private readonly proxies: number,
  ) {}

  /** Returns false if the machine must not get a fault now. */
  take(machine: Machine): boolean {
    if (this.#struck.has(machine)) return false;
    const { role } = machine;
    const alike = [...this.#struck].filter((other) => other.role === role).length;
    const most = role === 'node' ? Math.floor((this.nodes - 1) / 2) : this.proxies - 1;
    if (!this.storm && alike >= most) return false;
    this.#struck.add(machine);
    return true;
  }

  release(machine: Machine): void {
    this.#struck.delete(machine);
  }
}
