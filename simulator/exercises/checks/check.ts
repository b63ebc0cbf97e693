/**
 * A check is a short scenario that every right rule passes. This file has its type, and the parts that checks share.
 */
import type { CallStatus, Playground } from '../../playground/index.js';

export interface Step {
  /** What happens, in sentences that are true for any rule. */
  readonly description: string;
  /** What must be true at the end of the step, as a sentence. */
  readonly expected: string;
  /** Statements of the scenario language, separated by semicolons. */
  readonly run: string;
  /** Checks what that language cannot express. `calls` are those of this step. Returns what is wrong, or null. */
  readonly verify?: (cluster: Playground, calls: readonly CallStatus[]) => string | null;
}

export interface Check {
  readonly title: string;
  /** The header of the scenario, separated by semicolons. */
  readonly settings: string;
  readonly steps: readonly Step[];
}

export const names = (size: number): string[] =>
  ['ada', 'bob', 'cy', 'dan', 'eve', 'fay', 'gus'].slice(0, size);

export const capitalize = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

/** Joins the statements for all items. */
export const each = <Item>(items: readonly Item[], run: (item: Item) => string): string =>
  items.map(run).join(';');

export const repeat = (count: number, run: (index: number) => string): string =>
  each([...Array(count).keys()], run);

/** Election timers are so long that the check decides who campaigns. */
export const cluster = (size: number, timeoutOfAda = '60s'): string =>
  `cluster ${names(size)
    .map((name) => `${name} ${name === 'ada' ? timeoutOfAda : '60s'}`)
    .join(', ')}; links 20ms`;

export const partition = (left: readonly string[], right: readonly string[]): string =>
  each(left, (from) => each(right, (to) => `cut ${from} <-> ${to}`));

/** The pause lets nodes connect, and notice that their leader is silent. */
export const campaign = (node: string): string => `wait 1s; expire timer ${node}`;

export const elect = (node: string): string => `${campaign(node)}; until leader is ${node}`;

export const transfer = (node: string): string =>
  `transfer ${node}; until leader is ${node}; wait 300ms`;

export const ADA_LEADS: Step = {
  description: 'Ada campaigns, and a client writes x=1.',
  expected: 'Ada must become the leader, and all running nodes must apply the write.',
  run: `${elect('ada')}; set x 1 via ada; until converged`,
};

/** Every exercise ends with this check of progress. */
export const FAILOVERS: Check = {
  title: 'One leader fails after the other',
  settings: cluster(3),
  steps: [
    ADA_LEADS,
    ...(
      [
        ['ada', 'bob'],
        ['bob', 'cy'],
        ['cy', 'ada'],
      ] as const
    ).map(([old, next]) => ({
      description: `${capitalize(old)} is killed, and ${next} campaigns. A client writes, ${old} returns, and the client reads.`,
      expected: `${capitalize(next)} must become the leader, both requests must succeed, and ${old} must catch up.`,
      run: `kill ${old}; ${elect(next)}; set x ${next}; start ${old}; until converged; get x expect value ${next}`,
    })),
  ],
};
