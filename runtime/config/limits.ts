/**
 * Computes the limits that have no setting of their own. They become part of the configuration of a node or a proxy.
 * Most follow from a related setting, so an operator changes one value, and the limits stay in proportion.
 */
import { WINDOW_BYTES, WINDOW_REQUESTS } from '#core/api/sizes.js';
import type { MemoryBudget } from '#core/memory/budget.js';
import type { ValuesOf } from './setting.js';
import type { NODE_SETTINGS } from './settings/index.js';
import { MIB } from './settings/units.js';

/** On a small node the window shrinks, so that a client rather waits than exceeds its share of the pool for clients. */
const WINDOW_FRACTION_OF_POOL = 1 / 8;
const WINDOW_BYTES_MIN = 8 * MIB;
/** A session takes 400 bytes of the quota. So idle sessions can fill a tenth of it. */
const DATA_BYTES_PER_SESSION = 4_000;
/** The range of the limit on sessions in the cluster. The lower end is twice the share of one address. */
const SESSIONS_MIN = 20_000;
const SESSIONS_MAX = 100_000;
const SESSIONS_PER_CONNECTION = 100;
/** A session expires after this time without a message. The cluster then cannot deduplicate its retried writes. */
const SESSION_TIMEOUT_MS = 60_000;
/** The log keeps a tenth of SNAPSHOT_ENTRIES before a snapshot. */
const TRAILING_DIVISOR = 10;

/** The limits for one client connection of a node or a proxy. */
export interface ConnectionLimits {
  /** The maximum number of unanswered requests. */
  readonly requestsPerConnection: number;
  /** The maximum total size of these requests, in bytes. */
  readonly bytesPerConnection: number;
  /** The maximum number of sessions that the connection may have open. */
  readonly sessionsPerConnection: number;
}

export interface NodeLimits extends ConnectionLimits {
  /** The maximum number of sessions in the cluster while this node leads. */
  readonly sessionsMax: number;
  readonly sessionTimeoutMs: number;
  /**
   * How many entries before a snapshot stay in the log, so that a follower that is a little behind needs no snapshot.
   */
  readonly trailingEntries: number;
  /** The maximum total size of these entries, in bytes. */
  readonly trailingBytes: number;
}

export const CONNECTION_LIMITS: ConnectionLimits = {
  requestsPerConnection: WINDOW_REQUESTS,
  bytesPerConnection: WINDOW_BYTES,
  sessionsPerConnection: SESSIONS_PER_CONNECTION,
};

export function deriveNodeLimits(
  values: ValuesOf<typeof NODE_SETTINGS>,
  memory: MemoryBudget,
): NodeLimits {
  return {
    ...CONNECTION_LIMITS,
    bytesPerConnection: clamp(
      memory.clients * WINDOW_FRACTION_OF_POOL,
      WINDOW_BYTES_MIN,
      WINDOW_BYTES,
    ),
    sessionsMax: clamp(memory.data / DATA_BYTES_PER_SESSION, SESSIONS_MIN, SESSIONS_MAX),
    sessionTimeoutMs: SESSION_TIMEOUT_MS,
    trailingEntries: Math.floor(values.snapshotEntries / TRAILING_DIVISOR),
    trailingBytes: values.snapshotBytes,
  };
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, Math.floor(value)));
}
