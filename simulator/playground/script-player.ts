/** Replays a script in sections, at any speed. */
import type { Playground } from './playground.js';
import type { Moment, Script } from './types.js';

export class ScriptPlayer {
  readonly script: Script;
  /** Where to stop; null: do not play. */
  end: Pick<Moment, 'acts' | 'atMs'> | null = null;

  constructor(script: Script) {
    this.script = script;
  }

  /** Plays the next `ms`, including the actions in this period. Returns true at the end of the section. */
  advance(playground: Playground, ms: number): boolean {
    if (this.end === null) return false;
    const target = Math.min(playground.atMs + ms, this.end.atMs);
    for (let { acts } = playground.moment; acts < this.end.acts; acts += 1) {
      const next = this.script.acts[acts];
      if (next === undefined || next.atMs > target) break;
      playground.redo(next);
    }
    // At the same time, events may come after the next action. So only advance if time has passed.
    if (target > playground.atMs) playground.advanceTo(target);
    return playground.atMs >= this.end.atMs;
  }
}
