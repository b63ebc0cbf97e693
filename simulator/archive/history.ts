/** A cluster as an archiver sees it: a list of revisions. The oracle reads the true states from the same list. */
import { Auth, isTombstone, tombstone, type Pair } from '#core/kv/index.js';

interface Revision {
  /** The true time, and the leader's clock. */
  readonly timeMs: number;
  readonly leaderMs: number;
  /** It is empty for a record that a proxy hides in etcd. */
  readonly changes: readonly Pair[];
}

/** A null value deletes the key. */
export type Write = readonly [key: string, value: string | null, lease?: number];

export class History {
  compacted = 0;
  auth = new Auth();
  readonly #revisions: Revision[];
  readonly #keys: Map<string, Pair>;

  /** `origin` is null for etcd. */
  constructor(
    readonly origin: number | null,
    revisions: Revision[] = [{ timeMs: 0, leaderMs: 0, changes: [] }],
  ) {
    this.#revisions = revisions;
    this.#keys = new Map(this.keysAt(this.revision).map((pair) => [pair.key, pair]));
  }

  get revision(): number {
    return this.#revisions.length;
  }

  at(revision: number): Revision | undefined {
    return this.#revisions[revision - 1];
  }

  /** Returns the revision that was the newest at a true time. */
  revisionAt(timeMs: number): number {
    return this.#revisions.findLastIndex((each) => each.timeMs <= timeMs) + 1;
  }

  keysAt(revision: number): Pair[] {
    const keys = new Map<string, Pair>();
    for (const { changes } of this.#revisions.slice(0, revision))
      for (const pair of changes) keys.set(pair.key, pair);
    const live = [...keys.values()].filter((pair) => !isTombstone(pair));
    return live.sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  /** Returns the last revision up to this one that has changed a key, or 0. */
  lastChange(revision = this.revision): number {
    while (this.at(revision)?.changes.length === 0) revision -= 1;
    return revision;
  }

  write(writes: readonly Write[], timeMs: number, leaderMs: number): void {
    const modRevision = this.revision + 1;
    const changes = writes.flatMap(([key, value, lease = 0]) => {
      if (value === null) return this.#keys.delete(key) ? [tombstone(key, modRevision)] : [];
      const { createRevision = modRevision, version = 0 } = this.#keys.get(key) ?? {};
      const pair = { key, value, createRevision, modRevision, version: version + 1, lease };
      this.#keys.set(key, pair);
      return [pair];
    });
    if (changes.length > 0 || this.origin === null)
      this.#revisions.push({ timeMs, leaderMs, changes });
  }

  changeUsers(): void {
    const revision = this.auth.tables.revision + 1;
    this.auth = new Auth({ ...this.auth.tables, revision, roles: new Map([[`r${revision}`, []]]) });
  }

  /** Returns a cluster that was restored at this revision. */
  fork(origin: number | null, revision: number): History {
    const restored = new History(origin, this.#revisions.slice(0, revision));
    restored.auth = this.auth;
    return restored;
  }
}
