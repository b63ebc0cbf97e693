import * as refusal from './refusal.js';
import type { State } from './state.js';
import type { KeyRange, LeaseId, Refused } from './types.js';

/** The rights of a user who is logged in, and does not have the role root. Each check returns why it is refused, or null. */
export class Rights {
  readonly #state: State;

  constructor(
    readonly user: string,
    state: State,
  ) {
    this.#state = state;
  }

  /** Needed for every key that the response, or a refusal, tells anything about. */
  read(range: KeyRange): Refused | null {
    const { user } = this;
    return this.#state.auth.mayRead(user, range) ? null : refusal.mayNotRead(user, range);
  }

  write(range: KeyRange): Refused | null {
    const { user } = this;
    return this.#state.auth.mayWrite(user, range) ? null : refusal.mayNotWrite(user, range);
  }

  /** For what only the role root may do. */
  root(): Refused {
    return refusal.needsRoot(this.user);
  }

  hasRole(role: string): boolean {
    return this.#state.auth.tables.users.get(this.user)?.roles.includes(role) === true;
  }

  /** Whether the user may read or write all keys of a lease. The work depends on the permissions, not on the keys. */
  mayUseKeysOf(lease: LeaseId, access: 'read' | 'write'): boolean {
    const { auth, leases, keyspace } = this.#state;
    if (leases.keyCountOf(lease) === 0) return true;
    const forbidden = auth.forbidden(this.user, access);
    keyspace.counter.total += forbidden.length;
    return !forbidden.some((range) => leases.hasKeysOf(lease, range));
  }
}
