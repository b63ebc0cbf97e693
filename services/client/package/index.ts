/** What the npm package `relevo` exports. `npm run package` builds it. */
export * from '../relevo.js';
export type { Auth } from '../auth.js';
export type { Election, Leadership } from '../election.js';
export type { Leases } from '../leases.js';
export type { Namespace } from '../namespace.js';
export type { LockOptions, Ownership } from '../ownership.js';
export { RelevoError, type FailureOutcome, type RelevoErrorCode } from '../error.js';
export type * from '../types.js';
