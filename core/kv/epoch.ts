/**
 * An epoch is the period in which one node leads. Unlike a Raft term, an epoch has a random id.
 *
 * Clients outlive a cluster that is wiped, restored, or started from older copies of its disks. Such a cluster uses the
 * same log indexes, terms and revisions again. So the ids of leases and sessions contain the id of the epoch. A
 * revision and its epoch identify one history, as an index and its term do in one Raft log. See
 * docs/decisions.md#epochs.
 */
import {
  asCount,
  readList,
  Malformed,
  readOptionalCount,
  type JsonObject,
} from './text/json-readers.js';

export interface Epochs {
  /** The id of the cluster's first epoch, or 0 before it begins. */
  readonly origin: number;
  /** The last few epochs, in order. Each created the revisions above `after`, until the next epoch began. */
  readonly recent: readonly (readonly [id: number, after: number])[];
  /**
   * Marks a state from a backup, until its first epoch begins. A `moved` state continues at the revision of the old
   * cluster. A `restored` state jumps to `revisionAfterRestore`.
   */
  readonly source?: 'restored' | 'moved';
}

export const NO_EPOCHS: Epochs = { origin: 0, recent: [] };

/** The number of epochs that the state keeps. A watch from an older epoch is checked only by its revision. */
const RECENT_MAX = 16;

/** Epoch ids have ten digits. `deriveId` then stays below the ids reserved for proxy leases and for random sessions. */
const EPOCH_ID_MIN = 1e9;
const EPOCH_ID_COUNT = 2.9e9;
/** A derived id is the epoch id times this number, plus a log index. */
const EPOCH_ID_SCALE = 1e6;

export const epochIdFrom = (random: number): number => EPOCH_ID_MIN + (random % EPOCH_ID_COUNT);

/** Derives the id of the lease or the session that the log entry `index` creates. */
export const deriveId = ({ recent }: Epochs, index: number): number =>
  (recent.at(-1)?.[0] ?? 0) * EPOCH_ID_SCALE + index;

/** Returns the epoch that made this revision, or 0 if it is unknown. The state must have reached the revision. */
export const epochOf = ({ recent }: Epochs, revision: number): number =>
  recent.findLast(([, after]) => after < revision)?.[0] ?? 0;

interface HistoryEnd {
  readonly revision: number;
  readonly epochs: Epochs;
}

/**
 * Whether `later` certainly lacks the newest revision of `earlier`. If `later` has forgotten that revision's epoch,
 * only the revisions are compared.
 */
export function lacksRevisionOf(later: HistoryEnd, earlier: HistoryEnd): boolean {
  const { revision } = earlier;
  const expected = epochOf(earlier.epochs, revision);
  if (expected === 0) return false;
  const found = epochOf(later.epochs, revision);
  return later.revision < revision || (found !== 0 && found !== expected);
}

export function withEpoch(
  { origin, recent, source }: Epochs,
  id: number,
  revision: number,
): Epochs {
  // The first epoch also covers all earlier revisions, so a client that saw these revisions in another cluster gets a
  // mismatch. A moved cluster is the exception, because it continues the history of the old cluster.
  const start = origin === 0 && source !== 'moved' ? 0 : revision;
  // Epochs that made no revision are dropped. The slice leaves room for the new epoch.
  const withWrites = recent.filter(([, after]) => after < start).slice(1 - RECENT_MAX);
  return { origin: origin || id, recent: [...withWrites, [id, start]] };
}

/** Returns the JSON fields for the first line of a snapshot. */
export function encodeEpochs({ origin, recent, source }: Epochs): string {
  if (source !== undefined) return `"source":"${source}"`;
  return recent.length === 0 ? '' : `"origin":${origin},"epochs":${JSON.stringify(recent)}`;
}

/** Reads the fields that `encodeEpochs` writes. Throws `Malformed`. */
export function decodeEpochs(head: JsonObject): Epochs {
  const { source } = head;
  if (source === 'restored' || source === 'moved') return { ...NO_EPOCHS, source };
  if (source !== undefined) throw new Malformed('has a "source" that is unknown');
  if (head['epochs'] === undefined) return NO_EPOCHS;
  const recent = readList(head, 'epochs').map((pair) => {
    if (!Array.isArray(pair) || pair.length !== 2)
      throw new Malformed('has "epochs" that are not pairs');
    return [asCount(pair[0], 'epochs'), asCount(pair[1], 'epochs')] as const;
  });
  return { origin: readOptionalCount(head, 'origin', 0), recent };
}

/** The highest revision that a backup may have: the year 2096 in microseconds. */
export const RESTORED_REVISION_MAX = 4e15;

/**
 * The number of revisions to skip if the clock is wrong. We assume that the old cluster wrote fewer revisions after its
 * backup.
 */
const REVISION_GAP = 1_000_000_000;

/**
 * Returns the first revision of a cluster that is restored from a backup at `revision`. That first revision is the time
 * in microseconds since 1970. No cluster makes a million revisions per second, so clients have seen only lower
 * revisions. A clock that is below `revision` or beyond the year 2096 is wrong, and is not used.
 */
export function revisionAfterRestore(revision: number, clockUs: number): number {
  return clockUs > revision && clockUs <= RESTORED_REVISION_MAX ? clockUs : revision + REVISION_GAP;
}
