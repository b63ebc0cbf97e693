/** What the npm package `relevo` exports. `npm run package` builds it. */
export * from '../relevo.js';
export type { Auth } from '../auth.js';
export type { Leases } from '../leases.js';
export { RelevoError, type FailureOutcome, type RelevoErrorCode } from '../error.js';
export type * from '../types.js';
