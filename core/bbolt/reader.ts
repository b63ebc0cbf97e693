/**
 * Reads a bbolt file (etcd's B+tree, see `format.ts`) one tree node at a time, to import a snapshot. The file may
 * be damaged or hostile. No page is read twice and no two elements may overlap, so the work is bounded by the size of
 * the file.
 */
import {
  BUCKET_BYTES,
  BUCKET_FLAG,
  computeChecksum,
  ELEMENT_BYTES,
  HEADER_BYTES,
  Branch,
  Header,
  Leaf,
  MAGIC,
  Meta,
  PageType,
  VERSION,
  viewOf,
} from './format.js';

/** The error message says what is wrong, and never quotes keys or values. */
export class DatabaseDamaged extends Error {
  override readonly name = 'DatabaseDamaged';
}

/** Access to the file. The caller provides this access, so that this module does no I/O. */
export interface FileBytes {
  readonly size: number;
  /** Returns exactly these bytes, which are within the file. The caller may keep them. */
  read(offset: number, length: number): Uint8Array;
}

export interface StoredEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Where the key is in the file. The value follows the key. */
  readonly offset: number;
  readonly isBucket: boolean;
}

const META_PAGES = 2;
const PAGE_BYTES_MIN = 512;
const PAGE_BYTES_MAX = 1024 * 1024;
/** Each branch has at least two children, so no real tree is that deep. */
const DEPTH_MAX = 64;
/** The limit of bbolt itself. */
const KEY_BYTES_MAX = 32_768;
/** This limit bounds the memory for one entry. */
const VALUE_BYTES_MAX = 256 * 1024 * 1024;
/** This much of a node is read at once. Entries beyond that part are read one by one. */
const READ_AHEAD_BYTES = 64 * 1024;

/** Whether the file begins like a bbolt file. */
export function isDatabase(file: FileBytes): boolean {
  if (file.size < Meta.version) return false;
  return viewOf(file.read(Meta.magic, 4)).getUint32(0, true) === MAGIC;
}

/** All methods throw only `DatabaseDamaged`, and what `FileBytes.read` throws. */
export class DatabaseReader {
  readonly #file: FileBytes;
  readonly #meta: MetaPage;
  /** One bit for each page that was read. */
  readonly #visited: Uint8Array;

  constructor(file: FileBytes) {
    const first = readMeta(file, 0);
    const second = readMeta(file, first.pageBytes);
    this.#file = file;
    this.#meta = second.transaction > first.transaction ? second : first;
    const { pageCount, pageBytes } = this.#meta;
    if (pageCount * pageBytes > file.size) {
      throw new DatabaseDamaged(`it has ${file.size} of ${pageCount * pageBytes} bytes`);
    }
    this.#visited = new Uint8Array(Math.ceil(pageCount / 8));
  }

