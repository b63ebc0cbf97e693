/**
 * The permission checks for one request. The `authorize` function of each operation receives a `Rights`, and checks the
 * rights that the operation needs. A `Rights` is only created for a user who is logged in and does not have the role
 * root.
 */
import { findNextGap } from './gaps.js';
import * as refusal from '../refusal.js';
import type { State } from '../state.js';
import type { KeyRange, LeaseId, Refused } from '../types.js';

/** Each check returns the refusal if the user lacks the right, and otherwise null. */
export class Rights {
  readonly #state: State;
  /** Caches the successful checks of leases, because thousands of puts in one transaction may name the same lease. */
  #permittedLeases: Set<string> | undefined;

  constructor(
    readonly user: string,
    state: State,
  ) {
    this.#state = state;
  }

  /** An operation must check this for every key about which its response or its refusal reveals anything. */
  read(range: KeyRange): Refused | null {
    const { user } = this;
    return this.#state.auth.mayRead(user, range) ? null : refusal.mayNotRead(user, range);
  }

  write(range: KeyRange): Refused | null {
    const { user } = this;
    return this.#state.auth.mayWrite(user, range) ? null : refusal.mayNotWrite(user, range);
  }

  /** A user may attach keys to a lease, renew it or revoke it only with the right to write all keys of the lease. */
  writeLease(lease: LeaseId): Refused | null {
    return this.#mayAccessKeysOf(lease, 'write') ? null : refusal.mayNotUseLease(lease);
  }

  readLease(lease: LeaseId): Refused | null {
    return this.#mayAccessKeysOf(lease, 'read') ? null : refusal.mayNotSeeLease();
  }

  /** Always refuses, because this user does not have the role root. */
  requireRoot(): Refused {
    return refusal.needsRoot(this.user);
  }

  hasRole(role: string): boolean {
    return this.#state.auth.tables.users.get(this.user)?.roles.includes(role) === true;
  }

  /** Returns whether the user may read or write all keys of a lease. It visits at most one key for each permission. */
  #mayAccessKeysOf(lease: LeaseId, access: 'read' | 'write'): boolean {
    const { auth, leases, keyspace } = this.#state;
    const cacheKey = `${access} ${lease}`;
    if (this.#permittedLeases?.has(cacheKey) === true) return true;
    // A gap is a range of forbidden keys. The loop jumps from gap to gap, and looks for a key of the lease in each.
    const gaps = auth.forbiddenRanges(this.user, access);
    for (let key = leases.nextKeyOf(lease, ''); key !== undefined;) {
      keyspace.counter.total++;
      const gap = findNextGap(gaps, key);
      if (gap === undefined) break;
      if (gap.key <= key) return false;
      key = leases.nextKeyOf(lease, gap.key);
    }
    (this.#permittedLeases ??= new Set()).add(cacheKey);
    return true;
  }
}
