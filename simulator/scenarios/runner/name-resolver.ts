/**
 * Resolves the names in a running scenario to nodes and calls. A scenario cannot know who wins an election, so it may
 * say `leader`, or name the winner for later statements (`until leader as L1`).
 */
import type { NodeName } from '../language/syntax.js';
import type { NodeView, View } from './stage.js';

export class NameResolver {
  /** The highest term of a leader in the statements so far. */
  highestTerm = 0;
  readonly #leaders = new Map<string, number>();
  readonly #calls = new Map<string, number>();

  /** A statement has referred to the leader of `view`, so it no longer counts as a new one. */
  rememberLeader(view: View): void {
    this.highestTerm = Math.max(this.highestTerm, findLeader(view)?.term ?? 0);
  }

  nameLeader(name: string, node: number): void {
    this.#leaders.set(name, node);
  }

  nameCall(name: string, call: number): void {
    this.#calls.set(name, call);
  }

  call(name: string): number {
    const call = this.#calls.get(name);
    if (call === undefined) throw new Error(`no call is named ${name}`);
    return call;
  }

  /** Returns null if no node has this name, or if the name is `leader` and there is no leader. */
  find(name: NodeName, view: View): NodeView | null {
    if (name === 'leader') return findLeader(view);
    const id = this.#leaders.get(name);
    return view.nodes.find((node) => node.name === name || node.id === id) ?? null;
  }
}

/** Returns the running leader of the highest term, or null. */
export function findLeader(view: View): NodeView | null {
  let leader: NodeView | null = null;
  for (const node of view.nodes) {
    if (node.state !== 'up' || node.role !== 'leader') continue;
    if (leader === null || node.term > leader.term) leader = node;
  }
  return leader;
}

export function nodeName(view: View, id: number): string {
  return view.nodes.find((node) => node.id === id)?.name ?? `#${id}`;
}

/** Replaces node ids such as `#6789` or `6789` by names such as `cy`. */
export function insertNames(text: string, view: View): string {
  return text.replace(/#?\b(\d+)\b/g, (mark, id: string) => {
    return view.nodes.find((node) => node.id === Number(id))?.name ?? mark;
  });
}
