/**
 * The public API of the npm package `relevo`, which `npm run package` builds. Programs start with
 * `new Relevo('127.0.0.1:2379')`.
 */
export * from '../library/relevo.js';
export type { Auth } from '../library/auth.js';
export type { Election, Leadership } from '../library/election.js';
export type { Leases } from '../library/leases.js';
export type { Mirror } from '../library/mirror.js';
export type { Namespace } from '../library/namespace.js';
export type { HeldLock, LockOptions, Ownership } from '../library/ownership.js';
export { RelevoError, type FailureOutcome, type RelevoErrorCode } from '../library/error.js';
export type * from '../library/types.js';
