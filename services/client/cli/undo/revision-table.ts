/** Describes revisions for people, in `history` and `undo`. */
import type { Change } from '#library/index.js';
import type { Invocation } from '../invocation.js';
import { formatKeyCount, describeEdit, formatKey } from './preview.js';
import { actionOf, type HistoryBounds, type StampedRevision } from './revision-list.js';
import { FIRST_REVISION } from '../moment.js';

export function printRevisionTable(
  { print }: Invocation,
  revisions: readonly StampedRevision[],
  withValues: boolean,
): void {
  const rows = revisions.map((each) => [
    String(each.revision),
    each.time?.toISOString() ?? '-',
    each.user ?? '-',
    summarize(each, withValues),
  ]);
  print.table(['REVISION', 'TIME', 'USER', 'CHANGE'], rows);
}

function summarize({ counts, changes }: StampedRevision, withValues: boolean): string {
  const total = counts.created + counts.changed + counts.deleted;
  if (total === 1) return changes.map((change) => describeChange(change, withValues)).join();
  const actions = Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([action, count]) => `${action} ${formatKeyCount(count)}`);
  const keys = changes.map(({ key }) => formatKey(key));
  return `${actions.join(', ')}: ${keys.join(', ')}${total > keys.length ? ', ...' : ''}`;
}

export function describeChange(change: Change, withValues: boolean): string {
  const { key, previous: current } = change;
  const target = change.kind === 'put' ? change.pair : null;
  const text =
    withValues && (current ?? target) ? describeEdit({ key, current, target }) : formatKey(key);
  return `${actionOf(change)} ${text}`;
}

export function describeOldest({ oldest }: HistoryBounds): string {
  if (oldest.revision === FIRST_REVISION) return 'The history is complete: nothing is compacted.';
  const time = oldest.time === null ? '' : ` (${oldest.time.toISOString()})`;
  return `You can go back to revision ${oldest.revision}${time}; older ones are compacted.`;
}
