/**
 * Clients outlive a cluster that is wiped, restored, or started from older copies of its disks. Such a cluster uses the same log
 * indexes, terms and revisions again. So each leader begins an epoch with a random id, and the ids of leases and sessions contain it.
 * A revision and the epoch in which it was made identify one history, as an index and its term do within one Raft log.
 * See docs/decisions/epochs.md.
 */
import {
  asCount,
  listMember,
  Malformed,
  optionalCount,
  type Members,
} from './text/json-members.js';

export interface Epochs {
  /** The id of the cluster's first epoch; 0: none has begun. */
  readonly origin: number;
  /** The newest epochs, the oldest first. Each made the revisions above `after`, until the next one began. */
  readonly recent: readonly (readonly [id: number, after: number])[];
  /** Set until the first epoch of a state that came from a backup. A state that was `moved` keeps its revisions. */
  readonly source?: 'restored' | 'moved';
}

export const NO_EPOCHS: Epochs = { origin: 0, recent: [] };

/** A watch that was away for more leaders than this is only checked by its revision. */
const RECENT_MAX = 16;

/** Ten digits. All ids then stay below the leases of proxies (core/api/reserved.ts) and the secret ids of sessions. */
export const epochIdFrom = (random: number): number => 1e9 + (random % 2.9e9);

/** The id of a lease or a session that entry `index` creates. It begins with the epoch's digits, and ends with those of the index. */
export const idAt = ({ recent }: Epochs, index: number): number =>
  (recent.at(-1)?.[0] ?? 0) * 1e6 + index;

/** The epoch that made this revision, which the state must have reached; 0: unknown. */
export const epochOf = ({ recent }: Epochs, revision: number): number =>
  recent.findLast(([, after]) => after < revision)?.[0] ?? 0;

/** Adds an epoch that begins at this revision. */
export function withEpoch(
  { origin, recent, source }: Epochs,
  id: number,
  revision: number,
): Epochs {
  // The first epoch claims all earlier revisions, so that no client of another cluster can continue from them.
  const begins = origin === 0 && source !== 'moved' ? 0 : revision;
  const withWrites = recent.filter(([, after]) => after < begins).slice(1 - RECENT_MAX);
  return { origin: origin || id, recent: [...withWrites, [id, begins]] };
}

/** The members for the head of a snapshot, each after a comma. */
export function epochsText({ origin, recent, source }: Epochs): string {
  if (source !== undefined) return `,"source":"${source}"`;
  return recent.length === 0 ? '' : `,"origin":${origin},"epochs":${JSON.stringify(recent)}`;
}

/** The opposite of `epochsText`. Throws `Malformed`. */
export function epochsOf(head: Members): Epochs {
  const { source } = head;
  if (source === 'restored' || source === 'moved') return { ...NO_EPOCHS, source };
  if (source !== undefined) throw new Malformed('has a "source" that is not known here');
  if (head['epochs'] === undefined) return NO_EPOCHS;
  const recent = listMember(head, 'epochs').map((pair) => {
    if (!Array.isArray(pair) || pair.length !== 2)
      throw new Malformed('has "epochs" that are not pairs');
    return [asCount(pair[0], 'epochs'), asCount(pair[1], 'epochs')] as const;
  });
  return { origin: optionalCount(head, 'origin', 0), recent };
}

/** The highest revision that a backup may have: the year 2096 in microseconds. */
export const RESTORED_REVISION_MAX = 4e15;

/** More revisions than a cluster writes between its backup and the restore. */
const RAISE = 1_000_000_000;

/**
 * The first revision of a restored cluster: the time in microseconds since 1970. No cluster makes a million revisions per second, so all
 * earlier ones are lower. `revision`: that of the backup. A clock that is behind it, or beyond the year 2096, is wrong, and is not used.
 */
export function revisionAfterRestore(revision: number, clockUs: number): number {
  return clockUs > revision && clockUs <= RESTORED_REVISION_MAX ? clockUs : revision + RAISE;
}
