/** Helpers for the playground's tests. */
import { toEnglish } from '#core/events/phrase.js';
import { Playground, type Action, type ResolveRules, type Start } from '../index.js';

/** Creates a playground with three nodes and a leader. */
export function elected(start: Partial<Start> = {}, resolve?: ResolveRules): Playground {
  const playground = new Playground({ seed: 7, nodes: 3, ...start }, resolve);
  until(playground, () => leaderOf(playground) !== 0);
  playground.advance(300);
  return playground;
}

/** Throws if the action is refused. */
export function done(playground: Playground, action: Action): void {
  const result = playground.applyAction(action);
  if (!result.ok) throw new Error(`${JSON.stringify(action)}: ${toEnglish(result.reason)}`);
}

/** Returns the reason for the refusal. Throws if the action is accepted. */
export function refusalOf(playground: Playground, action: Action): string {
  const result = playground.applyAction(action);
  if (result.ok) throw new Error(`${JSON.stringify(action)} was not refused`);
  return toEnglish(result.reason);
}

/** Runs until the condition is true. Throws after one minute of simulated time. */
export function until(playground: Playground, isSo: () => boolean): void {
  const end = playground.atMs + 60_000;
  while (!isSo()) {
    if (playground.atMs > end) throw new Error('the condition did not become true');
    playground.step();
  }
}

/** The running leader in the newest term; 0: none. */
export function leaderOf(playground: Playground): number {
  const leaders = playground
    .status(0)
    .members.flatMap(({ state, status }) =>
      state === 'up' && status?.role === 'leader' ? [status] : [],
    )
    .sort((a, b) => b.term - a.term);
  return leaders[0]?.node ?? 0;
}

export function followersOf(playground: Playground): number[] {
  const leader = leaderOf(playground);
  return playground.status(0).members.flatMap(({ node }) => (node === leader ? [] : [node]));
}

export function memberOf(playground: Playground, node: number) {
  const member = playground.status().members.find((one) => one.node === node);
  if (member === undefined) throw new Error(`there is no member ${node}`);
  return member;
}

export function texts(playground: Playground, node: number): string[] {
  return playground.feed().flatMap((line) => (line.node === node ? [line.text] : []));
}
