/** Deletes the series that no restore within the retention period needs. `inventory.ts` finds these series. */
import { Unusable, type Archive } from './archive.js';
import type { Collector, Start } from './collector.js';
import { findExpired } from './inventory.js';
import { BASE_FILE, fileName, type Series } from './layout.js';
import { catching, CallFailed, cluster, isEtcd, store, type Host, type Steps } from './ports.js';
import type { SeriesWriter } from './series-writer.js';
import { digestSeries } from './verify.js';

const CONCURRENT_DELETIONS = 16;
/** The pause after a failed deletion. */
const RETRY_MS = 3_600_000;

export class Retention {
  readonly #host: Host;
  readonly #retentionMs: number;
  readonly #isStopping: () => boolean;
  #retryAt = -Infinity;

  constructor(host: Host, retentionMs: number, isStopping: () => boolean) {
    this.#host = host;
    this.#retentionMs = retentionMs;
    this.#isStopping = isStopping;
  }

  /** `current` is the series that is being written. `clockMs` is the cluster's time, and must agree with our clock. */
  *deleteExpired(
    current: { archive: Archive; writer: SeriesWriter; collector: Collector },
    allSeries: readonly Series[],
    clockMs: number,
  ): Steps<void> {
    if (this.#host.now() < this.#retryAt) return;

    const { archive, writer, collector } = current;
    const keepFromMs = yield* this.#oldestToKeep(collector.end, clockMs);
    const expired = yield* findExpired(archive, allSeries, keepFromMs, clockMs);

    const failure = yield* catching(CallFailed, this.#remove(archive, writer, expired));
    if (failure instanceof CallFailed) {
      // A store that forbids deletions still gets the changes.
      this.#host.log(`old files stay: ${failure.message}`);
      this.#retryAt = this.#host.now() + RETRY_MS;
    }
  }

  /**
   * Returns the start of the retention period, counted back from the leader's time of the last write if that time is
   * known. So a clock that is ahead deletes nothing.
   */
  *#oldestToKeep({ identity, revision }: Start, clockMs: number): Steps<number> {
    const [stamp] = isEtcd(identity) ? [] : yield* cluster('readStamps', [{ revision, key: '' }]);
    const nowMs = Math.min(clockMs, stamp?.timeMs ?? Infinity);
    return nowMs - this.#retentionMs;
  }

  /**
   * Deletes the expired series, but first verifies the current series, which is intact if it still ends with the
   * checksum that we wrote.
   */
  *#remove(archive: Archive, writer: SeriesWriter, expired: readonly Series[]): Steps<void> {
    if (expired.length === 0) return;
    const { damage, last } = yield* digestSeries(archive, writer);
    if (last.sha256 !== writer.last.sha256)
      throw damage ?? new Unusable(last.name, `${last.name} differs from what was written`);

    for (const series of expired) {
      const names = [...series.sizes.keys()].map((file) => fileName(series, file));
      while (names.length > 0) {
        if (this.#isStopping()) return;
        yield* store('remove', names.splice(-CONCURRENT_DELETIONS));
      }
      this.#host.log(`deleted the expired series of ${fileName(series, BASE_FILE)}`);
    }
  }
}
