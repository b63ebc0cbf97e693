/** Writes the files of one series, and knows what a listing must show of them. */
import { isGrantedLease } from '#core/api/reserved.js';
import { concatenate } from '#core/collections/concatenate.js';
import {
  backupHead,
  formatTime,
  keyLine,
  tableLines,
  type LeaseId,
  type Pair,
} from '#core/kv/index.js';
import { backupWriter, changesFile, type LineFileWriter } from '#core/storage/index.js';
import { UNKNOWN_TIME, type FileSummary, type Position } from './archive.js';
import { confirmCluster, type Batch, type Sample, type Start } from './collector.js';
import { BASE_FILE, fileName, lastFileOf, type Series } from './layout.js';
import { CallFailed, cluster, store, type Hash, type Host, type Steps } from './ports.js';
import { DELAY_MS_MAX, probe } from './timekeeper.js';

/** The time to live of a lease that ended before the archiver could ask for it. */
export const UNKNOWN_TTL_SECONDS = 60;

/** The archive has a file that this archiver has not written. */
export class Conflict extends Error {
  constructor(name: string) {
    super(`another program has written ${name}. Is a second archiver running?`);
  }
}

export class SeriesWriter implements Series {
  readonly folder: string;
  readonly id: number;
  readonly sizes = new Map<number, number>();
  readonly base: FileSummary;
  readonly #host: Host;
  #last: FileSummary;
  #changedBytes = 0;
  /** The next file. A retry sends the same bytes, because the failed attempt may have stored them. */
  #pendingUpload: { readonly file: FileSummary; readonly data: Uint8Array } | null = null;

  constructor(
    host: Host,
    { folder, id }: Pick<Series, 'folder' | 'id'>,
    [base, ...changes]: readonly [FileSummary, ...FileSummary[]],
  ) {
    this.#host = host;
    this.folder = folder;
    this.id = id;
    this.base = base;
    this.#last = base;
    this.sizes.set(BASE_FILE, base.bytes);
    for (const file of changes) this.#record(file);
  }

  get last(): FileSummary {
    return this.#last;
  }

  get changedBytes(): number {
    return this.#changedBytes;
  }

  /** Uploads a file that has failed before, and then the batch of `take`. Throws `Conflict` or `CallFailed`. */
  *append(take: () => Batch | null): Steps<void> {
    yield* this.#upload();
    const batch = take();
    if (batch === null) return;
    const { revision, timeMs, lines } = batch;
    const previous = this.#last.sha256;
    const name = fileName(this, this.sizes.size);
    const header = { source: name, revision, takenAt: formatTime(timeMs), previous };
    const data = concatenate(changesFile(header, lines));
    const sha256 = this.#host.createHash().update(data).digest('hex');
    this.#pendingUpload = {
      data,
      file: { name, bytes: data.length, sha256, revision, timeMs, previous },
    };
    yield* this.#upload();
  }

  /** Returns the name of a file that the listing lacks or shows with another size, or null. */
  findLost(allSeries: readonly Series[]): string | null {
    const listed = allSeries.find(({ id }) => id === this.id);
    for (const [file, bytes] of this.sizes)
      if (listed?.sizes.get(file) !== bytes) return fileName(this, file);
    return null;
  }

  /** Throws `Conflict` if the listing has a later file than ours. */
  checkIsLast(allSeries: readonly Series[]): void {
    const newest = allSeries.at(-1);
    const nextFile = this.sizes.size + (this.#pendingUpload === null ? 0 : 1);
    if (newest !== undefined && (newest.id > this.id || lastFileOf(newest) >= nextFile))
      throw new Conflict(fileName(newest, lastFileOf(newest)));
  }

  *#upload(): Steps<void> {
    if (this.#pendingUpload === null) return;
    const { file, data } = this.#pendingUpload;
    if (!(yield* store('create', file, data))) throw new Conflict(file.name);
    this.#pendingUpload = null;
    this.#record(file);
  }

  #record(file: FileSummary): void {
    this.sizes.set(this.sizes.size, file.bytes);
    this.#changedBytes += file.bytes;
    this.#last = file;
  }
}