  /** Yields the name and the entries of each bucket (a named tree), in order. Each bucket can be read only once. */
  *buckets(): Generator<[name: Uint8Array, entries: Iterable<StoredEntry>], void> {
    for (const bucket of checkOrder(this.#entries(this.#readNode(this.#meta.root), 0))) {
      if (!bucket.isBucket || bucket.value.length < BUCKET_BYTES) {
        throw new DatabaseDamaged(`the entry at byte ${bucket.offset} is not a bucket`);
      }
      yield [bucket.key, checkOrder(this.#bucketEntries(bucket))];
    }
  }

  *#bucketEntries({ key, value, offset }: StoredEntry): Generator<StoredEntry, void> {
    const root = readUint64(viewOf(value), 0);
    // Root page 0 means an inline bucket: its only leaf is in the value, after the bucket's header.
    const inlineOffset = offset + key.length + BUCKET_BYTES;
    const node =
      root === 0
        ? new Node(this.#file, inlineOffset, value.length - BUCKET_BYTES)
        : this.#readNode(root);
    yield* this.#entries(node, 0);
  }

  *#entries(node: Node, depth: number): Generator<StoredEntry, void> {
    if (node.type === PageType.leaf) {
      yield* node.entries();
      return;
    }
    if (node.type !== PageType.branch) throw node.damageError('is neither a branch nor a leaf');
    if (depth === DEPTH_MAX) throw node.damageError(`is below ${DEPTH_MAX} other branches`);
    for (const child of node.children()) yield* this.#entries(this.#readNode(child), depth + 1);
  }

  #readNode(id: number): Node {
    const { pageCount, pageBytes } = this.#meta;
    if (id < META_PAGES || id >= pageCount)
      throw new DatabaseDamaged(`it has no page ${id} for a tree`);
    const header = viewOf(this.#file.read(id * pageBytes, HEADER_BYTES));
    if (readUint64(header, Header.id) !== id)
      throw new DatabaseDamaged(`page ${id} has another id`);
    const end = id + 1 + header.getUint32(Header.furtherPages, true);
    if (end > pageCount) throw new DatabaseDamaged(`page ${id} is longer than the file`);
    for (let page = id; page < end; page++) this.#markVisited(page);
    return new Node(this.#file, id * pageBytes, (end - id) * pageBytes);
  }

  #markVisited(page: number): void {
    const [at, bit] = [Math.floor(page / 8), 1 << (page % 8)];
    const bits = this.#visited[at] as number;
    if ((bits & bit) !== 0) throw new DatabaseDamaged(`page ${page} is used twice`);
    this.#visited[at] = bits | bit;
  }
}

/** A branch or a leaf. */
class Node {
  readonly type: number;
  readonly #file: FileBytes;
  readonly #offset: number;
  readonly #size: number;
  readonly #readAhead: Uint8Array;
  readonly #elements: DataView;

  constructor(file: FileBytes, offset: number, size: number) {
    this.#file = file;
    this.#offset = offset;
    this.#size = size;
    this.#readAhead = file.read(offset, Math.min(size, READ_AHEAD_BYTES));
    const header = viewOf(this.#readBytes(0, HEADER_BYTES));
    this.type = header.getUint16(Header.type, true);
    this.#elements = viewOf(
      this.#readBytes(HEADER_BYTES, header.getUint16(Header.elements, true) * ELEMENT_BYTES),
    );
  }

  *children(): Generator<number, void> {
    const elements = this.#elements;
    if (elements.byteLength === 0) throw this.damageError('has no children');
    for (let at = 0; at < elements.byteLength; at += ELEMENT_BYTES) {
      yield readUint64(elements, at + Branch.child);
    }
  }

  *entries(): Generator<StoredEntry, void> {
    const elements = this.#elements;
    let end = HEADER_BYTES + elements.byteLength;
    for (let at = 0; at < elements.byteLength; at += ELEMENT_BYTES) {
      const start = HEADER_BYTES + at + elements.getUint32(at + Leaf.keyDistance, true);
      const keyBytes = elements.getUint32(at + Leaf.keyBytes, true);
      const valueBytes = elements.getUint32(at + Leaf.valueBytes, true);
      if (start < end) throw this.damageError('has entries that overlap');
      if (keyBytes === 0 || keyBytes > KEY_BYTES_MAX || valueBytes > VALUE_BYTES_MAX) {
        throw this.damageError(`has a key of ${keyBytes} bytes with a value of ${valueBytes}`);
      }
      end = start + keyBytes + valueBytes;
      const bytes = this.#readBytes(start, end - start);
      yield {
        key: bytes.subarray(0, keyBytes),
        value: bytes.subarray(keyBytes),
        offset: this.#offset + start,
        isBucket: (elements.getUint32(at + Leaf.flags, true) & BUCKET_FLAG) !== 0,
      };
    }
  }

  damageError(problem: string): DatabaseDamaged {
    return new DatabaseDamaged(`the page at byte ${this.#offset} ${problem}`);
  }

  #readBytes(start: number, length: number): Uint8Array {
    const end = start + length;
    if (end > this.#size) throw this.damageError('is too short for its entries');
    if (end <= this.#readAhead.length) return this.#readAhead.subarray(start, end);
    return this.#file.read(this.#offset + start, length);
  }
}

interface MetaPage {
  readonly pageBytes: number;
  readonly root: number;
  readonly pageCount: number;
  readonly transaction: bigint;
}

/** Throws if the meta page is damaged. bbolt would use the other meta page, which may silently lose the last writes. */
function readMeta(file: FileBytes, offset: number): MetaPage {
  if (offset + Meta.end > file.size) throw new DatabaseDamaged('it ends within its first pages');
  const page = file.read(offset, Meta.end);
  const view = viewOf(page);
  const pageBytes = view.getUint32(Meta.pageBytes, true);
  const isValid =
    view.getUint32(Meta.magic, true) === MAGIC &&
    view.getUint32(Meta.version, true) === VERSION &&
    view.getBigUint64(Meta.checksum, true) === computeChecksum(page) &&
    pageBytes >= PAGE_BYTES_MIN &&
    pageBytes <= PAGE_BYTES_MAX;
  if (!isValid) throw new DatabaseDamaged(`the meta page at byte ${offset} is not valid`);
  const transaction = view.getBigUint64(Meta.transaction, true);
  return {
    pageBytes,
    root: readUint64(view, Meta.root),
    pageCount: readUint64(view, Meta.pages),
    transaction,
  };
}

/** Reads a 64-bit number. A number above 2^53 is rounded, which is harmless: no later check accepts such a number. */
const readUint64 = (view: DataView, at: number): number =>
  view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32;

/** Passes the entries on, and throws if their keys are not ascending. */
function* checkOrder(entries: Iterable<StoredEntry>): Generator<StoredEntry, void> {
  let last: Uint8Array | null = null;
  for (const entry of entries) {
    if (last !== null && !isBefore(last, entry.key)) {
      throw new DatabaseDamaged(`the entry at byte ${entry.offset} is out of order`);
    }
    last = entry.key;
    yield entry;
  }
}

function isBefore(left: Uint8Array, right: Uint8Array): boolean {
  let at = 0;
  while (at < left.length && left[at] === right[at]) at++;
  // The end of a key counts as -1, so a prefix sorts first.
  return (left[at] ?? -1) < (right[at] ?? -1);
}
