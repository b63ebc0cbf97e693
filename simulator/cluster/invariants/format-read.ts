/** No node reaches a format level that its release can't read (docs/releases.md). Such a node could not continue. */
import { PropertyBroken } from './broken.js';
import type { NodeView, Property } from './view.js';

export class FormatRead implements Property {
  /** The level of each replica at its last check. Asking for its state after each event would be slow. */
  private readonly checked = new WeakMap<object, number>();

  stepped({ name, replica }: NodeView): void {
    const { formatLevel } = replica.store;
    if (formatLevel === (this.checked.get(replica) ?? 1)) return;
    this.checked.set(replica, formatLevel);
    const { formatMax, release } = replica.state();
    if (formatLevel <= formatMax) return;
    throw new PropertyBroken(
      'format read',
      `${name}, of release ${release}, reads formats up to ${String(formatMax)}, and its log is raised to ${String(formatLevel)}`,
    );
  }
}
