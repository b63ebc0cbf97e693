/**
 * Compares the data directories of several nodes, for `relevo inspect --cluster`. Committed entries and snapshots must have
 * the same bytes on all nodes, so a difference in them shows damage or a bug.
 */
import type { Inspection } from './inspect.js';

export interface NamedInspection {
  readonly name: string;
  readonly inspection: Inspection;
}

export interface Difference {
  readonly kind: 'cluster' | 'node' | 'entry' | 'snapshot';
  /** The index of the entry or the snapshot. Null for the other kinds. */
  readonly index: number | null;
  readonly message: string;
  /** The value in each of the two directories. */
  readonly values: readonly { readonly name: string; readonly value: string }[];
}

export interface Comparison {
  /** The newest entry and the newest snapshot of each directory. */
  readonly positions: readonly {
    readonly name: string;
    readonly last: number;
    readonly committed: number;
    readonly snapshot: number;
  }[];
  readonly differences: readonly Difference[];
}

/** Finds differences between directories of one cluster in data that must be the same. One log may be shorter. */
export function compare(inspections: readonly NamedInspection[]): Comparison {
  const positions = inspections.map(({ name, inspection }) => ({
    name,
    last: inspection.entries.at(-1)?.index ?? inspection.base,
    committed: inspection.committed,
    snapshot: inspection.snapshots[0]?.index ?? 0,
  }));
  const differences: Difference[] = [];
  for (const [at, one] of inspections.entries()) {
    for (const other of inspections.slice(at + 1)) {
      differences.push(
        ...compareIdentities(one, other),
        ...compareEntries(one, other),
        ...compareSnapshots(one, other),
      );
    }
  }
  return { positions, differences };
}

function labelValues(
  [one, value]: readonly [NamedInspection, string],
  [other, theirs]: readonly [NamedInspection, string],
): Difference['values'] {
  return [
    { name: one.name, value: value },
    { name: other.name, value: theirs },
  ];
}

function compareIdentities(one: NamedInspection, other: NamedInspection): Difference[] {
  const [ours, theirs] = [one.inspection.identity, other.inspection.identity];
  if (ours === null || theirs === null) return [];
  if (ours.clusterId !== theirs.clusterId) {
    const values = labelValues([one, ours.clusterId], [other, theirs.clusterId]);
    return [{ kind: 'cluster', index: null, message: 'they belong to different clusters', values }];
  }
  if (ours.nodeId !== theirs.nodeId) return [];
  const values = labelValues([one, ours.storeId], [other, theirs.storeId]);
  return [{ kind: 'node', index: null, message: `both are node ${ours.nodeId}`, values }];
}

/** Returns only the first different entry. All entries after it differ too, because their checksums form a chain. */
function compareEntries(one: NamedInspection, other: NamedInspection): Difference[] {
  const theirs = new Map(other.inspection.entries.map((entry) => [entry.index, entry]));
  for (const entry of one.inspection.entries) {
    const found = theirs.get(entry.index);
    if (found === undefined || found.text === entry.text) continue;
    const values = labelValues([one, entry.text], [other, found.text]);
    const areBothCommitted = entry.standing === 'committed' && found.standing === 'committed';
    const message = areBothCommitted
      ? `entry ${entry.index} differs, and both call it committed`
      : `entry ${entry.index} differs; the one that is not committed will be replaced`;
    return [{ kind: 'entry', index: entry.index, message, values }];
  }
  return [];
}

function compareSnapshots(one: NamedInspection, other: NamedInspection): Difference[] {
  return one.inspection.snapshots.flatMap(({ index, checksum }) => {
    const found = other.inspection.snapshots.find((snapshot) => snapshot.index === index);
    if (found === undefined || found.checksum === checksum) return [];
    const values = labelValues([one, checksum], [other, found.checksum]);
    const message = `the data as of ${index} differs`;
    return [{ kind: 'snapshot' as const, index, message, values }];
  });
}
