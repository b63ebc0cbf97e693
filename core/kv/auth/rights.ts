import { gapFrom } from './auth.js';
import * as refusal from '../refusal.js';
import type { State } from '../state.js';
import type { KeyRange, LeaseId, Refused } from '../types.js';

/** The rights of a user who is logged in, and does not have the role root. Each check returns why it is refused, or null. */
export class Rights {
  readonly #state: State;
  /** Thousands of puts in one transaction may name the same lease. */
  #usable: Set<string> | undefined;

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

  /** Whether the user may read or write all keys of a lease. It visits at most one key for each permission. */
  mayUseKeysOf(lease: LeaseId, access: 'read' | 'write'): boolean {
    const { auth, leases, keyspace } = this.#state;
    const use = `${access} ${lease}`;
    if (this.#usable?.has(use) === true) return true;
    const gaps = auth.forbidden(this.user, access);
    for (let key = leases.nextKeyOf(lease, ''); key !== undefined;) {
      keyspace.counter.total++;
      const gap = gapFrom(gaps, key);
      if (gap === undefined) break;
      if (gap.key <= key) return false;
      key = leases.nextKeyOf(lease, gap.key);
    }
    (this.#usable ??= new Set()).add(use);
    return true;
  }
}
