/** Checks the state of the continuous backup, which the archiver reports to the proxies. */
import type { ArchiveStatus } from '#proto/generated/relevo/v1/admin.js';
import { describePosition } from '#services/archiver/archive.js';
import { badFinding, okFinding, skippedFinding, warnFinding, type Finding } from './finding.js';

/**
 * An archive is out of date after this time, which exceeds any RELEVO_ARCHIVE_INTERVAL.
 * The alert RelevoArchiveOld has the same limit.
 */
const AGE_MS_MAX = 15 * 60_000;
const REMEDY = 'check that `relevo archive run` is running, and read its log';
const GAP_REMEDY =
  'run `relevo archive verify` to see which revisions are missing. The warning ends when the gap is older than RELEVO_ARCHIVE_DAYS';
const CLOCK_REMEDY =
  'correct the clocks of the archiver, the proxy and the nodes; until then, restore by revision';

/** Takes the answer of each proxy, and uses the newest report. */
export function checkArchive(statuses: readonly (ArchiveStatus | undefined)[]): Finding {
  const [status] = statuses.filter((each) => each !== undefined).sort((a, b) => a.ageMs - b.ageMs);
  if (status === undefined)
    return skippedFinding('archive', 'no archiver has reported since the start of the proxy');
  if (status.isDamaged)
    return badFinding(
      'archive',
      'a file is lost or damaged, so the newest state cannot be restored',
      REMEDY,
    );
  const age = `${Math.round(status.ageMs / 1_000)} s`;
  const seen = status.isCurrent
    ? `it was up to date ${age} ago, and reaches revision ${describePosition(status)}`
    : `it has not been up to date for at least ${age}`;
  if (status.ageMs > AGE_MS_MAX) return badFinding('archive', seen, REMEDY);
  if (!status.isCurrent) return warnFinding('archive', seen, REMEDY);
  if (status.hasGap) return warnFinding('archive', `${seen}, but has a gap`, GAP_REMEDY);
  if (status.clocksDiffer)
    return warnFinding('archive', `${seen}, but new revisions get no times`, CLOCK_REMEDY);
  return okFinding('archive', seen);
}
