/**
 * Acknowledged means committed: when a client receives the acknowledgement of a write, its entry is durable on a
 * majority, and can't be undone (Raft paper, 5.3; section 8).
 */
import type { Entry } from '#core/raft/index.js';
import { decodeCommand } from '#core/kv/index.js';
import { PropertyBroken } from './broken.js';

export class Acknowledged {
  /** How often each write was committed, by `session:sequence`. */
  private readonly writes = new Map<string, number>();

  committed(entry: Entry): void {
    if (entry.body.kind !== 'command') return;
    const command = decodeCommand(entry.body.text);
    if (command.kind !== 'write') return;
    const name = `${String(command.session)}:${String(command.sequence)}`;
    this.writes.set(name, (this.writes.get(name) ?? 0) + 1);
  }

  acknowledged(requestId: string): void {
    if (this.writes.has(requestId)) return;
    throw new PropertyBroken(
      'acknowledged means committed',
      `${requestId} was acknowledged and is not committed`,
    );
  }

  /** Writes that are in the log more than once. The state machine must apply them only once. */
  get doubled(): number {
    let doubled = 0;
    for (const count of this.writes.values()) if (count > 1) doubled += 1;
    return doubled;
  }
}
