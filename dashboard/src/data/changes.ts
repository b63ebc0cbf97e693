/** Groups the events of a watch by revision, and builds the command that undoes a revision. */
import { formatKey, toText, type Bytes } from './bytes.js';
import type { Pair } from './key-store.js';

const SAMPLE_KEYS = 3;
/** A deletion has version 0, and a new key version 1. */
export const ACTIONS = ['deleted', 'created', 'changed'] as const;

export interface RevisionSummary {
  readonly revision: number;
  readonly counts: Record<(typeof ACTIONS)[number], number>;
  /** The first few keys. */
  readonly keys: Bytes[];
}

/** Adds events to `summaries`, which has the newest revision last. */
export function addEvents(summaries: RevisionSummary[], events: readonly Pair[]): void {
  for (const { key, modRevision: revision, version } of events) {
    let summary = summaries.at(-1);
    if (summary?.revision !== revision) {
      summary = { revision, counts: { deleted: 0, created: 0, changed: 0 }, keys: [] };
      summaries.push(summary);
    }
    summary.counts[ACTIONS[version] ?? 'changed'] += 1;
    if (summary.keys.length < SAMPLE_KEYS) summary.keys.push(key);
  }
}

/** Returns a command for a shell. A prefix with unusual characters is given in base64. */
export function undoCommand(revision: number, prefix: Bytes): string {
  if (prefix === '') return `relevo undo --rev ${revision}`;
  const command = `relevo undo --rev ${revision} --prefix`;
  const text = formatKey(prefix);
  if (text !== toText(prefix) || /^-|'/.test(text)) return `${command} ${btoa(prefix)} --key64`;
  return /^[\w./:-]+$/.test(text) ? `${command} ${text}` : `${command} '${text}'`;
}
