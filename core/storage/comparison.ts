/**
 * Compares the data directories of several nodes, for `relevo inspect --cluster`. Committed entries and snapshots must
 * have the same bytes on all nodes, so a difference in these bytes shows damage or a bug.
 */
import type { InspectedEntry, Inspection } from './inspect.js';

export interface NamedInspection {
  readonly name: string;
  readonly inspection: Inspection;
}

export interface Difference {
  /** `node` means that two directories have the same node id. The other kinds name what differs. */
  readonly kind: 'cluster' | 'node' | 'entry' | 'snapshot';
  /** The index of the entry or the snapshot. It is null for the other kinds. */
  readonly index: number | null;
  readonly message: string;
  /** The value in each of the two directories. */
  readonly values: readonly { readonly name: string; readonly value: string }[];
}

export interface Comparison {
  /**
   * For each directory, the indexes of its last entry, its last committed entry, and its newest snapshot (0 if none).
   */
  readonly positions: readonly {
    readonly name: string;
    readonly last: number;
    readonly committed: number;
    readonly snapshot: number;
  }[];
  readonly differences: readonly Difference[];
}

/** Yields the entries of a log in order. */
type LogReader = (directory: NamedInspection) => Iterable<InspectedEntry>;

/**
 * Finds differences between directories of one cluster in data that must be the same. One log may be shorter. Pass
 * `readLog` if the inspections have only the newest entries.
 */
export function compare(
  inspections: readonly NamedInspection[],
  readLog: LogReader = ({ inspection }) => inspection.entries,
): Comparison {
  const positions = inspections.map(({ name, inspection }) => ({
    name,
    last: inspection.last,
    committed: inspection.committed,
    snapshot: inspection.snapshots[0]?.index ?? 0,
  }));
  const differences: Difference[] = [];
  for (const [at, left] of inspections.entries()) {
    for (const right of inspections.slice(at + 1)) {
      differences.push(
        ...compareIdentities(left, right),
        ...compareEntries(left, right, readLog),
        ...compareSnapshots(left, right),
      );
    }
  }
  return { positions, differences };
}

const labelValue = ({ name }: NamedInspection, value: string) => ({ name, value });

function compareIdentities(left: NamedInspection, right: NamedInspection): Difference[] {
  const [leftIds, rightIds] = [left.inspection.identity, right.inspection.identity];
  if (leftIds === null || rightIds === null) return [];
  if (leftIds.clusterId !== rightIds.clusterId) {
    const values = [labelValue(left, leftIds.clusterId), labelValue(right, rightIds.clusterId)];
    return [{ kind: 'cluster', index: null, message: 'they belong to different clusters', values }];
  }
  if (leftIds.nodeId !== rightIds.nodeId) return [];
  const values = [labelValue(left, leftIds.storeId), labelValue(right, rightIds.storeId)];
  return [{ kind: 'node', index: null, message: `both are node ${leftIds.nodeId}`, values }];
}

/** Returns only the first different entry. All entries after it differ too, because their checksums form a chain. */
function compareEntries(
  left: NamedInspection,
  right: NamedInspection,
  readLog: LogReader,
): Difference[] {
  const rightEntries = readLog(right)[Symbol.iterator]();
  let next = rightEntries.next();
  for (const entry of readLog(left)) {
    while (next.done !== true && next.value.index < entry.index) next = rightEntries.next();
    if (next.done === true) break;
    const counterpart = next.value;
    if (counterpart.index > entry.index || counterpart.text === entry.text) continue;
    const values = [labelValue(left, entry.text), labelValue(right, counterpart.text)];
    const areBothCommitted = entry.status === 'committed' && counterpart.status === 'committed';
    const message = areBothCommitted
      ? `entry ${entry.index} differs, although it is committed in both`
      : `entry ${entry.index} differs; the one that is not committed will be replaced`;
    return [{ kind: 'entry', index: entry.index, message, values }];
  }
  return [];
}

function compareSnapshots(left: NamedInspection, right: NamedInspection): Difference[] {
  return left.inspection.snapshots.flatMap(({ index, checksum }) => {
    const counterpart = right.inspection.snapshots.find((snapshot) => snapshot.index === index);
    if (counterpart === undefined || counterpart.checksum === checksum) return [];
    const values = [labelValue(left, checksum), labelValue(right, counterpart.checksum)];
    const message = `the data as of ${index} differs`;
    return [{ kind: 'snapshot' as const, index, message, values }];
  });
}
