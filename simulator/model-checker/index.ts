/**
 * Tries every order of events in a cluster of three production Raft cores, within the limits of a model (`plan.ts`). A
 * *world* is one state of the whole cluster. The search is breadth-first, so a counter-example is as short as possible.
 */
export type { Bound } from './bound.js';
export { boundOf, FIGURE_8 } from './plan.js';
export { PROPERTIES } from './properties.js';
export type { Property } from './properties.js';
export { Search } from './search.js';
