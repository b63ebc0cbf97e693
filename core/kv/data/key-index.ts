/**
 * The ordered index from keys to their items (`item.ts`). `Keyspace` and `LeaseTable` use it for lookups and ranges.
 *
 * The index is a B+-tree whose leaves are linked from left to right. A leaf has only the ids of up to 64 items, so a
 * key takes about 12 bytes of the JavaScript heap, and the garbage collector has no object to visit for a key.
 */
import { flatten } from '../text/conversions.js';
import type { Handle } from './slabs.js';
import { check, checkAscending, checkEqual, sumOf } from '../../invariants/checks.js';

/** Gives the tree access to the keys, which it does not store itself. */
export interface KeysOfItems {
  keyOf(id: Handle): string;
  /** Returns a negative number if the item's key is before `key`, 0 if they are equal, and otherwise a positive one. */
  compare(id: Handle, key: string): number;
}

const FAN_OUT = 64;
/** A node with fewer keys than this is merged with a neighbour, if both fit into one node. */
const MERGE_BELOW = 16;
/**
 * A separator is the key between two children. A separator stays in the heap after its key is deleted, so separators
 * are truncated to this size.
 */
const SEPARATOR_BYTES_MAX = 128;

interface Leaf {
  readonly kind: 'leaf';
  readonly ids: Handle[];
  next: Leaf | null;
}

interface Branch {
  readonly kind: 'branch';
  /** The separators, ascending. Child i has the keys below separator i. `isAtOrAfter` handles truncated separators. */
  readonly separators: string[];
  /** There is one more child than there are separators. */
  readonly children: Node[];
  /** The number of entries in all leaves below this node. */
  size: number;
}

type Node = Leaf | Branch;

/** The right half of a node that was split, and its smallest possible key. */
interface Split {
  readonly separator: string;
  readonly right: Node;
}

/** Walks through items in the order of their keys. Do not use the iterator after the index has changed. */
export class KeyIterator {
  readonly #items: KeysOfItems;
  readonly #to: string | null;
  #leaf: Leaf | null = null;
  #index = 0;
  #endInLeaf = 0;

  constructor(items: KeysOfItems, leaf: Leaf, at: number, to: string | null) {
    this.#items = items;
    this.#to = to;
    this.#enter(leaf);
    this.#index = at;
    this.#skipFinishedLeaves();
  }

  get id(): Handle | undefined {
    return this.#leaf?.ids[this.#index];
  }

  get key(): string | undefined {
    const { id } = this;
    return id === undefined ? undefined : this.#items.keyOf(id);
  }

  advance(): void {
    this.#index++;
    this.#skipFinishedLeaves();
  }

  /** Returns up to `limit` items of the current leaf, and advances past them. The result is empty at the end. */
  take(limit: number): readonly Handle[] {
    if (this.#leaf === null) return [];
    const taken = this.#leaf.ids.slice(this.#index, Math.min(this.#endInLeaf, this.#index + limit));
    this.#index += taken.length;
    this.#skipFinishedLeaves();
    return taken;
  }

  #skipFinishedLeaves(): void {
    while (this.#leaf !== null && this.#index >= this.#endInLeaf) {
      // If the range ends inside this leaf, the iteration is over.
      this.#enter(this.#endInLeaf < this.#leaf.ids.length ? null : this.#leaf.next);
    }
  }

  #enter(leaf: Leaf | null): void {
    this.#leaf = leaf;
    this.#index = 0;
    if (leaf === null) return;
    const last = leaf.ids.at(-1);
    const to = this.#to;
    const endsHere = to !== null && last !== undefined && this.#items.compare(last, to) >= 0;
    this.#endInLeaf = endsHere ? lowerBound(this.#items, leaf, to) : leaf.ids.length;
  }
}

export class KeyIndex {
  readonly #items: KeysOfItems;
  #root: Node = { kind: 'leaf', ids: [], next: null };
  #size = 0;

  constructor(items: KeysOfItems) {
    this.#items = items;
  }

  get size(): number {
    return this.#size;
  }

