/**
 * Serves relevo.v1.Archive, and remembers when the continuous backup was last up to date. The archiver cannot write
 * that time into a key, because each such write would be another change to archive.
 */
import type {
  ArchiveReport,
  ArchiveServer,
  ArchiveStatus,
} from '#proto/generated/relevo/v1/admin.js';
import type { Metrics } from '#runtime/telemetry/index.js';
import { adaptUnaryHandler } from './api/grpc/server.js';
import type { BackendServices } from './backend.js';

export class ArchiveReports {
  #last: (ArchiveReport & { readonly upToDateAt: number }) | null = null;

  get status(): ArchiveStatus | undefined {
    if (this.#last === null) return undefined;
    const { upToDateAt, ...report } = this.#last;
    return { ...report, ageMs: Math.max(0, Date.now() - upToDateAt) };
  }

  createService(checkRoot: BackendServices['checkRoot']): ArchiveServer {
    return {
      report: adaptUnaryHandler(async (report, call) => {
        // A false report would silence the alert.
        await checkRoot('report archive', call);
        const upToDateAt =
          report.isCurrent || this.#last === null ? Date.now() : this.#last.upToDateAt;
        this.#last = { ...report, upToDateAt };
        return {};
      }),
    };
  }

  addMetrics(metrics: Metrics): void {
    metrics.gauge(
      'relevo_archive_timestamp_seconds',
      'When the archive was last up to date, or else when its archiver first reported. 0: there was no report.',
      () => (this.#last?.upToDateAt ?? 0) / 1_000,
    );
    metrics.gauge(
      'relevo_archive_gap',
      '1 if the archive lacks revisions: files were lost, or the history was compacted too soon.',
      () => Number(this.#last !== null && (this.#last.hasGap || this.#last.isDamaged)),
    );
  }
}
