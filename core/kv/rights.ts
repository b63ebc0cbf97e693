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

  /** Whether the user may write the keys of a lease. Only `keysMax` of them are checked, so that the work is bounded. */
  mayWriteKeysOf(lease: LeaseId, keysMax: number): boolean {
    const { auth, leases, keyspace } = this.#state;
    let left = keysMax;
    for (const key of leases.keysOf(lease)) {
      if (left-- === 0) break;
      keyspace.counter.total++;
      if (!auth.mayWriteKey(this.user, key)) return false;
    }
    return true;
  }
}
