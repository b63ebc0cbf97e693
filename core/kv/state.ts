import type { Alarm } from './alarms.js';
import type { Auth } from './auth/auth.js';
import type { Epochs } from './epoch.js';
import type { Keyspace } from './data/keyspace.js';
import { MEMORY_OF_LEASE, type LeaseTable } from './lease-table.js';
import { noSpace, noSpaceForObjects } from './refusal.js';
import type { StateRules } from './rules.js';
import type { SessionTable, Space } from './sessions/session-table.js';
import type { Refused } from './types.js';

/** The parts of the replicated state that writes use. They are equal on all nodes. */
export interface State {
  readonly keyspace: Keyspace;
  readonly leases: LeaseTable;
  readonly sessions: SessionTable;
  readonly rules: StateRules;
  /** Writes that add data are refused while the state takes so much memory, in bytes. */
  quota: number;
  auth: Auth;
  /** In the order of their activation. A change replaces the list. */
  alarms: readonly Alarm[];
  epochs: Epochs;
  /**
   * The lowest revision that a client may compact. Only compactions by clients raise it, so that a client gets no error because the
   * cluster has compacted by itself.
   */
  nextCompact: number;
}

/** Approximately, in bytes. All replicas compute the same, because it depends only on the state. */
export function memoryOf({ keyspace, leases, sessions, auth }: State): number {
  return keyspace.memory + leases.memory + sessions.memory + auth.memory;
}

export function spaceOf(state: State): Space {
  return { memory: memoryOf(state), quota: state.quota };
}

/** Why a write that adds data is refused, or null. `copiedBytes`: what it adds besides the data in its request. */
export function quotaProblem(state: State, copiedBytes = 0): Refused | null {
  return state.rules.hasSpace(memoryOf(state) + copiedBytes, state.quota)
    ? null
    : noSpace(state.quota);
}

/** Leases, users and roles are objects in the JavaScript heap, which is much smaller than a large host. They get half of the quota, within these limits. */
const OBJECT_BYTES_MIN = 64 * 1024 * 1024;
const OBJECT_BYTES_MAX = 1024 * 1024 * 1024;

/** Why a write that adds a lease, a user or a role is refused, or null. */
export function objectQuotaProblem(state: State): Refused | null {
  const bytesMax = Math.min(OBJECT_BYTES_MAX, Math.max(OBJECT_BYTES_MIN, state.quota / 2));
  const bytes = state.leases.size * MEMORY_OF_LEASE + state.auth.memory;
  return quotaProblem(state) ?? (bytes < bytesMax ? null : noSpaceForObjects(bytesMax));
}
