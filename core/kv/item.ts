/**
 * One key with its versions. Each older version is a `Pair`. A deletion is a `Pair` with version 0. Each version also has a
 * sub-revision (`HistoryPosition`), which only watches need.
 */
import { firstPlace } from './search.js';
import type { ByteString, LeaseId, Pair } from './types.js';

/** A deletion. Only its key and its revision have a meaning. */
function tombstone(key: ByteString, revision: number): Pair {
  return { key, value: '', createRevision: 0, modRevision: revision, version: 0, lease: 0 };
}

export function isTombstone(version: Pair): boolean {
  return version.version === 0;
}

/** Replaces a removed version until the list is shortened. */
const REMOVED = tombstone('', 0);

/** The versions before the newest pair, oldest first, starting at `first`. */
interface Older {
  versions: Pair[];
  /** The sub-revision of each version. */
  subs: number[];
  first: number;
}

/**
 * The newest pair is stored in the fields themselves, because most keys have only one version, and a million keys with
 * an object more take 50 MB more.
 */
export class Item {
  readonly key: ByteString;
  #value: ByteString;
  #createRevision: number;
  #modRevision: number;
  #version: number;
  #lease: LeaseId;
  #sub: number;
  /**
   * The revision at which the key was deleted after its newest pair; 0 if it exists. A number is enough and costs little
   * time: one deletion may remove a million keys.
   */
  deletedAt = 0;
  #deletedSub = 0;
  #older: Older | null = null;

  constructor(pair: Pair, sub = 0) {
    this.key = pair.key;
    this.#value = pair.value;
    this.#createRevision = pair.createRevision;
    this.#modRevision = pair.modRevision;
    this.#version = pair.version;
    this.#lease = pair.lease;
    this.#sub = sub;
  }

  /** A key of which only the deletion is left, because the history is compacted at that revision. */
  static deleted(key: ByteString, revision: number, sub: number): Item {
    const item = new Item(tombstone(key, 0));
    item.delete(revision, sub);
    return item;
  }

  /** A copy of the newest pair, which may be deleted. */
  get newest(): Pair {
    return {
      key: this.key,
      value: this.#value,
      createRevision: this.#createRevision,
      modRevision: this.#modRevision,
      version: this.#version,
      lease: this.#lease,
    };
  }

  /** The size of key and value of the newest pair. */
  get bytes(): number {
    return this.key.length + this.#value.length;
  }

  /** Sets the value at `revision`. Returns the pair before, or undefined if the key did not exist. */
  put(value: ByteString, lease: LeaseId, revision: number, sub: number): Pair | undefined {
    const before = this.#makeOld();
    if (before === undefined) this.#createRevision = revision;
    this.#version = (before?.version ?? 0) + 1;
    this.#modRevision = revision;
    this.#value = value;
    this.#lease = lease;
    this.#sub = sub;
    return before;
  }

  delete(revision: number, sub: number): void {
    this.deletedAt = revision;
    this.#deletedSub = sub;
  }

  /** Makes the newer `pair` the current version. */
  supersede(pair: Pair, sub: number): void {
    this.#makeOld();
    this.#sub = sub;
    this.#value = pair.value;
    this.#createRevision = pair.createRevision;
    this.#modRevision = pair.modRevision;
    this.#version = pair.version;
    this.#lease = pair.lease;
  }

  /** Adds the newest pair to the old versions. Returns it, or undefined if it was deleted. */
  #makeOld(): Pair | undefined {
    const { newest, deletedAt } = this;
    this.precede(newest, this.#sub);
    if (deletedAt === 0) return newest;
    this.precede(tombstone(this.key, deletedAt), this.#deletedSub);
    this.deletedAt = 0;
    return undefined;
  }

  /** The revision of the newest version, which may be a deletion. */
  get changedAt(): number {
    return this.deletedAt === 0 ? this.#modRevision : this.deletedAt;
  }

  /** Adds an old version that is newer than the other old ones. */
  precede(version: Pair, sub: number): void {
    if (this.#older === null) this.#older = { versions: [version], subs: [sub], first: 0 };
    else {
      this.#older.versions.push(version);
      this.#older.subs.push(sub);
    }
  }

  /** The number of versions, including the current one. */
  get count(): number {
    return this.#olderCount + (this.deletedAt === 0 ? 1 : 2);
  }

  get #olderCount(): number {
    return this.#older === null ? 0 : this.#older.versions.length - this.#older.first;
  }

  /** The version at position `at`: 0 is the oldest, count - 1 the current one. */
  versionAt(at: number): Pair {
    const older = this.#older?.versions[this.#older.first + at];
    if (older !== undefined) return older;
    return at === this.#olderCount ? this.newest : tombstone(this.key, this.deletedAt);
  }

  /** The sub-revision of the version at position `at`. */
  subAt(at: number): number {
    const older = this.#older?.subs[this.#older.first + at];
    return older ?? (at === this.#olderCount ? this.#sub : this.#deletedSub);
  }

  /** The position of the newest version that is not newer than `revision`; -1 if there is none. */
  placeOf(revision: number): number {
    if (this.changedAt <= revision) return this.count - 1;
    if (this.#modRevision <= revision) return this.#olderCount;
    if (this.#older === null) return -1;
    const { versions, first } = this.#older;
    const isNewer = (at: number): boolean => (versions[at] as Pair).modRevision > revision;
    return firstPlace(first, versions.length, isNewer) - 1 - first;
  }

  /** The pair at `revision`, or undefined if the key did not exist then. */
  asOf(revision: number): Pair | undefined {
    const place = this.placeOf(revision);
    if (place < 0) return undefined;
    const version = this.versionAt(place);
    return isTombstone(version) ? undefined : version;
  }

  /** Removes the versions before the newest pair that are older than `revision`, and also a deletion at `revision`. */
  forgetBefore(revision: number): void {
    const older = this.#older;
    if (older === null) return;
    const { versions } = older;
    while (older.first < versions.length) {
      const version = versions[older.first] as Pair;
      if (version.modRevision >= revision + (isTombstone(version) ? 1 : 0)) break;
      versions[older.first++] = REMOVED;
    }
    if (older.first === versions.length) {
      this.#older = null;
    } else if (older.first > 16 && older.first * 2 > versions.length) {
      older.versions = versions.slice(older.first);
      older.subs = older.subs.slice(older.first);
      older.first = 0;
    }
  }
}
