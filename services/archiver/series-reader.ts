/**
 * Computes the state at one moment of a series. It first collects the last change of each key, and then merges these
 * changes into the base, which is streamed. So only the changed keys are in memory.
 */
import {
  AuthReader,
  fromBytes,
  isAuthLine,
  keyLine,
  toBytes,
  type Auth,
  type LeaseId,
  type Pair,
  type StateLine,
} from '#core/kv/index.js';
import {
  UNKNOWN_TIME,
  Unusable,
  type Archive,
  type FileSummary,
  type Position,
} from './archive.js';
import { BASE_FILE, lastFileOf, type Series } from './layout.js';
import { catching, type Hash, type Steps } from './ports.js';

/** `timeMs` counts from 1970. */
export type Moment =
  | { readonly kind: 'newest' }
  | { readonly kind: 'revision'; readonly revision: number }
  | { readonly kind: 'time'; readonly timeMs: number };

export const NEWEST: Moment = { kind: 'newest' };

/** The result is negative if the position is before the moment, and positive if the position is after the moment. */
export function compareWith(moment: Moment, { revision, timeMs }: Position): number {
  if (moment.kind === 'newest') return -1;
  return moment.kind === 'time' ? timeMs - moment.timeMs : revision - moment.revision;
}

export interface KeyConsumer<Item> {
  /** Returns what to keep of a key, or null to leave it out. */
  convert(pair: Pair): Item | null;
  /** Gets the revision of the state, before the first key. A second call starts the keys again. */
  begin(revision: number): void;
  /** Gets the keys in their order. */
  add(item: Item): void;
}

export interface SeriesState extends Position {
  /** The highest known time up to the position. `timeMs` itself may be unknown. */
  readonly highestMs: number;
  /** The times to live in seconds, also of leases that have ended. */
  readonly ttls: ReadonlyMap<LeaseId, number>;
  readonly auth: Auth;
  /** Whether authentication was enabled in the base. */
  readonly hadAuth: boolean;
  /** The base, and the other files that were read. */
  readonly files: readonly [FileSummary, ...FileSummary[]];
}

const UNLINKED = 'it does not continue the file before it';

/** Call `readChanges`, and then `readBase`. */
export class SeriesReader<Item> {
  readonly #archive: Archive;
  readonly #series: Series;
  readonly #consumer: KeyConsumer<Item>;
  /** The last change of each key. The value is null if the key was deleted, or if the consumer leaves the key out. */
  readonly #changed = new Map<string, Item | null>();
  readonly #ttls = new Map<LeaseId, number>();
  readonly #files: FileSummary[] = [];
  #highestMs = UNKNOWN_TIME;
  #auth: Auth | null = null;
  #at: Position = { revision: 0, timeMs: UNKNOWN_TIME };

  constructor(archive: Archive, series: Series, consumer: KeyConsumer<Item>) {
    this.#archive = archive;
    this.#series = series;
    this.#consumer = consumer;
  }

