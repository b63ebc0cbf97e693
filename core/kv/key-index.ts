/**
 * An ordered map: a B+-tree whose leaves are linked from left to right. Keys are byte-strings, compared with `<`. Nodes
 * are arrays of up to 64 keys, so a million small entries take about 20 bytes each.
 */
const FAN_OUT = 64;
/** A node with fewer keys than this is merged with a neighbour, if both fit into one node. */
const MERGE_BELOW = 16;

interface Leaf<V> {
  readonly kind: 'leaf';
  readonly keys: string[];
  readonly values: V[];
  next: Leaf<V> | null;
}

interface Branch<V> {
  readonly kind: 'branch';
  /** In ascending order. Child i has the keys below `keys[i]`, child i+1 has `keys[i]` and the keys after it. */
  readonly keys: string[];
  /** One more than `keys`. */
  readonly children: Node<V>[];
  /** The number of entries in all leaves below this node. */
  size: number;
}

type Node<V> = Leaf<V> | Branch<V>;

/** The right half of a node that was split, and its smallest possible key. */
interface Split<V> {
  readonly separator: string;
  readonly right: Node<V>;
}

/** Walks through entries in the order of their keys. Do not use it after the map has changed. */
export class Walk<V> {
  #leaf: Leaf<V> | null;
  #at: number;
  readonly #to: string | null;

  constructor(leaf: Leaf<V>, at: number, to: string | null) {
    this.#leaf = leaf;
    this.#at = at;
    this.#to = to;
    this.#settle();
  }

  /** Undefined at the end. */
  get key(): string | undefined {
    return this.#leaf?.keys[this.#at];
  }

  /** Undefined at the end. */
  get value(): V | undefined {
    return this.#leaf?.values[this.#at];
  }

  advance(): void {
    this.#at++;
    this.#settle();
  }

