/**
 * Computes the limits that have no setting of their own. They become part of the configuration of a node or a proxy. Most follow
 * from a related setting, so an operator changes one value, and the limits stay in proportion.
 */
import { WINDOW_BYTES, WINDOW_REQUESTS } from '#core/api/sizes.js';
import type { MemoryBudget } from '#core/memory/budget.js';
import type { ValuesOf } from './setting.js';
import type { NODE_SETTINGS } from './settings/index.js';
import { MIB } from './settings/units.js';

/** On a small node the window shrinks, so that a client rather waits than exceeds its share of the pool for clients. */
const WINDOW_FRACTION_OF_POOL = 1 / 8;
const WINDOW_BYTES_MIN = 8 * MIB;
/** A session takes 400 bytes of the quota. So by default, idle sessions can fill a tenth of it. */
const DATA_BYTES_PER_SESSION = 4_000;
/** The range of the default of MAX_SESSIONS. The lower end is twice the default share of one address. */
const DEFAULT_SESSIONS_MIN = 20_000;
const DEFAULT_SESSIONS_MAX = 100_000;
/** One connection may open MAX_SESSIONS divided by this number, but at least the minimum below. */
const CONNECTIONS_TO_FILL_SESSIONS = 1_000;
const SESSIONS_PER_CONNECTION_MIN = 10;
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
  /** How many entries before a snapshot stay in the log, so that a follower that is a little behind needs no snapshot. */
  readonly trailingEntries: number;
  /** The maximum total size of these entries, in bytes. */
  readonly trailingBytes: number;
}

/** Computes the limits for one connection from the value of MAX_SESSIONS, which is null if it is not set. */
export function deriveConnectionLimits(sessionsMax: number | null): ConnectionLimits {
  const share = Math.floor((sessionsMax ?? DEFAULT_SESSIONS_MAX) / CONNECTIONS_TO_FILL_SESSIONS);
  return {
    requestsPerConnection: WINDOW_REQUESTS,
    bytesPerConnection: WINDOW_BYTES,
    sessionsPerConnection: Math.max(SESSIONS_PER_CONNECTION_MIN, share),
  };
}

export function deriveNodeLimits(
  values: ValuesOf<typeof NODE_SETTINGS>,
  memory: MemoryBudget,
): NodeLimits {
  return {
    ...deriveConnectionLimits(values.sessionsMax),
    bytesPerConnection: clamp(
      memory.clients * WINDOW_FRACTION_OF_POOL,
      WINDOW_BYTES_MIN,
      WINDOW_BYTES,
    ),
    sessionsMax:
      values.sessionsMax ??
      clamp(memory.data / DATA_BYTES_PER_SESSION, DEFAULT_SESSIONS_MIN, DEFAULT_SESSIONS_MAX),
    trailingEntries: Math.floor(values.snapshotEntries / TRAILING_DIVISOR),
    trailingBytes: values.snapshotBytes,
  };
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, Math.floor(value)));
}
