/** The worlds that `npm run test:long` searches, and larger ones for nightly runs. Each is searched completely. */
import type { Bound } from './bound.js';
import { BLANK } from './bound.js';

export interface Plan {
  readonly name: string;
  readonly bound: Bound;
}

const LEAST: Bound = {
  terms: 1,
  timeouts: 1,
  heartbeats: 0,
  entries: 0,
  crashes: 0,
  reads: 0,
  drops: 0,
  duplicates: 0,
  messages: 8,
  batch: 1,
  logs: BLANK,
};

/** Returns a bound with the least values, except for those in `more`. */
export const boundOf = (more: Partial<Bound>): Bound => ({ ...LEAST, ...more });

const RIVALS = { terms: 2, timeouts: 2 };
const WRITE = { entries: 1, crashes: 1 };

/** The logs of figure 8 (c) in the Raft paper, with one entry for each term. */
export const FIGURE_8: readonly (readonly number[])[] = [[1], [], [2]];

export const CI: readonly Plan[] = [
  { name: 'a write and a crash', bound: boundOf(WRITE) },
  { name: 'rivals', bound: boundOf({ ...RIVALS, messages: 4 }) },
  { name: 'rivals, any loss', bound: boundOf({ ...RIVALS, messages: 3, drops: 'any' }) },
  {
    name: 'a write, a crash, a loss, a double',
    bound: boundOf({ ...WRITE, drops: 1, duplicates: 1, messages: 3 }),
  },
  { name: 'rivals and a read', bound: boundOf({ ...RIVALS, reads: 1, messages: 3 }) },
  { name: 'a write, a crash, a read', bound: boundOf({ ...WRITE, reads: 1, messages: 3 }) },
  {
    name: 'rivals, and a disk that lost what it had confirmed',
    bound: boundOf({ ...RIVALS, crashes: 1, olderDisks: true, messages: 3 }),
  },
  { name: 'two reads', bound: boundOf({ reads: 2, heartbeats: 1, messages: 4 }) },
  {
    name: 'two logs at odds',
    bound: boundOf({ terms: 3, logs: FIGURE_8, heartbeats: 1, crashes: 1, messages: 3 }),
  },
];

export const NIGHTLY: readonly Plan[] = [
  ...CI,
  {
    name: 'a write, a crash, a loss, a double; more messages',
    bound: boundOf({ ...WRITE, drops: 1, duplicates: 1, messages: 4 }),
  },
  {
    name: 'rivals, any loss; more messages',
    bound: boundOf({ ...RIVALS, messages: 4, drops: 'any' }),
  },
  {
    name: 'rivals and a read; more messages',
    bound: boundOf({ ...RIVALS, reads: 1, messages: 4 }),
  },
  { name: 'rivals; more messages', bound: boundOf({ ...RIVALS, messages: 5 }) },
  {
    name: 'figure 8',
    bound: boundOf({ terms: 4, timeouts: 2, logs: FIGURE_8, messages: 4 }),
  },
  {
    name: 'rivals, a write and a crash',
    bound: boundOf({ ...RIVALS, ...WRITE, messages: 3 }),
  },
];