  /**
   * Reads up to the moment, which must not be before the base. Returns the position, and what has ended the reading.
   * Later files are not read, so their damage does not matter. `onChange` gets each change; a deletion is a tombstone.
   */
  *readChanges(
    moment: Moment,
    onChange?: (change: Pair) => void,
  ): Steps<{ at: Position; endedBy: 'moment' | 'end' | Unusable }> {
    const lastFile = lastFileOf(this.#series);
    this.#at = yield* this.#archive.readHeader(this.#series, BASE_FILE);
    for (let file = 1; compareWith(moment, this.#at) < 0; file++) {
      if (file > lastFile) return { at: this.#at, endedBy: 'end' };
      const lines = yield* catching(Unusable, this.#readFile(file));
      if (lines instanceof Unusable) return { at: this.#at, endedBy: lines };
      if (!this.#apply(lines, moment, onChange)) break;
    }
    return { at: this.#at, endedBy: 'moment' };
  }

  /** Gives the keys to the consumer. The keys are verified only when this method returns. */
  *readBase(): Steps<SeriesState> {
    const consumer = this.#consumer;
    const ttls = this.#ttls;
    const { revision, timeMs } = this.#at;
    // The smallest key is last, so that the merge can pop it.
    const unmerged = [...this.#changed.keys()].sort().reverse();
    const add = (item: Item | null = null): void => {
      if (item !== null) consumer.add(item);
    };
    const users = new AuthReader();
    consumer.begin(revision);
    const base = yield* this.#archive.read(this.#series, BASE_FILE, (line) => {
      if (isAuthLine(line)) users.add(line);
      if (line.kind === 'lease' && !ttls.has(line.lease.lease))
        ttls.set(line.lease.lease, line.lease.ttl);
      if (line.kind !== 'key') return;
      const { key } = line.pair;
      for (let next = unmerged.at(-1); next !== undefined && next < key; next = unmerged.at(-1)) {
        add(this.#changed.get(next));
        unmerged.pop();
      }
      if (!this.#changed.has(key)) add(consumer.convert(line.pair));
    });
    for (const key of unmerged.reverse()) add(this.#changed.get(key));
    const [first] = this.#files;
    if (first !== undefined && first.previous !== base.sha256)
      throw this.#archive.damaged(this.#series, 1, UNLINKED);
    const auth = this.#auth ?? users.auth;
    const hadAuth = users.auth.enabled;
    const highestMs = Math.max(this.#highestMs, base.timeMs);
    return { revision, timeMs, highestMs, ttls, auth, hadAuth, files: [base, ...this.#files] };
  }

  /**
   * Returns the verified lines of a file of changes. In the result, one `AuthReader` replaces the lines of each set of
   * users.
   */
  *#readFile(file: number): Steps<(StateLine | AuthReader)[]> {
    const lines: (StateLine | AuthReader)[] = [];
    let users = new AuthReader();
    const summary = yield* this.#archive.read(this.#series, file, (line) => {
      if (line.kind === 'auth') {
        users = new AuthReader();
        lines.push(users);
      }
      if (isAuthLine(line)) users.add(line);
      else lines.push(line);
    });
    // `readBase` checks the link of file 1, because the checksum of the base is not known yet.
    if (file > 1 && summary.previous !== this.#files.at(-1)?.sha256)
      throw this.#archive.damaged(this.#series, file, UNLINKED);
    this.#files.push(summary);
    return lines;
  }

  /** Applies the lines up to `moment`. Returns false if the moment was reached before the end of the lines. */
  #apply(
    lines: readonly (StateLine | AuthReader)[],
    moment: Moment,
    onChange?: (change: Pair) => void,
  ): boolean {
    for (const line of lines) {
      if (line instanceof AuthReader) this.#auth = line.auth;
      else if (line.kind === 'lease') this.#ttls.set(line.lease.lease, line.lease.ttl);
      else if (line.kind === 'old') {
        this.#changed.set(copyKey(line.version.key), null);
        onChange?.(line.version);
      } else if (line.kind === 'key') {
        this.#changed.set(copyKey(line.pair.key), this.#consumer.convert(line.pair));
        onChange?.(line.pair);
      } else if (line.kind === 'stamp') {
        // Several stamps can have the wanted time, and all of them count, up to a stamp whose time is unknown.
        const isMomentComplete =
          compareWith(moment, this.#at) === 0 &&
          (moment.kind === 'revision' || line.stamp.timeMs === UNKNOWN_TIME);
        if (isMomentComplete || compareWith(moment, line.stamp) > 0) return false;
        this.#at = line.stamp;
        this.#highestMs = Math.max(this.#highestMs, line.stamp.timeMs);
      }
    }
    return true;
  }
}

/** A parsed key is a slice of a long text, and would keep that whole text in memory. */
const copyKey = (key: string): string => fromBytes(toBytes(key));

/** Computes a checksum of keys, with their values, revisions and leases. */
export class KeysDigest implements KeyConsumer<string> {
  readonly #createHash: () => Hash;
  #hash: Hash;

  constructor({ createHash }: Archive) {
    this.#createHash = createHash;
    this.#hash = createHash();
  }

  convert(pair: Pair): string {
    return this.#createHash().update(keyLine(pair)).digest('hex');
  }

  begin(): void {
    this.#hash = this.#createHash();
  }

  add(item: string): void {
    this.#hash.update(item);
  }

  /** Call it once, after the last key. */
  end(): string {
    return this.#hash.digest('hex');
  }
}