  get(key: string): Handle | undefined {
    const leaf = this.#findLeaf(key);
    return leaf.ids[findInLeaf(this.#items, leaf, key)];
  }

  /** Adds or replaces an entry. `key` must be the key of the item. */
  set(key: string, id: Handle): void {
    const split = this.#insert(this.#root, key, id);
    if (split !== null) this.#root = createParent(this.#root, split);
  }

  /** Works like `set`, but mostly without a search. `key` must come after all keys that the index ever had. */
  append(key: string, id: Handle): void {
    let last = this.#root;
    while (last.kind === 'branch') last = last.children.at(-1) as Node;
    if (last.ids.length === FAN_OUT) {
      this.set(key, id);
      return;
    }
    last.ids.push(id);
    this.#size++;
    for (let node = this.#root; node.kind === 'branch'; node = node.children.at(-1) as Node)
      node.size++;
  }

  delete(key: string): boolean {
    return this.#remove(key, 1);
  }

  /** Removes the first entries of [from, to), and returns their ids. It stops at `limit`, or at the end of a leaf. */
  take(from: string, to: string | null, limit: number): readonly Handle[] {
    const walk = this.walk(from, to);
    const first = walk.key;
    const taken = walk.take(limit);
    if (first !== undefined) this.#remove(first, taken.length);
    return taken;
  }

  /** Removes all entries in [from, to) and returns them as an index. Takes O(log size) time. */
  cut(from: string, to: string | null): KeyIndex {
    const taken = new KeyIndex(this.#items);
    if (to !== null && to <= from) return taken;
    const root = splitAt(this.#items, this.#root, from);
    if (to !== null) {
      const split = join(this.#root, splitAt(this.#items, root, to), toSeparator(to));
      if (split !== null) this.#root = createParent(this.#root, split);
    }
    taken.#setRoot(root);
    this.#setRoot(this.#root); // The split has changed the size, and may have left a root with one child.
    return taken;
  }

  #setRoot(root: Node): void {
    this.#root = collapseRoot(root);
    this.#size = countEntries(root);
  }

  /** Removes `count` entries of one leaf, from `key` on. Returns true if `key` existed. */
  #remove(key: string, count: number): boolean {
    const removed = remove(this.#items, this.#root, key, count);
    if (removed) this.#size -= count;
    this.#root = collapseRoot(this.#root);
    return removed;
  }

  /** Walks through the keys from `from` up to but not including `to`. If `to` is null, up to the last key. */
  walk(from: string, to: string | null): KeyIterator {
    const leaf = this.#findLeaf(from);
    return new KeyIterator(this.#items, leaf, lowerBound(this.#items, leaf, from), to);
  }

  /** Returns the number of keys in [from, to). Takes O(log size) time. */
  count(from: string, to: string | null): number {
    const end = to === null ? this.#size : this.#rank(to);
    return Math.max(0, end - this.#rank(from));
  }

  /** Returns the number of keys below `key`. */
  #rank(key: string): number {
    let rank = 0;
    let node = this.#root;
    while (node.kind === 'branch') {
      const at = findChild(this.#items, node, key);
      for (let left = 0; left < at; left++) rank += countEntries(node.children[left] as Node);
      node = node.children[at] as Node;
    }
    return rank + lowerBound(this.#items, node, key);
  }

  /** The number of nodes in the tree, which shows how full the nodes are. */
  get nodeCount(): number {
    return listNodes(this.#root).length;
  }

  #findLeaf(key: string): Leaf {
    let node = this.#root;
    while (node.kind === 'branch') node = node.children[findChild(this.#items, node, key)] as Node;
    return node;
  }

  #insert(node: Node, key: string, id: Handle): Split | null {
    if (node.kind === 'leaf') return this.#insertInLeaf(node, key, id);
    const at = findChild(this.#items, node, key);
    const sizeBefore = this.#size;
    const split = this.#insert(node.children[at] as Node, key, id);
    node.size += this.#size - sizeBefore;
    if (split === null) return null;
    node.separators.splice(at, 0, split.separator);
    node.children.splice(at + 1, 0, split.right);
    return node.children.length > FAN_OUT ? splitBranch(node) : null;
  }

  #insertInLeaf(leaf: Leaf, key: string, id: Handle): Split | null {
    const { ids } = leaf;
    const at = lowerBound(this.#items, leaf, key);
    const found = ids[at];
    if (found !== undefined && this.#items.compare(found, key) === 0) {
      ids[at] = id;
      return null;
    }
    this.#size++;
    ids.splice(at, 0, id);
    if (ids.length <= FAN_OUT) return null;
    // If keys arrive in ascending order, the full leaf stays full, and only the new key goes into the next leaf.
    const appended = leaf.next === null && at + 1 === ids.length;
    const right: Leaf = {
      kind: 'leaf',
      ids: ids.splice(appended ? FAN_OUT : ids.length >>> 1),
      next: leaf.next,
    };
    leaf.next = right;
    return { separator: toSeparator(this.#items.keyOf(right.ids[0] as Handle)), right };
  }

  /** Returns all ids, in the order of their keys. */
  ids(): Handle[] {
    const ids: Handle[] = [];
    for (const node of listNodes(this.#root)) if (node.kind === 'leaf') ids.push(...node.ids);
    return ids;
  }

  checkInvariants(): void {
    const keys = this.ids().map((id) => this.#items.keyOf(id));
    checkEqual('the size of an index is the number of its keys', this.#size, keys.length);
    checkAscending('the keys of an index are in order', keys);

    let nextLeaf: Leaf | null = null;
    for (const node of listNodes(this.#root).reverse()) {
      check('no node of an index is too full', countSlots(node) <= FAN_OUT);
      if (node.kind === 'branch') {
        checkEqual(
          'a branch counts the keys of its children',
          node.size,
          sumOf(node.children, countEntries),
        );
        checkEqual(
          'a separator stands between two children',
          node.separators.length,
          node.children.length - 1,
        );
        continue;
      }

      check('each leaf links to the next one', node.next === nextLeaf);
      for (const id of [...node.ids.slice(0, 1), ...node.ids.slice(-1)])
        check('the separators lead to each leaf', this.#findLeaf(this.#items.keyOf(id)) === node);
      nextLeaf = node;
    }
  }
}

function createParent(left: Node, { separator, right }: Split): Branch {
  return createBranch([separator], [left, right]);
}

function createBranch(separators: string[], children: Node[]): Branch {
  return { kind: 'branch', separators, children, size: sumEntries(children) };
}

function sumEntries(nodes: readonly Node[]): number {
  return nodes.reduce((total, node) => total + countEntries(node), 0);
}

function collapseRoot(root: Node): Node {
  let node = root;
  while (node.kind === 'branch' && node.children.length === 1) node = node.children[0] as Node;
  return node;
}

/** Removes the keys from `key` on and returns them as a tree of the same height. */
function splitAt(items: KeysOfItems, node: Node, key: string): Node {
  if (node.kind === 'leaf') {
    const at = lowerBound(items, node, key);
    const { next } = node;
    node.next = null;
    return { kind: 'leaf', ids: node.ids.splice(at), next };
  }
  const at = findChild(items, node, key);
  const half = splitAt(items, node.children[at] as Node, key);
  const right = createBranch(node.separators.splice(at), [half, ...node.children.splice(at + 1)]);
  node.size = sumEntries(node.children);
  return right;
}

/**
 * Adds a tree of the same height to the end of `left`. All keys of `left` are below `separator`, and no key of `right`
 * is. Returns the part that does not fit into `left`, or null.
 */
function join(left: Node, right: Node, separator: string): Split | null {
  if (left.kind === 'leaf' && right.kind === 'leaf') {
    left.next = right;
    return tryMerge(left, right, separator) ? null : { separator, right };
  }
  if (left.kind === 'leaf' || right.kind === 'leaf') throw new Error('the heights differ.');
  // Join the two children that touch. If they merge, `right` loses its first child and its first separator.
  const childSplit = join(left.children.at(-1) as Node, right.children[0] as Node, separator);
  let newSeparator = childSplit?.separator;
  if (childSplit === null) {
    right.children.shift();
    newSeparator = right.separators.shift();
  }
  left.size = sumEntries(left.children);
  right.size = sumEntries(right.children);
  if (newSeparator === undefined || tryMerge(left, right, newSeparator)) return null;
  return { separator: newSeparator, right };
}

/** Returns the number of keys below `key`. */
function lowerBound(items: KeysOfItems, { ids }: Leaf, key: string): number {
  let low = 0;
  let high = ids.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const order = items.compare(ids[middle] as Handle, key);
    if (order === 0) return middle;
    if (order < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the position of the key, or the length of the leaf if the key is not there. */
function findInLeaf(items: KeysOfItems, leaf: Leaf, key: string): number {
  const at = lowerBound(items, leaf, key);
  const id = leaf.ids[at];
  return id !== undefined && items.compare(id, key) === 0 ? at : leaf.ids.length;
}

function toSeparator(key: string): string {
  return key.length <= SEPARATOR_BYTES_MAX ? key : flatten(key.slice(0, SEPARATOR_BYTES_MAX));
}

function findChild(items: KeysOfItems, branch: Branch, key: string): number {
  let low = 0;
  let high = branch.separators.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isAtOrAfter(items, branch, middle, key)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Returns whether the key belongs after the separator `at`. Keys that begin with a truncated separator can be on either
 * side. Such a key is compared with the first full key on the right side.
 */
function isAtOrAfter(items: KeysOfItems, branch: Branch, at: number, key: string): boolean {
  const separator = branch.separators[at] as string;
  if (separator.length < SEPARATOR_BYTES_MAX || !key.startsWith(separator)) return separator <= key;
  let node = branch.children[at + 1] as Node;
  while (node.kind === 'branch') node = node.children[0] as Node;
  const { id } = new KeyIterator(items, node, 0, null);
  return id !== undefined && items.compare(id, key) <= 0;
}

function splitBranch(branch: Branch): Split {
  const at = branch.children.length >>> 1;
  const children = branch.children.splice(at);
  const separators = branch.separators.splice(at);
  // The separator between the halves moves up to the parent, in front of the right half.
  const separator = branch.separators.pop() as string;
  const right = createBranch(separators, children);
  branch.size -= right.size;
  return { separator, right };
}

/** Removes `count` entries from `key` on, all of them in one leaf. Does nothing if `key` does not exist. */
function remove(items: KeysOfItems, node: Node, key: string, count: number): boolean {
  if (node.kind === 'leaf') {
    const at = findInLeaf(items, node, key);
    return node.ids.splice(at, count).length > 0;
  }
  const at = findChild(items, node, key);
  const child = node.children[at] as Node;
  if (!remove(items, child, key, count)) return false;
  node.size -= count;
  if (countSlots(child) < MERGE_BELOW) {
    if (!tryMergeChildren(node, at - 1)) tryMergeChildren(node, at);
  }
  return true;
}

/** Returns the node and all nodes below it. The leaves come from left to right. */
function listNodes(node: Node): Node[] {
  return node.kind === 'leaf' ? [node] : [node, ...node.children.flatMap(listNodes)];
}

function countSlots(node: Node): number {
  return node.kind === 'leaf' ? node.ids.length : node.children.length;
}

function countEntries(node: Node): number {
  return node.kind === 'leaf' ? node.ids.length : node.size;
}

/** Merges the children `at` and `at + 1`, if both exist and fit into one node. */
function tryMergeChildren(parent: Branch, at: number): boolean {
  const left = parent.children[at];
  const right = parent.children[at + 1];
  if (left === undefined || right === undefined) return false;
  if (!tryMerge(left, right, parent.separators[at] as string)) return false;
  parent.separators.splice(at, 1);
  parent.children.splice(at + 1, 1);
  return true;
}

function tryMerge(left: Node, right: Node, separator: string): boolean {
  if (countSlots(left) + countSlots(right) > FAN_OUT) return false;
  if (left.kind === 'leaf' && right.kind === 'leaf') {
    left.ids.push(...right.ids);
    left.next = right.next;
  } else if (left.kind === 'branch' && right.kind === 'branch') {
    left.separators.push(separator, ...right.separators);
    left.children.push(...right.children);
    left.size += right.size;
  }
  return true;
}
