/** Groups the events of a watch by revision, and builds the command that undoes a revision. */
import { deadlineOf } from '#core/api/reserved.js';
import { formatKey, toText, type Bytes } from './bytes.js';
import { NO_LEASE } from './key-store.js';
import type { KeyEvent } from './short-watch.js';

const SAMPLE_KEYS = 3;
/** A deletion has version 0, and a new key version 1. */
export const ACTIONS = ['deleted', 'created', 'changed'] as const;

export interface RevisionSummary {
  readonly revision: number;
  readonly counts: Record<(typeof ACTIONS)[number], number>;
  /** The first few keys. */
  readonly keys: Bytes[];
  /** The keys whose value or lease has changed, and for each whether `relevo undo` would write it. */
  readonly isUndoable: Map<Bytes, boolean>;
  /** Whether one of the keys has a lease or a time to live, before or after the change. */
  hasLease: boolean;
  /** The latest deadline of the deleted keys, in ms since 1970. It is Infinity if one of them had none. */
  deadlineMs: number;
}

/** Adds events to `summaries`, which has the newest revision last. */
export function addEvents(summaries: RevisionSummary[], events: readonly KeyEvent[]): void {
  for (const { key, value, lease, modRevision: revision, version, previous } of events) {
    let summary = summaries.at(-1);
    if (summary?.revision !== revision) {
      const counts = { deleted: 0, created: 0, changed: 0 };
      summary = {
        revision,
        counts,
        keys: [],
        isUndoable: new Map(),
        hasLease: false,
        deadlineMs: 0,
      };
      summaries.push(summary);
    }
    summary.counts[ACTIONS[version] ?? 'changed'] += 1;
    if (summary.keys.length < SAMPLE_KEYS) summary.keys.push(key);

    const leaseBefore = previous?.lease ?? NO_LEASE;
    const hasLease = lease !== NO_LEASE || leaseBefore !== NO_LEASE;
    const differs =
      version === 1 || (previous !== undefined && (version === 0 || previous.value !== value));
    if (differs || hasLease) summary.isUndoable.set(key, !hasLease);
    summary.hasLease ||= hasLease;
    if (version === 0)
      summary.deadlineMs = Math.max(summary.deadlineMs, deadlineOf(BigInt(leaseBefore)));
  }
}

/** The revisions for which `relevo undo` would write something. It keeps a key that was changed again later. */
export function findUndoable(summaries: readonly RevisionSummary[]): ReadonlySet<number> {
  const revisions = new Set<number>();
  const changedLater = new Set<Bytes>();
  for (const { revision, isUndoable } of summaries.toReversed()) {
    for (const [key, wouldWrite] of isUndoable) {
      if (wouldWrite && !changedLater.has(key)) revisions.add(revision);
      changedLater.add(key);
    }
  }
  return revisions;
}

/** A key that is deleted at or after its deadline has expired. `time` is that of the deletion. */
export const hasExpired = (deadlineMs: number, time: Date | undefined): boolean =>
  time !== undefined && time.getTime() >= deadlineMs;

/** Returns a command for a shell. A prefix with unusual characters is given in base64. */
export function undoCommand(revision: number, prefix: Bytes): string {
  if (prefix === '') return `relevo undo --rev ${revision}`;
  const command = `relevo undo --rev ${revision} --prefix`;
  const text = formatKey(prefix);
  if (text !== toText(prefix) || /^-|'/.test(text)) return `${command} ${btoa(prefix)} --key64`;
  return /^[\w./:-]+$/.test(text) ? `${command} ${text}` : `${command} '${text}'`;
}
