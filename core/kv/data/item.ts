/**
 * An item is one key with all its versions. `Keyspace` keeps the items in slabs (`slabs.ts`), outside the JavaScript
 * heap.
 *
 * Each version is one block: a header and the encoded pair. The handle of the newest version is the id of the item, so
 * a key with one version needs only one block. A deletion among the older versions is a tombstone: a pair with version
 * 0. Each version also has a sub-revision (`HistoryPosition`), which only watches need.
 */
import type { KeysOfItems } from './key-index.js';
import { binarySearch } from '../../collections/binary-search.js';
import { lengthAt, Slabs, type Handle } from './slabs.js';
import { compareKeyAt, dataBytesOf, encodedBytesOf, StoredPair, writePair } from './stored-pair.js';
import type { ByteString, LeaseId, Pair } from '../types.js';

/** The byte offsets in the block of a version. Only the newest version uses `older`, `deletedAt` and `deletedSub`. */
const Version = { sub: 0, older: 4, deletedAt: 8, deletedSub: 16, pair: 20 } as const;
/** The byte offsets in the block that lists the older versions. The handles [first, end) are in use, oldest first. */
const Older = { first: 0, end: 4, handles: 8 } as const;
const HANDLE_BYTES = 4;
const NO_BLOCK: Handle = 0;

/** Creates the version that marks a deletion. Only its key and its revision have a meaning. */
export function tombstone(key: ByteString, revision: number): Pair {
  return { key, value: '', createRevision: 0, modRevision: revision, version: 0, lease: 0 };
}

export function isTombstone(version: Pair): boolean {
  return version.version === 0;
}

/** All items of one store. */
export class Items implements KeysOfItems {
  readonly slabs = new Slabs();

  /** Adds a key with its first version. That is a tombstone only in a snapshot that was compacted at the deletion. */
  add(version: Pair, sub: number): Item {
    if (!isTombstone(version)) return this.get(allocateVersion(this.slabs, version, sub));
    const item = this.get(allocateVersion(this.slabs, tombstone(version.key, 0), 0));
    item.delete(version.modRevision, sub);
    return item;
  }

  get(id: Handle): Item {
    return new Item(this.slabs, id);
  }

  keyOf(id: Handle): ByteString {
    return readPair(this.slabs, id).key;
  }

  compare(id: Handle, key: ByteString): number {
    return compareKeyAt(this.slabs.slabOf(id).bytes, this.slabs.startOf(id) + Version.pair, key);
  }
}

/** A temporary accessor for one key, valid until `free`. It holds no data, so indexes store only its `id`. */
export class Item {
  readonly id: Handle;
  readonly #slabs: Slabs;

  constructor(slabs: Slabs, id: Handle) {
    this.#slabs = slabs;
    this.id = id;
  }

  get key(): ByteString {
    return this.newest.key;
  }

