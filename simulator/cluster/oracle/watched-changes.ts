/**
 * Compares what a watch gets with the committed history: each change of its keys once, in order, and with its values.
 * All changes of a revision come in one message, unless the message says that more follow.
 */
import { isBefore, startOf } from '#core/kv/data/history-position.js';
import { inRange } from '#core/kv/data/key-range.js';
import type {
  Change,
  HistoryChange,
  HistoryPosition,
  Pair,
  Watch,
  WatchResult,
} from '#core/kv/index.js';
import { PropertyBroken } from '../invariants/broken.js';
import type { ReferenceStore } from './reference-store.js';

export class WatchedChanges {
  /** Before the first change that the watch has not sent; null: the watch has not begun. */
  private next: HistoryPosition | null = null;
  /** The last message said that more of its revision may follow. A client can't use that revision yet. */
  private isPartial = false;
  /** A watch of the next changes begins after this revision, because it was committed before the request. */
  private readonly committed: number;

  constructor(
    private readonly reference: ReferenceStore,
    readonly wants: Watch,
    private readonly name: string,
  ) {
    this.committed = reference.revision;
  }

  get hasBegun(): boolean {
    return this.next !== null;
  }

  /** Whether there are changes that the watch has not sent yet, or a revision that it has not ended. */
  get isBehind(): boolean {
    return this.next === null || this.isPartial || this.due(this.next, Infinity).length > 0;
  }

  /** The first message. */
  began({ revision, changes, isPartial }: WatchResult): void {
    const from = this.wants.from?.revision;
    if (this.next !== null) this.broken('began twice');
    if (changes.length > 0 || isPartial) this.broken('began with changes');
    if (from === undefined ? revision < this.committed : revision !== from - 1) {
      const asked = from === undefined ? `after ${String(this.committed)}` : `at ${String(from)}`;
      this.broken(`had to begin ${asked}, and begins after ${String(revision)}`);
    }
    this.next = { revision: revision + 1, sub: 0, key: '' };
  }

  took({ revision, changes, isPartial }: WatchResult): void {
    const { next } = this;
    if (next === null) return this.broken('has no beginning');
    const due = this.due(next, revision);
    // The rest of the last revision may follow in the next message.
    const whole = due.filter(({ pair }) => pair.modRevision < revision).length;
    const least = isPartial ? whole : due.length;
    const isAsDue = changes.every((change, at) => isSame(change, due[at]));
    if (changes.length < least || !isAsDue) {
      const at = changes.findIndex((change, place) => !isSame(change, due[place]));
      const place = at < 0 ? changes.length : at;
      const text = `got ${shown(changes[place])} instead of ${shown(due[place])}`;
      this.broken(`${text}, in a message up to revision ${String(revision)}`);
    }
    for (const [at, { previous }] of changes.entries()) {
      if (!isRightPrevious(previous, due[at], this.wants.previous, this.reference))
        this.broken(`got a wrong previous pair with ${shown(due[at])}`);
    }

    this.isPartial = isPartial;
    const last = due[changes.length - 1];
    if (!isPartial)
      this.next = { revision: Math.max(next.revision, revision + 1), sub: 0, key: '' };
    else if (last?.pair.modRevision === revision)
      this.next = { revision, sub: last.sub, key: `${last.pair.key}\0` };
    else if (next.revision < revision) this.next = { revision, sub: 0, key: '' };
  }

  /** The watch has ended, because its next change is compacted. */
  compacted({ oldest }: WatchResult): void {
    const { compactedRevision } = this.reference;
    const from = this.next?.revision ?? Infinity;
    if (from < oldest && oldest <= compactedRevision) return;
    const text = `ended at ${String(from)}, because the history begins at ${String(oldest)}`;
    this.broken(`${text}; revisions up to ${String(compactedRevision)} are compacted`);
  }

  private due(from: HistoryPosition, revision: number): readonly HistoryChange[] {
    const { wants } = this;
    return this.reference
      .changes(startOf(from.revision), revision)
      .filter(
        ({ pair, sub }) => !isBefore({ revision: pair.modRevision, sub, key: pair.key }, from),
      )
      .filter(({ pair }) => inRange(pair.key, wants))
      .filter(({ pair }) => (pair.version === 0 ? wants.deletes : wants.puts));
  }

  private broken(what: string): never {
    throw new PropertyBroken('watch', `the watch of ${this.name} ${what}`);
  }
}

/** A watch gets the previous pair only if it wants it. As in etcd, a compaction may have removed that pair. */
export function isRightPrevious(
  previous: Pair | null,
  due: Change | undefined,
  isWanted: boolean,
  { compactedRevision }: ReferenceStore,
): boolean {
  if (!isWanted || due === undefined || due.previous === null) return previous === null;
  if (previous === null) return due.pair.modRevision <= compactedRevision;
  return isSame({ pair: previous }, { pair: due.previous });
}

/** For a deletion, only the key and the revision have a meaning. */
function isSame({ pair }: Pick<Change, 'pair'>, other: Pick<Change, 'pair'> | undefined): boolean {
  if (other === undefined) return false;
  const { key, modRevision, version, value, createRevision, lease } = other.pair;
  if (pair.key !== key || pair.modRevision !== modRevision || pair.version !== version)
    return false;
  if (version === 0) return true;
  return pair.value === value && pair.createRevision === createRevision && pair.lease === lease;
}

function shown(change: Change | undefined): string {
  if (change === undefined) return 'nothing';
  const { key, modRevision, version } = change.pair;
  return `${version === 0 ? 'the deletion' : `version ${String(version)}`} of ${key} at ${String(modRevision)}`;
}
