/** Decides whether the nodes of a local cluster can elect a leader, and explains what prevents it. */
import type { ProcessState } from './process.js';

/** The names of the two ends of a link that is cut. */
export type Cut = readonly [string, string];

interface Node {
  readonly name: string;
  readonly process: { readonly state: ProcessState };
}

/**
 * Returns those of the `running` nodes that can have a leader. A leader needs links to a majority of all `total` nodes.
 */
export function findMajority(
  running: readonly string[],
  total: number,
  cuts: readonly Cut[],
): ReadonlySet<string> {
  const areLinked = (a: string, b: string): boolean =>
    a === b || !cuts.some((cut) => cut.includes(a) && cut.includes(b));
  const groups = running.map((leader) => running.filter((other) => areLinked(leader, other)));
  return new Set(groups.filter((group) => group.length > total / 2).flat());
}

export function namesIn(state: ProcessState, nodes: readonly Node[]): string[] {
  return nodes.filter(({ process }) => process.state === state).map(({ name }) => name);
}

/** Names the nodes that are down and the links that are cut, and then the commands that bring a majority back. */
export function describeObstacles(nodes: readonly Node[], allCuts: readonly Cut[]): string {
  const stopped = namesIn('stopped', nodes);
  const paused = namesIn('paused', nodes);
  // A cut ends with the process at one of its ends.
  const cuts = allCuts.filter((cut) => !cut.some((name) => stopped.includes(name)));
  const causes = [
    ...stopped.map((name) => `${name} is stopped`),
    ...paused.map((name) => `${name} is paused`),
    ...cuts.map(([a, b]) => `the link between ${a} and ${b} is cut`),
  ];
  // `heal` is last, because a paused node would miss it.
  const steps = [
    ...(paused.length > 0 ? [`resume ${paused.join(' ')}`] : []),
    ...(stopped.length > 0 ? [`start ${stopped.join(' ')}`] : []),
    ...(cuts.length > 0 ? ['heal'] : []),
  ];
  const isHealEnough = cuts.length > 0 && paused.length === 0 && stopped.length < nodes.length / 2;
  return `${causes.join(', ')}; to continue: ${isHealEnough ? 'heal' : steps.join(', then ')}`;
}
