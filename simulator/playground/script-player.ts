/**
 * Replays a recorded script in sections, at any speed. The dashboard uses it to play a lesson step by step, and to
 * rebuild the past of a shared link.
 */
import type { Playground } from './playground.js';
import type { Moment, Script } from './types.js';

export class ScriptPlayer {
  readonly script: Script;
  /** The end of the current section. Nothing is played while it is null. */
  end: Pick<Moment, 'actions' | 'atMs'> | null = null;

  constructor(script: Script) {
    this.script = script;
  }

  /** Plays the next `ms`, including the actions in this period. Returns true at the end of the section. */
  advance(playground: Playground, ms: number): boolean {
    if (this.end === null) return false;
    const target = Math.min(playground.atMs + ms, this.end.atMs);
    for (let { actions } = playground.moment; actions < this.end.actions; actions += 1) {
      const next = this.script.actions[actions];
      if (next === undefined || next.atMs > target) break;
      playground.redo(next);
    }
    // At the same time, events may come after the next action. So only advance if time has passed.
    if (target > playground.atMs) playground.advanceTo(target);
    return playground.atMs >= this.end.atMs;
  }
}