  /** Up to `limit` values from the current one on, all from one leaf. Goes on after them. Empty at the end. */
  take(limit: number): readonly V[] {
    if (this.#leaf === null) return [];
    const { keys, values } = this.#leaf;
    const last = this.#to === null ? keys.length : lowerBound(keys, this.#to);
    const taken = values.slice(this.#at, Math.min(last, this.#at + limit));
    this.#at += taken.length;
    this.#settle();
    return taken;
  }

  #settle(): void {
    while (this.#leaf !== null && this.#at >= this.#leaf.keys.length) {
      this.#leaf = this.#leaf.next;
      this.#at = 0;
    }
    const key = this.#leaf?.keys[this.#at];
    if (key !== undefined && this.#to !== null && key >= this.#to) this.#leaf = null;
  }
}

export class KeyIndex<V> {
  #root: Node<V> = newLeaf<V>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: string): V | undefined {
    const leaf = this.#leafOf(key);
    const at = lowerBound(leaf.keys, key);
    return leaf.keys[at] === key ? leaf.values[at] : undefined;
  }

  set(key: string, value: V): void {
    const split = this.#insert(this.#root, key, value);
    if (split !== null) this.#root = parentOf(this.#root, split);
  }

  /** Like `set`, but mostly without a search. `key` must come after all keys that the map ever had. */
  append(key: string, value: V): void {
    let last = this.#root;
    while (last.kind === 'branch') last = last.children.at(-1) as Node<V>;
    if (last.keys.length === FAN_OUT) {
      this.set(key, value);
      return;
    }
    last.keys.push(key);
    last.values.push(value);
    this.#size++;
    for (let node = this.#root; node.kind === 'branch'; node = node.children.at(-1) as Node<V>)
      node.size++;
  }

  delete(key: string): boolean {
    return this.#remove(key, 1);
  }

  /**
   * Removes up to `limit` entries from the first one in [from, to) on, all of one leaf, and returns their values. Empty
   * if the range is empty.
   */
  take(from: string, to: string | null, limit: number): readonly V[] {
    const walk = this.walk(from, to);
    const first = walk.key;
    const taken = walk.take(limit);
    if (first !== undefined) this.#remove(first, taken.length);
    return taken;
  }

  /** Removes all entries in [from, to) and returns them as a map. Takes O(log size) time. */
  cut(from: string, to: string | null): KeyIndex<V> {
    const taken = new KeyIndex<V>();
    if (to !== null && to <= from) return taken;
    const root = splitAt(this.#root, from);
    if (to !== null) {
      const split = join(this.#root, splitAt(root, to), to);
      if (split !== null) this.#root = parentOf(this.#root, split);
    }
    taken.#setRoot(root);
    this.#setRoot(this.#root);
    return taken;
  }

  #setRoot(root: Node<V>): void {
    this.#root = withoutSingleChildren(root);
    this.#size = entriesIn(root);
  }

  /** Removes `count` entries of one leaf, from `key` on. Returns true if `key` existed. */
  #remove(key: string, count: number): boolean {
    const removed = remove(this.#root, key, count);
    if (removed) this.#size -= count;
    this.#root = withoutSingleChildren(this.#root);
    return removed;
  }

  /** All values, in the order of their keys. */
  *values(): Generator<V> {
    const walk = this.walk('', null);
    for (let { value } = walk; value !== undefined; { value } = walk) {
      yield value;
      walk.advance();
    }
  }

  /** Walks through the keys from `from` up to but not including `to`. If `to` is null, up to the last key. */
  walk(from: string, to: string | null): Walk<V> {
    const leaf = this.#leafOf(from);
    return new Walk(leaf, lowerBound(leaf.keys, from), to);
  }

  /** The number of keys in [from, to). Takes O(log size) time. */
  count(from: string, to: string | null): number {
    const end = to === null ? this.#size : this.#rank(to);
    return Math.max(0, end - this.#rank(from));
  }

  /** The number of keys below `key`. */
  #rank(key: string): number {
    let rank = 0;
    let node = this.#root;
    while (node.kind === 'branch') {
      const at = childFor(node.keys, key);
      for (let left = 0; left < at; left++) rank += entriesIn(node.children[left] as Node<V>);
      node = node.children[at] as Node<V>;
    }
    return rank + lowerBound(node.keys, key);
  }

  /** The number of nodes in the tree, which shows how full they are. */
  get nodeCount(): number {
    return nodesIn(this.#root);
  }

  #leafOf(key: string): Leaf<V> {
    let node = this.#root;
    while (node.kind === 'branch') node = node.children[childFor(node.keys, key)] as Node<V>;
    return node;
  }

  #insert(node: Node<V>, key: string, value: V): Split<V> | null {
    if (node.kind === 'leaf') return this.#insertInLeaf(node, key, value);
    const at = childFor(node.keys, key);
    const before = this.#size;
    const split = this.#insert(node.children[at] as Node<V>, key, value);
    node.size += this.#size - before;
    if (split === null) return null;
    node.keys.splice(at, 0, split.separator);
    node.children.splice(at + 1, 0, split.right);
    return node.children.length > FAN_OUT ? splitBranch(node) : null;
  }

  #insertInLeaf(leaf: Leaf<V>, key: string, value: V): Split<V> | null {
    const at = lowerBound(leaf.keys, key);
    if (leaf.keys[at] === key) {
      leaf.values[at] = value;
      return null;
    }
    this.#size++;
    leaf.keys.splice(at, 0, key);
    leaf.values.splice(at, 0, value);
    const { length } = leaf.keys;
    if (length <= FAN_OUT) return null;
    // If keys arrive in ascending order, the full leaf stays full, and only the newest keys go into the next one.
    const appended = leaf.next === null && at + 1 === length;
    return splitLeaf(leaf, appended ? FAN_OUT : length >>> 1);
  }
}

function newLeaf<V>(): Leaf<V> {
  return { kind: 'leaf', keys: [], values: [], next: null };
}

function parentOf<V>(left: Node<V>, { separator, right }: Split<V>): Branch<V> {
  return branchOf([separator], [left, right]);
}

function branchOf<V>(keys: string[], children: Node<V>[]): Branch<V> {
  return { kind: 'branch', keys, children, size: sum(children) };
}

function sum<V>(nodes: readonly Node<V>[]): number {
  return nodes.reduce((total, node) => total + entriesIn(node), 0);
}

function withoutSingleChildren<V>(root: Node<V>): Node<V> {
  let node = root;
  while (node.kind === 'branch' && node.children.length === 1) node = node.children[0] as Node<V>;
  return node;
}

/** Removes the keys from `key` on and returns them as a tree of the same height. */
function splitAt<V>(node: Node<V>, key: string): Node<V> {
  if (node.kind === 'leaf') {
    const at = lowerBound(node.keys, key);
    const { next } = node;
    node.next = null;
    return { kind: 'leaf', keys: node.keys.splice(at), values: node.values.splice(at), next };
  }
  const at = childFor(node.keys, key);
  const half = splitAt(node.children[at] as Node<V>, key);
  const right = branchOf(node.keys.splice(at), [half, ...node.children.splice(at + 1)]);
  node.size = sum(node.children);
  return right;
}

/**
 * Adds a tree of the same height to the end of `left`. All keys of `left` are below `separator`, all others are not.
 * Returns what does not fit.
 */
function join<V>(left: Node<V>, right: Node<V>, separator: string): Split<V> | null {
  if (left.kind === 'leaf' && right.kind === 'leaf') {
    left.next = right;
    return merge(left, right, separator) ? null : { separator, right };
  }
  if (left.kind === 'leaf' || right.kind === 'leaf') throw new Error('the heights differ.');
  const seam = join(left.children.at(-1) as Node<V>, right.children[0] as Node<V>, separator);
  let between = seam?.separator;
  if (seam === null) {
    right.children.shift();
    between = right.keys.shift();
  }
  left.size = sum(left.children);
  right.size = sum(right.children);
  if (between === undefined || merge(left, right, between)) return null;
  return { separator: between, right };
}

/** The number of keys below `key`. */
function lowerBound(keys: readonly string[], key: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((keys[middle] as string) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The number of separators that are at most `key`. */
function childFor(separators: readonly string[], key: string): number {
  let low = 0;
  let high = separators.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((separators[middle] as string) <= key) low = middle + 1;
    else high = middle;
  }
  return low;
}

function splitLeaf<V>(leaf: Leaf<V>, at: number): Split<V> {
  const keys = leaf.keys.splice(at);
  const right: Leaf<V> = { kind: 'leaf', keys, values: leaf.values.splice(at), next: leaf.next };
  leaf.next = right;
  return { separator: keys[0] as string, right };
}

function splitBranch<V>(branch: Branch<V>): Split<V> {
  const at = branch.children.length >>> 1;
  const children = branch.children.splice(at);
  const keys = branch.keys.splice(at);
  // The separator between the halves moves up to the parent, in front of the right half.
  const separator = branch.keys.pop() as string;
  const right = branchOf(keys, children);
  branch.size -= right.size;
  return { separator, right };
}

/** Removes `count` entries from `key` on, all of them in one leaf. Does nothing if `key` does not exist. */
function remove<V>(node: Node<V>, key: string, count: number): boolean {
  if (node.kind === 'leaf') {
    const at = lowerBound(node.keys, key);
    if (node.keys[at] !== key) return false;
    node.keys.splice(at, count);
    node.values.splice(at, count);
    return true;
  }
  const at = childFor(node.keys, key);
  const child = node.children[at] as Node<V>;
  if (!remove(child, key, count)) return false;
  node.size -= count;
  if (sizeOf(child) < MERGE_BELOW) {
    if (!mergeAt(node, at - 1)) mergeAt(node, at);
  }
  return true;
}

function nodesIn<V>(node: Node<V>): number {
  if (node.kind === 'leaf') return 1;
  return node.children.reduce((sum, child) => sum + nodesIn(child), 1);
}

function sizeOf<V>(node: Node<V>): number {
  return node.kind === 'leaf' ? node.keys.length : node.children.length;
}

function entriesIn<V>(node: Node<V>): number {
  return node.kind === 'leaf' ? node.keys.length : node.size;
}

/** Merges the children `at` and `at + 1`, if both exist and fit into one node. */
function mergeAt<V>(parent: Branch<V>, at: number): boolean {
  const left = parent.children[at];
  const right = parent.children[at + 1];
  if (left === undefined || right === undefined) return false;
  if (!merge(left, right, parent.keys[at] as string)) return false;
  parent.keys.splice(at, 1);
  parent.children.splice(at + 1, 1);
  return true;
}

/** Adds the entries of the next node to `left`, if they fit. */
function merge<V>(left: Node<V>, right: Node<V>, separator: string): boolean {
  if (sizeOf(left) + sizeOf(right) > FAN_OUT) return false;
  if (left.kind === 'leaf' && right.kind === 'leaf') {
    left.keys.push(...right.keys);
    left.values.push(...right.values);
    left.next = right.next;
  } else if (left.kind === 'branch' && right.kind === 'branch') {
    left.keys.push(separator, ...right.keys);
    left.children.push(...right.children);
    left.size += right.size;
  }
  return true;
}
