/**
 * Writes a bbolt file, to export the data as a snapshot of etcd. `format.ts` describes the layout. The file is streamed
 * from its first byte to its last, with only one node in memory for each level of a tree. The first page must name the
 * size of the file. So the entries are read twice: `computeLayout` only counts pages, and `writePages` fills them.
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

export const PAGE_BYTES = 4096;

/** The list of free pages, which is empty, follows the two meta pages. */
const FREELIST_PAGE = 2;
const NO_FLAGS = 0;
/** A leaf grows by another page, instead of ending, if more than this fraction of the leaf would stay empty. */
const UNUSED_FRACTION_MAX = 1 / 8;
/** etcd panics when it deletes a key below a branch with fewer children. */
const CHILDREN_MIN = 2;

export interface NewEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface NewBucket {
  readonly name: Uint8Array;
  /** Returns the entries sorted by key. Each call must return the same entries. */
  entries(): Iterable<NewEntry>;
}

export interface Layout {
  readonly root: number;
  readonly pages: number;
}

interface Child {
  readonly key: Uint8Array;
  readonly id: number;
}

type Node = { readonly id: number; readonly pages: number } & (
  | { readonly kind: 'leaf'; readonly entries: readonly NewEntry[]; readonly flags: number }
  | { readonly kind: 'branch'; readonly children: readonly Child[] }
);

export const entryOf = (key: Uint8Array, value: Uint8Array): NewEntry => ({ key, value });

/**
 * Computes the root page and the number of pages. The buckets must be sorted by name. This generator yields after each
 * node, so that the caller can pause.
 */
export function* computeLayout(buckets: readonly NewBucket[]): Generator<undefined, Layout> {
  let layout = { root: 0, pages: 0 };
  for (const { id, pages } of buildNodes(buckets)) {
    layout = { root: id, pages: id + pages };
    yield;
  }
  return layout;
}

/** Yields the bytes of the file, one node at a time. */
export function* writePages(
  buckets: readonly NewBucket[],
  layout: Layout,
): Generator<Uint8Array, void> {
  yield metaPage(0, layout);
  yield metaPage(1, layout);
  yield newPage(FREELIST_PAGE, 1, PageType.freelist, 0);
  for (const node of buildNodes(buckets)) {
    yield node.kind === 'leaf' ? leafPage(node) : branchPage(node);
  }
}

/** Yields all nodes in the order of their pages. Children come before their parent, so the root is the last. */
function* buildNodes(buckets: readonly NewBucket[]): Generator<Node, void> {
  const roots: NewEntry[] = [];
  let firstPage = FREELIST_PAGE + 1;
  for (const bucket of buckets) {
    const tree = new TreeBuilder(firstPage, NO_FLAGS);
    const value = new Uint8Array(BUCKET_BYTES);
    writeUint64(viewOf(value), 0, yield* tree.build(bucket.entries()));
    roots.push(entryOf(bucket.name, value));
    firstPage = tree.nextPage;
  }
  yield* new TreeBuilder(firstPage, BUCKET_FLAG).build(roots);
}

const pagesFor = (bytes: number): number => Math.ceil(bytes / PAGE_BYTES);

const branchBytes = (children: readonly Child[]): number =>
  children.reduce((bytes, { key }) => bytes + ELEMENT_BYTES + key.length, HEADER_BYTES);

/** Builds one B+tree from the leaves up, from sorted entries. */
class TreeBuilder {
  nextPage: number;
  readonly #flags: number;
  /** For each level from the leaves up: the nodes that have no parent yet. */
  readonly #levels: Child[][] = [];

  /** Each leaf element of the tree gets these `flags`. */
  constructor(firstPage: number, flags: number) {
    this.nextPage = firstPage;
    this.#flags = flags;
  }

  /** Yields the nodes, and returns the page id of the root. */
  *build(entries: Iterable<NewEntry>): Generator<Node, number> {
    let leaf: NewEntry[] = [];
    let bytes = HEADER_BYTES;
    for (const entry of entries) {
      const entryBytes = ELEMENT_BYTES + entry.key.length + entry.value.length;
      const capacity = pagesFor(bytes) * PAGE_BYTES;
      if (bytes + entryBytes > capacity && capacity - bytes <= capacity * UNUSED_FRACTION_MAX) {
        yield* this.#addLeaf(leaf, bytes);
        [leaf, bytes] = [[], HEADER_BYTES];
      }
      leaf.push(entry);
      bytes += entryBytes;
    }
    yield* this.#addLeaf(leaf, bytes);
    // Gives the remaining nodes of each level a parent, until only the root is left.
    for (let level = 0; ; level++) {
      const children = this.#levels[level] as Child[];
      if (children.length === 1) return (children[0] as Child).id;
      yield* this.#addBranch(children, level + 1);
    }
  }

