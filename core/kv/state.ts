/**
 * The data of the replicated state, and the checks of its memory quota. `Store` owns one `State`, and passes it to the
 * operations. The state is equal on all nodes that have applied the same entries.
 */
import type { Alarm } from './alarms.js';
import { Auth } from './auth/auth.js';
import { type Epochs, NO_EPOCHS } from './epoch.js';
import { Keyspace } from './data/keyspace.js';
import { MEMORY_OF_LEASE, LeaseTable } from './lease-table.js';
import { noSpace, heapQuotaExceeded } from './refusal.js';
import type { StateRules } from './rules.js';
import { SessionTable, type MemoryUsage } from './sessions/session-table.js';
import type { Refused } from './types.js';
import type { Member } from './members.js';
import type { WorkCounter } from './work.js';

export interface State {
  readonly keyspace: Keyspace;
  readonly leases: LeaseTable;
  readonly sessions: SessionTable;
  readonly rules: StateRules;
  readonly members: Map<number, Member>;
  /** The highest node id in any membership change, or 0 if there was none. A new member gets a higher id. */
  highestMember: number;
  /** Writes that add data are refused while the state takes at least this much memory, in bytes. */
  quota: number;
  auth: Auth;
  /**
   * The active alarms, the oldest first. A change replaces the list, because an open snapshot may read the old list.
   */
  alarms: readonly Alarm[];
  /** The random ids of the recent leaderships, which distinguish this cluster from a restored copy. */
  epochs: Epochs;
  /**
   * The lowest revision that a client may compact. Automatic compactions do not raise this revision, so they do not
   * make a client's compaction fail.
   */
  nextCompact: number;
}

/** The parts of the state that a snapshot stores. */
export type StateContents = Omit<State, 'rules' | 'quota'>;

/** Creates the contents of a new cluster. `counter` counts the work on them. */
export function createEmptyContents(counter?: WorkCounter): StateContents {
  const keyspace = new Keyspace(counter);
  return {
    keyspace,
    leases: new LeaseTable(keyspace.allItems),
    sessions: new SessionTable(),
    auth: new Auth(),
    members: new Map(),
    alarms: [],
    epochs: NO_EPOCHS,
    highestMember: 0,
    nextCompact: 0,
  };
}

/** Estimates the memory of the state, in bytes. All replicas get the same number, because nothing is measured. */
export function estimateMemory({ keyspace, leases, sessions, auth }: State): number {
  return keyspace.memory + leases.memory + sessions.memory + auth.memory;
}

export function getMemoryUsage(state: State): MemoryUsage {
  return { memory: estimateMemory(state), quota: state.quota };
}

/** Returns a refusal if the state is at its quota, or null. `copiedBytes`, which the write will add, count as used. */
export function checkQuota(state: State, copiedBytes = 0): Refused | null {
  return state.rules.hasSpace(estimateMemory(state) + copiedBytes, state.quota)
    ? null
    : noSpace(state.quota, countFillingLeases(state));
}

/** Returns the number of leases, if they take a quarter of the quota or more. Otherwise it returns 0. */
export function countFillingLeases({ leases, quota }: State): number {
  return leases.size * MEMORY_OF_LEASE >= quota / 4 ? leases.size : 0;
}

/**
 * Leases, users and roles live in the JavaScript heap, which is much smaller than the memory of a large host. So
 * leases, users and roles may use only half of the quota, within these limits.
 */
const HEAP_QUOTA_BYTES_MIN = 64 * 1024 * 1024;
const HEAP_QUOTA_BYTES_MAX = 1024 * 1024 * 1024;

/** Returns why a write that adds a lease, a user or a role is refused, or null. */
export function checkHeapQuota(state: State): Refused | null {
  const bytesMax = Math.min(HEAP_QUOTA_BYTES_MAX, Math.max(HEAP_QUOTA_BYTES_MIN, state.quota / 2));
  const bytes = state.leases.size * MEMORY_OF_LEASE + state.auth.memory;
  return checkQuota(state) ?? (bytes < bytesMax ? null : heapQuotaExceeded(bytesMax));
}
