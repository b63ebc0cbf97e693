/**
 * The client library. Start with {@link Relevo}, which has the methods on keys, and leads to {@link Leases},
 * {@link Auth}, {@link Election} and {@link Mirror}. A call that fails rejects with a {@link RelevoError}.
 *
 * @module
 */
export * from '../relevo.js';
export type { Auth } from '../auth.js';
export type { Election, Leadership } from '../election.js';
export type { Leases } from '../leases.js';
export type { Mirror } from '../mirror.js';
export type { Namespace } from '../namespace.js';
export type { Ownership } from '../candidate.js';
export type { HeldLock, LockOptions } from '../ownership.js';
export type { RegisterOptions, Registration } from '../registration.js';
export type { SettingsSchema } from '../settings/schema.js';
export type { Settings, SettingsOptions } from '../settings/settings.js';
export { SettingsError } from '../settings/error.js';
export { RelevoError, type FailureOutcome, type RelevoErrorCode } from '../error.js';
export type * from '../types.js';
