/**
 * A restored cluster must not repeat a revision, a lease id or a session id of an earlier life, and the backup can't know how far
 * those lives got. So its first entry begins an epoch: the time of its first leader, in microseconds since 1970. Revisions go on
 * from there, and ids are the epoch plus a log index. No cluster makes a million of either per second, so all earlier ones are
 * lower (docs/decisions/epochs.md). A cluster that was never restored has epoch 0.
 *
 * A cluster that was moved from a stopped source keeps its revisions, because the source has made no later ones. Its ids begin an
 * epoch too: a client may still hold the id of a lease that has ended, and no snapshot has that.
 */

/** Null: the state was restored, and its epoch has not begun. `moved`: the same, but it keeps its revisions. */
export type Epoch = number | null | 'moved';

/** The id of a lease or a session that this entry of the log begins. */
export const idAt = (epoch: Epoch, index: number): number =>
  (typeof epoch === 'number' ? epoch : 0) + index;

/** The year 2096. It leaves room for all ids below the secret ids of sessions, which begin at 2^52. */
export const EPOCH_MAX = 4e15;

/** More revisions than a cluster writes between its backup and the restore. */
const RAISE = 1_000_000_000;

/** `revision`: that of the backup. A clock that is behind it, or beyond EPOCH_MAX, is wrong, and is not used. */
export function epochAfter(revision: number, clockUs: number): number {
  return clockUs > revision && clockUs <= EPOCH_MAX ? clockUs : revision + RAISE;
}
