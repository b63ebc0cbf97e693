/**
 * An item is one key with all its versions. `Keyspace` keeps the items in slabs (`slabs.ts`), outside the JavaScript
 * heap. A handle is the number of a block of memory there.
 *
 * Each version is one block: a header and the encoded pair. The handle of the newest version is the id of the item,
 * so a key with one version needs only one block. The latest deletion is only a field in that block.
 * A deletion among the older versions is a tombstone: a pair with version
 * 0. Each version also has a sub-revision (`HistoryPosition`), which only watches need.
 */
import type { KeysOfItems } from './key-index.js';
import { binarySearch } from '../../collections/binary-search.js';
import { lengthAt, Slabs, type Handle } from './slabs.js';
import {
  compareKeyAt,
  dataBytesOf,
  encodedBytesOf,
  readDeadlineId,
  StoredPair,
  writePair,
} from './stored-pair.js';
import type { ByteString, LeaseId, Pair } from '../types.js';

/** The byte offsets in a version's block. Only the newest version has a list of older versions and a deletion. */
const VersionLayout = { sub: 0, older: 4, deletedAt: 8, deletedSub: 16, pair: 20 } as const;
/** The byte offsets in the block that lists the older versions. The handles [first, end) are in use, oldest first. */
const ListLayout = { first: 0, end: 4, handles: 8 } as const;
const HANDLE_BYTES = 4;
const NO_BLOCK: Handle = 0;
const NOT_DELETED = 0;

/** Creates the version that marks a deletion. Only its key and its revision have a meaning. */
export function tombstone(key: ByteString, revision: number): Pair {
  return { key, value: '', createRevision: 0, modRevision: revision, version: 0, lease: 0 };
}

export function isTombstone(version: Pair): boolean {
  return version.version === 0;
}

export class Items implements KeysOfItems {
  readonly slabs = new Slabs();

