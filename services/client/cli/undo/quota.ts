/** Keeps a plan from filling the store, which would stop the writes of all clients. */
import type { NodeState } from '#proto/generated/relevo/v1/envelope.js';
import { PreconditionFailed } from '../exit-code.js';
import type { Edit, Entry } from './plan.js';

/** The part of the quota that a key takes beside its name and value. */
const BYTES_PER_KEY = 200;

/**
 * Returns groups of edits, to be written one after the other. Deletions come last, so that a renamed
 * key is never missing under both names. Deletions come first only if the puts need the freed space.
 * Throws PreconditionFailed if the result would not fit into the quota of this node.
 */
export function orderForQuota(
  edits: readonly Edit[],
  node: NodeState | undefined,
  overEtcd: boolean,
): Edit[][] {
  const puts = edits.filter(({ target }) => target !== null);
  const deletions = edits.filter(({ target }) => target === null);
  // A limit of 0 means that the node reports no quota.
  if (node === undefined || node.dataLimitBytes === 0) return [[...puts, ...deletions]];
  // The history counts as free, because the leader compacts the history to make room.
  const freeBytes = node.dataLimitBytes - node.dataBytes + (node.historyBytes ?? 0);
  // etcd does not compact by itself, so a replaced value frees nothing there.
  const growthOf = ({ current, target }: Edit): number =>
    sizeOf(target) - (overEtcd ? 0 : sizeOf(current));
  const totalGrowth = (list: readonly Edit[]): number =>
    list.reduce((sum, edit) => sum + growthOf(edit), 0);
  const growing = puts.filter((edit) => growthOf(edit) > 0);
  if (totalGrowth(growing) < freeBytes) return [[...puts, ...deletions]];
  if (totalGrowth(edits) > Math.max(0, freeBytes)) {
    throw new PreconditionFailed(
      `nothing was changed: this needs ${totalGrowth(edits)} bytes, but only ${Math.max(0, freeBytes)} of the quota are free. ` +
        'Choose a longer --prefix, delete other keys, or raise the quota. --ignore-quota writes until the store is full',
    );
  }
  return [deletions, puts.filter((edit) => growthOf(edit) <= 0), growing];
}

const sizeOf = (entry: Entry | null): number =>
  entry === null ? 0 : BYTES_PER_KEY + entry.key.length + entry.value.length;
