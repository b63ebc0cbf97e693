/**
 * Compares what one watch of etcd's API gets with the committed history: each event of its keys once, in order,
 * and each revision as a whole. No progress is ahead of the events, or behind them. Source: etcd's API guarantees.
 */
import type { Change, Pair } from '#core/kv/index.js';
import {
  EventType,
  FilterType,
  type Event,
  type WatchCreateRequest,
} from '#proto/generated/messages.js';
import { PropertyBroken } from '../invariants/index.js';
import type { ReferenceStore } from '../oracle/index.js';
import { isRightPrevious } from '../oracle/watched-changes.js';

export type Wanted = Omit<WatchCreateRequest, 'watchId' | 'startRevision'>;

export class WatchedEvents {
  /** The watch has all events before this revision; 0: it begins with the next change, and was not created yet. */
  next: number;
  /** The start revision in its last create request. */
  startRevision = 0;
  /** The time of that request, ms. */
  askedAt = 0;
  /** When it last got events, or a progress notification of its own, ms. */
  notifiedAt = 0;
  /** A watch of the next changes must begin after this revision, because it was committed before the request. */
  private readonly committed: number;

  constructor(
    private readonly reference: ReferenceStore,
    readonly wanted: Wanted,
    startRevision: number,
    private readonly name: string,
  ) {
    this.next = startRevision;
    this.committed = reference.revision;
  }

  get isBehind(): boolean {
    return this.next === 0 || this.due(Infinity).length > 0;
  }

  /** A proxy that `wasCutOff` begins a watch without a leader. As in etcd, it may then begin earlier (docs/etcd.md). */
  created(revision: number, wasCutOff: boolean): void {
    if (this.next !== 0) return;
    if (revision < this.committed && !wasCutOff)
      this.broken(`had to begin after ${this.committed}, and begins after ${revision}`);
    this.next = revision + 1;
  }

  /** A response with all its fragments. Without events, it reports the progress. */
  took(revision: number, events: readonly Event[]): void {
    if (revision > this.reference.revision)
      this.broken(`got the revision ${revision}, which is not committed`);
    if (revision < this.next - 1)
      this.broken(`went back from revision ${this.next - 1} to ${revision}`);
    const due = this.due(revision);
    for (let at = 0; at < Math.max(due.length, events.length); at++) {
      const [got, wanted] = [describeEvent(events[at]), describeChange(due[at]?.pair)];
      if (got === wanted && (events[at]?.kv?.value ?? '') === valueOf(due[at]?.pair)) continue;
      this.broken(`got ${got} instead of ${wanted}, in a response up to revision ${revision}`);
    }
    for (const [at, event] of events.entries()) {
      if (!isRightPrevious(event.prevKv ?? null, due[at], this.wanted.prevKv, this.reference))
        this.broken(`got a wrong previous pair with ${describeEvent(event)}`);
    }
    this.next = Math.max(this.next, revision + 1);
  }

  /** The watch has ended, because the history begins at `oldest`. */
  compacted(oldest: number): void {
    const { compactedRevision } = this.reference;
    if (this.next < oldest && oldest <= compactedRevision) return;
    this.broken(
      `ended at ${this.next}, because the history begins at ${oldest}; revisions up to ${compactedRevision} are compacted`,
    );
  }

  broken(what: string): never {
    throw new PropertyBroken('etcd watch', `a watch of ${this.name} ${what}`);
  }

  private due(revision: number): readonly Change[] {
    const { key: first, rangeEnd, filters } = this.wanted;
    const isWanted = ({ key, version }: Pair): boolean =>
      (rangeEnd === '' ? key === first : key >= first && (rangeEnd === '\0' || key < rangeEnd)) &&
      !filters.includes(version === 0 ? FilterType.NODELETE : FilterType.NOPUT);
    const changes = this.reference.changes({ revision: this.next, sub: 0, key: '' }, revision);
    return changes.filter(({ pair }) => isWanted(pair));
  }
}

const valueOf = (pair: Pair | undefined): string =>
  pair === undefined || pair.version === 0 ? '' : pair.value;

function describeEvent(event: Event | undefined): string {
  if (event?.kv === undefined) return 'nothing';
  const { key, modRevision, version } = event.kv;
  return `${event.type === EventType.DELETE ? 'the deletion' : `version ${version}`} of ${key} at ${modRevision}`;
}

function describeChange(pair: Pair | undefined): string {
  if (pair === undefined) return 'nothing';
  const { key, modRevision, version } = pair;
  return `${version === 0 ? 'the deletion' : `version ${version}`} of ${key} at ${modRevision}`;
}