  /**
   * Adds a key with its first version. That version is a tombstone only in a snapshot that was compacted at the
   * deletion.
   */
  add(version: Pair, sub: number): Item {
    if (!isTombstone(version)) return this.get(allocateVersion(this.slabs, version, sub));
    // An item needs a block for its key. This placeholder has revision 0, so it is before all real changes.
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

  /** Returns the field `lease` of an item whose newest pair has a deadline. */
  deadlineIdOf(id: Handle): number {
    const slab = this.slabs.slabOf(id);
    const start = this.slabs.startOf(id);
    return readDeadlineId(slab.bytes, start + lengthAt(slab, start));
  }

  compare(id: Handle, key: ByteString): number {
    return compareKeyAt(
      this.slabs.slabOf(id).bytes,
      this.slabs.startOf(id) + VersionLayout.pair,
      key,
    );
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

  /** The revision that deleted the key, or `NOT_DELETED`. To be fast, a deletion allocates no tombstone. */
  get deletedAt(): number {
    const slabs = this.#slabs;
    return slabs
      .slabOf(this.id)
      .view.getFloat64(slabs.startOf(this.id) + VersionLayout.deletedAt, true);
  }

  /** The revision of the newest version, which may be a deletion. */
  get changedAt(): number {
    return this.deletedAt || this.newest.modRevision;
  }

  /** The number of versions: the older ones, the newest pair, and its deletion if there is one. */
  get versionCount(): number {
    return this.#olderCount + (this.deletedAt === NOT_DELETED ? 1 : 2);
  }

  /** Sets the value at `revision`. `key` must be this item's key. Returns the previous pair, if the key existed. */
  put(
    key: ByteString,
    value: ByteString,
    lease: LeaseId,
    revision: number,
    sub: number,
  ): StoredPair | undefined {
    const previous = this.deletedAt === NOT_DELETED ? this.newest : undefined;
    const createRevision = previous?.createRevision ?? revision;
    const version = (previous?.version ?? 0) + 1;
    this.supersede({ key, value, createRevision, modRevision: revision, version, lease }, sub);
    return previous;
  }

  delete(revision: number, sub: number): void {
    const slabs = this.#slabs;
    slabs
      .slabOf(this.id)
      .view.setFloat64(slabs.startOf(this.id) + VersionLayout.deletedAt, revision, true);
    this.#write(this.id, VersionLayout.deletedSub, sub);
  }

  /** Makes the newer `pair` the current version. */
  supersede(pair: Pair, sub: number): void {
    const { deletedAt } = this;
    const other = allocateVersion(this.#slabs, pair, sub);
    // The id of the item must not change. After the swap, the id names the new version, and `other` names the previous
    // version.
    this.#slabs.swap(this.id, other);
    this.#write(this.id, VersionLayout.older, this.#read(other, VersionLayout.older));
    this.#addOlder(other);
    // The deletion was only a field in the header. As an older version, the deletion needs a tombstone.
    if (deletedAt !== NOT_DELETED)
      this.addOldVersion(
        tombstone(pair.key, deletedAt),
        this.#read(other, VersionLayout.deletedSub),
      );
  }

  /** Adds an old version that is newer than the other old ones. */
  addOldVersion(version: Pair, sub: number): void {
    this.#addOlder(allocateVersion(this.#slabs, version, sub));
  }

  /** Returns the version at `index`. The oldest has index 0. */
  versionAt(index: number): Pair {
    const handle = this.#handleAt(index);
    return handle === NO_BLOCK
      ? tombstone(this.key, this.deletedAt)
      : readPair(this.#slabs, handle);
  }

  /** Returns the sub-revision of the version at `index`. */
  subAt(index: number): number {
    const handle = this.#handleAt(index);
    return handle === NO_BLOCK
      ? this.#read(this.id, VersionLayout.deletedSub)
      : this.#read(handle, VersionLayout.sub);
  }

  /** Returns the index of the newest version that is not newer than `revision`, or -1 if there is none. */
  findVersion(revision: number): number {
    const count = this.#olderCount;
    const { deletedAt } = this;
    if (deletedAt !== NOT_DELETED && deletedAt <= revision) return count + 1;
    if (this.newest.modRevision <= revision) return count;
    return binarySearch(0, count, (index) => this.versionAt(index).modRevision > revision) - 1;
  }

  /** Returns the pair at `revision`, or undefined if the key did not exist then. */
  asOf(revision: number): StoredPair | undefined {
    const { deletedAt } = this;
    if (deletedAt !== NOT_DELETED && deletedAt <= revision) return undefined;
    let version = this.newest;
    if (version.modRevision > revision) {
      const position = this.findVersion(revision);
      if (position < 0) return undefined;
      version = readPair(this.#slabs, this.#handleAt(position));
    }
    return isTombstone(version) ? undefined : version;
  }

  /** Frees the old versions before `revision`, and an old tombstone at `revision`. The newest pair always stays. */
  freeVersionsBefore(revision: number): void {
    const list = this.#read(this.id, VersionLayout.older);
    if (list === NO_BLOCK) return;
    let count = this.#olderCount;
    for (; count > 0; count--) {
      const handle = this.#handleAt(0);
      const version = readPair(this.#slabs, handle);
      // A tombstone at exactly this revision is removed too.
      if (version.modRevision >= revision + (isTombstone(version) ? 1 : 0)) break;
      this.#slabs.free(handle);
      this.#write(list, ListLayout.first, this.#read(list, ListLayout.first) + 1);
    }
    // The list shrinks when less than a quarter of it is in use.
    if (4 * count < this.#capacityOf(list)) this.#resizeOlder(2 * count);
  }

  /** Replaces the value of the pair at `index` by an empty value. The pair must be overwritten or deleted. */
  dropValueAt(index: number): void {
    const slabs = this.#slabs;
    const handle = this.#handleAt(index);
    const { key, createRevision, modRevision, version, lease } = readPair(slabs, handle);
    const pair = { key, value: '', createRevision, modRevision, version, lease };
    const other = allocateVersion(slabs, pair, 0);
    const start = slabs.startOf(handle);
    const header = slabs.slabOf(handle).bytes.subarray(start, start + VersionLayout.pair);
    slabs.slabOf(other).bytes.set(header, slabs.startOf(other));
    slabs.swap(handle, other);
    slabs.free(other);
  }

  /** Frees all versions. Another item may then get the same id. */
  free(): void {
    this.freeVersionsBefore(Infinity);
    this.#slabs.free(this.id);
  }

  /** Returns all blocks that the item owns. */
  blocks(): Handle[] {
    const list = this.#read(this.id, VersionLayout.older);
    const blocks = list === NO_BLOCK ? [this.id] : [this.id, list];
    for (let index = this.#olderCount - 1; index >= 0; index--) blocks.push(this.#handleAt(index));
    return blocks;
  }

  get #olderCount(): number {
    const list = this.#read(this.id, VersionLayout.older);
    return list === NO_BLOCK
      ? 0
      : this.#read(list, ListLayout.end) - this.#read(list, ListLayout.first);
  }

  /** Returns the block of the version at this index, or `NO_BLOCK` for the deletion after the newest pair. */
  #handleAt(index: number): Handle {
    const count = this.#olderCount;
    if (index >= count) return index === count ? this.id : NO_BLOCK;
    const list = this.#read(this.id, VersionLayout.older);
    return this.#read(list, handleOffset(this.#read(list, ListLayout.first) + index));
  }

  #addOlder(version: Handle): void {
    let list = this.#read(this.id, VersionLayout.older);
    if (list === NO_BLOCK || this.#read(list, ListLayout.end) === this.#capacityOf(list)) {
      list = this.#resizeOlder(2 * this.#olderCount + 2);
    }
    const end = this.#read(list, ListLayout.end);
    this.#write(list, handleOffset(end), version);
    this.#write(list, ListLayout.end, end + 1);
  }

  #capacityOf(list: Handle): number {
    return (this.#slabs.lengthOf(list) - ListLayout.handles) / HANDLE_BYTES;
  }

  /**
   * Moves the handles of the older versions to a new block, and returns that block, or `NO_BLOCK` if `capacity` is 0.
   */
  #resizeOlder(capacity: number): Handle {
    const slabs = this.#slabs;
    const [oldList, count] = [this.#read(this.id, VersionLayout.older), this.#olderCount];
    const list = capacity === 0 ? NO_BLOCK : slabs.allocate(handleOffset(capacity));
    if (count > 0) {
      const start = slabs.startOf(oldList) + handleOffset(this.#read(oldList, ListLayout.first));
      const handles = slabs.slabOf(oldList).bytes.subarray(start, start + count * HANDLE_BYTES);
      slabs.slabOf(list).bytes.set(handles, slabs.startOf(list) + ListLayout.handles);
      this.#write(list, ListLayout.end, count);
    }
    if (oldList !== NO_BLOCK) slabs.free(oldList);
    this.#write(this.id, VersionLayout.older, list);
    return list;
  }

  #read(block: Handle, offset: number): number {
    return this.#slabs.slabOf(block).view.getUint32(this.#slabs.startOf(block) + offset, true);
  }

  #write(block: Handle, offset: number, value: number): void {
    this.#slabs.slabOf(block).view.setUint32(this.#slabs.startOf(block) + offset, value, true);
  }
}

const handleOffset = (position: number): number => ListLayout.handles + position * HANDLE_BYTES;

function allocateVersion(slabs: Slabs, pair: Pair, sub: number): Handle {
  const handle = slabs.allocate(VersionLayout.pair + encodedBytesOf(pair));
  const { bytes, view } = slabs.slabOf(handle);
  const start = slabs.startOf(handle);
  view.setUint32(start + VersionLayout.sub, sub, true);
  writePair(bytes, start + VersionLayout.pair, pair);
  return handle;
}

function readPair(slabs: Slabs, version: Handle): StoredPair {
  const slab = slabs.slabOf(version);
  const start = slabs.startOf(version);
  return new StoredPair(slab.bytes, start + VersionLayout.pair, start + lengthAt(slab, start));
}