  #addLeaf(entries: readonly NewEntry[], bytes: number): Generator<Node, void> {
    const [id, pages] = [this.nextPage, pagesFor(bytes)];
    const key = entries[0]?.key ?? new Uint8Array(0);
    return this.#emit({ kind: 'leaf', id, pages, entries, flags: this.#flags }, key, 0);
  }

  #addBranch(children: readonly Child[], level: number): Generator<Node, void> {
    const [id, pages] = [this.nextPage, pagesFor(branchBytes(children))];
    return this.#emit({ kind: 'branch', id, pages, children }, (children[0] as Child).key, level);
  }

  /**
   * Yields a node, and also the node's parent if the parent is full. The last children are kept for the next parent,
   * which needs at least `CHILDREN_MIN`.
   */
  *#emit(node: Node, key: Uint8Array, level: number): Generator<Node, void> {
    this.nextPage += node.pages;
    yield node;
    const siblings = (this.#levels[level] ??= []);
    siblings.push({ key, id: node.id });
    if (siblings.length < 2 * CHILDREN_MIN || branchBytes(siblings) <= PAGE_BYTES) return;
    yield* this.#addBranch(siblings.splice(0, siblings.length - CHILDREN_MIN), level + 1);
  }
}

function leafPage({ id, pages, entries, flags }: Extract<Node, { kind: 'leaf' }>): Uint8Array {
  const page = newPage(id, pages, PageType.leaf, entries.length);
  const view = viewOf(page);
  let elementOffset = HEADER_BYTES;
  let dataOffset = elementOffset + entries.length * ELEMENT_BYTES;
  for (const entry of entries) {
    const { key, value } = entry;
    view.setUint32(elementOffset + Leaf.flags, flags, true);
    view.setUint32(elementOffset + Leaf.keyDistance, dataOffset - elementOffset, true);
    view.setUint32(elementOffset + Leaf.keyBytes, key.length, true);
    view.setUint32(elementOffset + Leaf.valueBytes, value.length, true);
    page.set(key, dataOffset);
    page.set(value, dataOffset + key.length);
    elementOffset += ELEMENT_BYTES;
    dataOffset += key.length + value.length;
  }
  return page;
}

function branchPage({ id, pages, children }: Extract<Node, { kind: 'branch' }>): Uint8Array {
  const page = newPage(id, pages, PageType.branch, children.length);
  const view = viewOf(page);
  let elementOffset = HEADER_BYTES;
  let dataOffset = elementOffset + children.length * ELEMENT_BYTES;
  for (const child of children) {
    view.setUint32(elementOffset + Branch.keyDistance, dataOffset - elementOffset, true);
    view.setUint32(elementOffset + Branch.keyBytes, child.key.length, true);
    writeUint64(view, elementOffset + Branch.child, child.id);
    page.set(child.key, dataOffset);
    elementOffset += ELEMENT_BYTES;
    dataOffset += child.key.length;
  }
  return page;
}

function metaPage(id: number, { root, pages }: Layout): Uint8Array {
  const page = newPage(id, 1, PageType.meta, 0);
  const view = viewOf(page);
  view.setUint32(Meta.magic, MAGIC, true);
  view.setUint32(Meta.version, VERSION, true);
  view.setUint32(Meta.pageBytes, PAGE_BYTES, true);
  writeUint64(view, Meta.root, root);
  writeUint64(view, Meta.freelist, FREELIST_PAGE);
  writeUint64(view, Meta.pages, pages);
  writeUint64(view, Meta.transaction, id);
  view.setBigUint64(Meta.checksum, computeChecksum(page), true);
  return page;
}

function newPage(id: number, pages: number, type: number, elements: number): Uint8Array {
  const page = new Uint8Array(pages * PAGE_BYTES);
  const view = viewOf(page);
  writeUint64(view, Header.id, id);
  view.setUint16(Header.type, type, true);
  view.setUint16(Header.elements, elements, true);
  view.setUint32(Header.furtherPages, pages - 1, true);
  return page;
}

function writeUint64(view: DataView, at: number, value: number): void {
  view.setBigUint64(at, BigInt(value), true);
}