export const newerSample = (sample: Sample | null, pair: Pair, revision: number): Sample =>
  sample !== null && sample.pair.modRevision >= pair.modRevision ? sample : { pair, revision };

/** A base continues the archive `from` a verified state, or begins with the cluster's newest state. */
export interface BasePlan extends Pick<Series, 'folder' | 'id'>, Pick<Start, 'identity'> {
  readonly from: (Start & { readonly sha256: string }) | null;
}

/** Copies a state of the cluster into the scratch file. Without `plan.from`, also opens the watch. */
export function* prepareBase(
  host: Host,
  plan: BasePlan,
): Steps<{ file: FileSummary; start: Start; keys: number }> {
  const { identity, from } = plan;
  const auth = from?.auth ?? (yield* cluster('readUsers'));
  const { offsetMs } = yield* probe(host);
  const askedAt = host.now();
  let copy = null as BaseCopy | null;
  yield* cluster('copyKeys', from?.revision ?? null, {
    begin(revision) {
      // The revision was the newest at some time since `askedAt`. After a slow answer, that is too imprecise.
      const isTimely = offsetMs !== null && host.now() - askedAt <= DELAY_MS_MAX;
      const timeMs = isTimely ? Math.floor(host.now() + offsetMs) : UNKNOWN_TIME;
      copy = new BaseCopy(host, plan, { revision, timeMs: from?.timeMs ?? timeMs });
    },
    add: (pair) => copy?.add(pair),
  });
  if (copy === null) throw new CallFailed('the cluster has sent no keys');
  if (from === null) yield* cluster('watchAfter', copy.position.revision);
  const leases = new Map([...copy.leases, ...(yield* cluster('readLeases', null))]);
  const start = { ...copy.position, identity, auth, sample: copy.sample };
  yield* confirmCluster(host, from ?? start);
  return { file: copy.end(tableLines({ leases, auth })), start, keys: copy.keys };
}

class BaseCopy {
  readonly position: Position;
  readonly leases = new Map<LeaseId, number>();
  sample: Sample | null = null;
  keys = 0;
  readonly #scratch: Host['scratch'];
  readonly #file: Pick<FileSummary, 'name' | 'previous'>;
  readonly #encoder: LineFileWriter;
  readonly #hash: Hash;
  #bytes = 0;

  constructor({ scratch, createHash }: Host, plan: BasePlan, position: Position) {
    const { revision, timeMs } = position;
    const { clusterId } = plan.identity;
    const previous = plan.from?.sha256 ?? null;
    const name = fileName(plan, BASE_FILE);
    const header = { clusterId, takenAt: formatTime(timeMs), previous, source: name, revision };
    this.position = position;
    this.#scratch = scratch;
    this.#hash = createHash();
    this.#file = { name, previous };
    this.#encoder = backupWriter(header);
    scratch.clear();
    this.#write(this.#encoder.add(backupHead(revision, null)));
  }

  add(pair: Pair): void {
    this.#write(this.#encoder.add(keyLine(pair)));
    if (isGrantedLease(pair.lease)) this.leases.set(pair.lease, UNKNOWN_TTL_SECONDS);
    this.sample = newerSample(this.sample, pair, this.position.revision);
    this.keys += 1;
  }

  end(lines: readonly string[]): FileSummary {
    for (const line of lines) this.#write(this.#encoder.add(line));
    this.#write(this.#encoder.end());
    const sha256 = this.#hash.digest('hex');
    return { ...this.#file, ...this.position, bytes: this.#bytes, sha256 };
  }

  #write(chunk: Uint8Array | null): void {
    if (chunk === null) return;
    this.#scratch.write(chunk);
    this.#hash.update(chunk);
    this.#bytes += chunk.length;
  }
}
