/**
 * Chooses which log entries the Cluster view shows. Each column is one index on all nodes. Entries that no user wrote
 * ("housekeeping") are folded into thin columns or left out, so that they do not hide what happened to the data.
 */
import type { LogCell, MemberStatus } from '#proto/generated/relevo/v1/status.js';

export interface Column {
  readonly index: number;
  /** True if no node has a user's entry at this index. */
  readonly isFolded: boolean;
}

/** The commands that the cluster writes for its own bookkeeping. */
const HOUSEKEEPING = new Set([
  'open-session',
  'close-session',
  'expire-session',
  'expire-lease',
  'expire-keys',
  'expire-key',
  'compact',
  'member',
  'begin-epoch',
  'probe',
]);

export const isHousekeeping = ({ kind, operation = '' }: LogCell): boolean =>
  kind === 'no-op' || kind === 'snapshot' || HOUSEKEEPING.has(operation);

/** Returns the newest columns in ascending order: at most `countMax`, and the folded ones only if asked. */
export function selectColumns(
  members: readonly MemberStatus[],
  countMax: number,
  withFolded: boolean,
): readonly Column[] {
  const isFoldedByIndex = new Map<number, boolean>();
  for (const { status } of members) {
    for (const cell of status?.log ?? []) {
      isFoldedByIndex.set(
        cell.index,
        (isFoldedByIndex.get(cell.index) ?? true) && isHousekeeping(cell),
      );
    }
  }
  return [...isFoldedByIndex]
    .map(([index, isFolded]) => ({ index, isFolded }))
    .filter(({ isFolded }) => withFolded || !isFolded)
    .sort((a, b) => a.index - b.index)
    .slice(-countMax);
}

/** A column that stands for the entries from `index` to `lastIndex`. Only a folded one has several. */
export interface Span extends Column {
  readonly lastIndex: number;
}

const ascending = (indexes: readonly number[]) => [...new Set(indexes)].sort((a, b) => a - b);

/**
 * Covers the whole logs, for a lesson. The newest `countMax` writes get a column each, and each run of other entries
 * becomes one folded column. With `showsNoOps`, the entry that marks a change of the leader counts as a write.
 */
export function foldColumns(
  members: readonly MemberStatus[],
  countMax: number,
  showsNoOps: boolean,
): readonly Span[] {
  const indexes = members
    .flatMap(({ status }) => status?.log ?? [])
    .filter(
      (cell) => !isHousekeeping(cell) || (showsNoOps && cell.kind === 'no-op' && cell.index > 1),
    )
    .map(({ index }) => index);
  const shown = ascending(indexes).slice(-countMax);
  const end = 1 + Math.max(0, ...members.map(({ status }) => status?.lastIndex ?? 0));
  // A column ends before and after each shown entry, and where a snapshot ends.
  const afterSnapshots = members.map(({ status }) => (status?.snapshot?.index ?? 0) + 1);
  const starts = ascending([1, ...afterSnapshots, ...shown, ...shown.map((index) => index + 1)]);
  return starts
    .filter((index) => index < end)
    .map((index, at) => ({
      index,
      lastIndex: (starts[at + 1] ?? end) - 1,
      isFolded: !shown.includes(index),
    }));
}

export const cellsIn = (
  members: readonly MemberStatus[],
  columns: readonly Column[],
): readonly LogCell[] =>
  members.flatMap((member) => columns.flatMap(({ index }) => findCell(member, index).cell ?? []));

/** A cell is the summary of one log entry in a node's status. */
export interface CellState {
  readonly cell: LogCell | undefined;
  /** An `open` entry is not known to be committed. One that is `gone` is in the snapshot, or was not loaded. */
  readonly state: 'committed' | 'open' | 'missing' | 'gone' | 'unknown';
}

/** With a `leader`, an entry that the node has acknowledged is committed as soon as the leader says so. */
export function findCell(
  { node, status }: MemberStatus,
  index: number,
  leader?: MemberStatus,
): CellState {
  if (status === undefined) return { cell: undefined, state: 'unknown' };
  if (index > status.lastIndex) return { cell: undefined, state: 'missing' };
  const cell = status.log.find((each) => each.index === index);
  if (cell === undefined) return { cell, state: 'gone' };
  const { peers = [], commitIndex = 0 } = leader?.status ?? {};
  const isAcknowledged = peers.some((peer) => peer.node === node && index <= peer.matchIndex);
  const isCommitted = index <= status.commitIndex || (isAcknowledged && index <= commitIndex);
  return { cell, state: isCommitted ? 'committed' : 'open' };
}
