/**
 * Computes the state at one moment of a series. It first collects the last change of each key, and then merges these
 * into the base, which is streamed. So only the changed keys are in memory.
 */
import { createHash } from 'node:crypto';
import {
  AuthReader,
  isAuthLine,
  keyLine,
  type Auth,
  type LeaseId,
  type Pair,
} from '../../../../core/kv/index.js';
import type { Moment } from '../moment.js';
import type { Archive, FileSummary, Series } from './archive.js';

export interface KeyConsumer<Item> {
  /** Returns what to keep of a key, or null to leave it out. */
  convert(pair: Pair): Item | null;
  /** Gets the revision of the state, before the first key. */
  begin?(revision: number): void;
  /** Gets the keys in their order. */
  add(item: Item): void;
}

export interface SeriesState {
  /** The last revision up to the moment, and its time. */
  readonly revision: number;
  readonly timeMs: number;
  /** The times to live in seconds, also of leases that have ended. */
  readonly ttls: ReadonlyMap<LeaseId, number>;
  readonly auth: Auth;
  readonly base: FileSummary;
  /** The other files that were read. */
  readonly changes: readonly FileSummary[];
}

export const isAfter = (moment: Moment, revision: number, timeMs: number): boolean =>
  typeof moment === 'number' ? revision > moment : timeMs > moment.getTime();

/** `moment` must not be before the base. With Infinity, it reads the whole series. */
export async function readSeries<Item>(
  archive: Archive,
  series: Series,
  moment: Moment,
  consumer: KeyConsumer<Item>,
): Promise<SeriesState> {
  const { changed, ...state } = await readChanges(archive, series, moment, consumer);
  const descending = [...changed.keys()].sort().reverse();
  const add = (item: Item | null = null): void => {
    if (item !== null) consumer.add(item);
  };
  const users = new AuthReader();
  consumer.begin?.(state.revision);
  const base = await archive.read(series, 0, (line) => {
    if (isAuthLine(line)) users.add(line);
    if (line.kind === 'lease' && !state.ttls.has(line.lease.lease))
      state.ttls.set(line.lease.lease, line.lease.ttl);
    if (line.kind !== 'key') return;
    const { key } = line.pair;
    while ((descending.at(-1) ?? key) < key) add(changed.get(descending.pop() ?? ''));
    if (!changed.has(key)) add(consumer.convert(line.pair));
  });
  for (const key of descending.reverse()) add(changed.get(key));
  for (const [index, { previous }] of state.changes.entries()) {
    if (previous !== (state.changes[index - 1] ?? base).sha256)
      throw archive.damaged(series, index + 1, 'it does not continue the file before it');
  }
  return { ...state, auth: state.auth ?? users.auth, base };
}

async function readChanges<Item>(
  archive: Archive,
  series: Series,
  moment: Moment,
  consumer: KeyConsumer<Item>,
) {
  const base = await archive.readHeader(series);
  const at = { revision: base.revision, timeMs: Date.parse(base.takenAt), isPastMoment: false };
  const changed = new Map<string, Item | null>();
  const ttls = new Map<LeaseId, number>();
  const changes: FileSummary[] = [];
  let auth: Auth | null = null;
  for (let file = 1; file <= (series.files.at(-1) ?? 0); file++) {
    // Later files are not read, so their damage does not matter.
    if (at.isPastMoment || at.revision === moment) break;
    const users = new AuthReader();
    const summary = await archive.read(series, file, (line) => {
      if (line.kind === 'stamp')
        at.isPastMoment ||= isAfter(moment, line.stamp.revision, line.stamp.timeMs);
      if (at.isPastMoment) return;
      if (line.kind === 'stamp')
        [at.revision, at.timeMs] = [line.stamp.revision, line.stamp.timeMs];
      else if (line.kind === 'key') changed.set(copy(line.pair.key), consumer.convert(line.pair));
      else if (line.kind === 'old') changed.set(copy(line.version.key), null);
      else if (line.kind === 'lease') ttls.set(line.lease.lease, line.lease.ttl);
      else if (isAuthLine(line)) users.add(line);
    });
    if (users.lineCount > 0) auth = users.auth;
    changes.push(summary);
  }
  return { revision: at.revision, timeMs: at.timeMs, changed, ttls, auth, changes };
}

/** A parsed key is a slice of a long text, and would keep all of it in memory. */
const copy = (key: string): string => Buffer.from(key, 'latin1').toString('latin1');

/** Computes a checksum of keys, with their values, revisions and leases. */
export class KeysDigest implements KeyConsumer<string> {
  readonly #hash = createHash('sha256');

  convert(pair: Pair): string {
    return createHash('sha256').update(keyLine(pair)).digest('base64');
  }

  add(item: string): void {
    this.#hash.update(item);
  }

  equals(other: KeysDigest): boolean {
    return this.#hash.copy().digest().equals(other.#hash.copy().digest());
  }
}