  /** The newest pair, which may be deleted. */
  get newest(): StoredPair {
    return readPair(this.#slabs, this.id);
  }

  /** The size of key and value of the newest pair. */
  get bytes(): number {
    return dataBytesOf(this.newest);
  }

  /** The revision that deleted the key, or 0 if the key exists. To be fast, a deletion allocates no tombstone. */
  get deletedAt(): number {
    const slabs = this.#slabs;
    return slabs
      .slabOf(this.id)
      .numbers.getFloat64(slabs.startOf(this.id) + Version.deletedAt, true);
  }

  /** The revision of the newest version, which may be a deletion. */
  get changedAt(): number {
    return this.deletedAt || this.newest.modRevision;
  }

  /** The number of versions: the older ones, the newest pair, and its deletion if there is one. */
  get count(): number {
    return this.#olderCount + (this.deletedAt === 0 ? 1 : 2);
  }

  /** Sets the value at `revision`. `key` must be this item's key. Returns the previous pair, if the key existed. */
  put(
    key: ByteString,
    value: ByteString,
    lease: LeaseId,
    revision: number,
    sub: number,
  ): StoredPair | undefined {
    const before = this.deletedAt === 0 ? this.newest : undefined;
    const createRevision = before?.createRevision ?? revision;
    const version = (before?.version ?? 0) + 1;
    this.supersede({ key, value, createRevision, modRevision: revision, version, lease }, sub);
    return before;
  }

  delete(revision: number, sub: number): void {
    const slabs = this.#slabs;
    slabs
      .slabOf(this.id)
      .numbers.setFloat64(slabs.startOf(this.id) + Version.deletedAt, revision, true);
    this.#write(this.id, Version.deletedSub, sub);
  }

  /** Makes the newer `pair` the current version. */
  supersede(pair: Pair, sub: number): void {
    const { deletedAt } = this;
    const other = allocateVersion(this.#slabs, pair, sub);
    // The id of the item must not change. After the swap, it names the new version, and `other` names the previous one.
    this.#slabs.swap(this.id, other);
    this.#write(this.id, Version.older, this.#read(other, Version.older));
    this.#addOlder(other);
    if (deletedAt !== 0)
      this.addOldVersion(tombstone(pair.key, deletedAt), this.#read(other, Version.deletedSub));
  }

  /** Adds an old version that is newer than the other old ones. */
  addOldVersion(version: Pair, sub: number): void {
    this.#addOlder(allocateVersion(this.#slabs, version, sub));
  }

  /** Returns the version at position `at`: 0 is the oldest, count - 1 the current one. */
  versionAt(at: number): Pair {
    const handle = this.#handleAt(at);
    return handle === NO_BLOCK
      ? tombstone(this.key, this.deletedAt)
      : readPair(this.#slabs, handle);
  }

  /** Returns the sub-revision of the version at position `at`. */
  subAt(at: number): number {
    const handle = this.#handleAt(at);
    return handle === NO_BLOCK
      ? this.#read(this.id, Version.deletedSub)
      : this.#read(handle, Version.sub);
  }

  /** Returns the position of the newest version that is not newer than `revision`, or -1 if there is none. */
  findVersion(revision: number): number {
    const count = this.#olderCount;
    const { deletedAt } = this;
    if (deletedAt !== 0 && deletedAt <= revision) return count + 1;
    if (this.newest.modRevision <= revision) return count;
    return binarySearch(0, count, (at) => this.versionAt(at).modRevision > revision) - 1;
  }

  /** Returns the pair at `revision`, or undefined if the key did not exist then. */
  asOf(revision: number): StoredPair | undefined {
    const { deletedAt } = this;
    if (deletedAt !== 0 && deletedAt <= revision) return undefined;
    let version = this.newest;
    if (version.modRevision > revision) {
      const position = this.findVersion(revision);
      if (position < 0) return undefined;
      version = readPair(this.#slabs, this.#handleAt(position));
    }
    return isTombstone(version) ? undefined : version;
  }

  /** Frees the old versions before `revision`, and an old tombstone at `revision`. The newest pair always stays. */
  forgetBefore(revision: number): void {
    const older = this.#read(this.id, Version.older);
    if (older === NO_BLOCK) return;
    let count = this.#olderCount;
    for (; count > 0; count--) {
      const handle = this.#handleAt(0);
      const version = readPair(this.#slabs, handle);
      if (version.modRevision >= revision + (isTombstone(version) ? 1 : 0)) break;
      this.#slabs.free(handle);
      this.#write(older, Older.first, this.#read(older, Older.first) + 1);
    }
    // The list shrinks when less than a quarter of it is in use.
    if (4 * count < this.#capacityOf(older)) this.#resizeOlder(2 * count);
  }

  /** Removes all that is left of the key. Its id may then name another one. */
  free(): void {
    this.forgetBefore(Infinity);
    this.#slabs.free(this.id);
  }

  get #olderCount(): number {
    const older = this.#read(this.id, Version.older);
    return older === NO_BLOCK ? 0 : this.#read(older, Older.end) - this.#read(older, Older.first);
  }

  /** Returns the block of the version at this position, or `NO_BLOCK` for the deletion after the newest pair. */
  #handleAt(at: number): Handle {
    const count = this.#olderCount;
    if (at >= count) return at === count ? this.id : NO_BLOCK;
    const older = this.#read(this.id, Version.older);
    return this.#read(older, handleOffset(this.#read(older, Older.first) + at));
  }

  #addOlder(version: Handle): void {
    let older = this.#read(this.id, Version.older);
    if (older === NO_BLOCK || this.#read(older, Older.end) === this.#capacityOf(older)) {
      older = this.#resizeOlder(2 * this.#olderCount + 2);
    }
    const end = this.#read(older, Older.end);
    this.#write(older, handleOffset(end), version);
    this.#write(older, Older.end, end + 1);
  }

  #capacityOf(older: Handle): number {
    return (this.#slabs.lengthOf(older) - Older.handles) / HANDLE_BYTES;
  }

  /** Moves the handles of the older versions to a new block, and returns it, or `NO_BLOCK` if `capacity` is 0. */
  #resizeOlder(capacity: number): Handle {
    const slabs = this.#slabs;
    const [before, count] = [this.#read(this.id, Version.older), this.#olderCount];
    const older = capacity === 0 ? NO_BLOCK : slabs.allocate(handleOffset(capacity));
    if (count > 0) {
      const start = slabs.startOf(before) + handleOffset(this.#read(before, Older.first));
      const handles = slabs.slabOf(before).bytes.subarray(start, start + count * HANDLE_BYTES);
      slabs.slabOf(older).bytes.set(handles, slabs.startOf(older) + Older.handles);
      this.#write(older, Older.end, count);
    }
    if (before !== NO_BLOCK) slabs.free(before);
    this.#write(this.id, Version.older, older);
    return older;
  }

  #read(block: Handle, offset: number): number {
    return this.#slabs.slabOf(block).numbers.getUint32(this.#slabs.startOf(block) + offset, true);
  }

  #write(block: Handle, offset: number, value: number): void {
    this.#slabs.slabOf(block).numbers.setUint32(this.#slabs.startOf(block) + offset, value, true);
  }
}

const handleOffset = (position: number): number => Older.handles + position * HANDLE_BYTES;

function allocateVersion(slabs: Slabs, pair: Pair, sub: number): Handle {
  const handle = slabs.allocate(Version.pair + encodedBytesOf(pair));
  const { bytes, numbers } = slabs.slabOf(handle);
  const start = slabs.startOf(handle);
  numbers.setUint32(start + Version.sub, sub, true);
  writePair(bytes, start + Version.pair, pair);
  return handle;
}

function readPair(slabs: Slabs, version: Handle): StoredPair {
  const slab = slabs.slabOf(version);
  const start = slabs.startOf(version);
  return new StoredPair(slab.bytes, start + Version.pair, start + lengthAt(slab, start));
}
