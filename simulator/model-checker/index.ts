/** An exhaustive search of small worlds. README.md explains what is searched, and why that is enough. */
export type { Bound } from './bound.js';
export { boundOf, FIGURE_8 } from './plan.js';
export { PROPERTIES } from './properties.js';
export type { Property } from './properties.js';
export { Search } from './search.js';
export type { Counters, Found, SearchOptions, Stage } from './search.js';
