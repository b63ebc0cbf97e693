/** Describes how much of its data quota the cluster uses, for `relevo cluster` and `relevo doctor`. */
import { describeManyLeases } from '#core/kv/index.js';
import type { NodeState } from '#proto/generated/relevo/v1/envelope.js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';

export interface QuotaUsage {
  /** How much room is left. In the state `refused`, the cluster refuses writes that add data. */
  readonly state: 'enough' | 'low' | 'refused';
  /** For example `120 of 1400 MiB (9 %)`. */
  readonly text: string;
  /** What to do; empty if there is enough room. */
  readonly remedy: string;
}

/** The state is `low` from this used fraction of the quota on, as in the alert `RelevoDataNearLimit`. */
const WARNING_RATIO = 0.8;
const MIB = 1024 * 1024;
const REMEDY =
  'delete keys that you do not need, or give every node more memory; deleted keys count until new writes need their room';

/** Reports the fullest node, because the others may lag. Returns null if no node reports a quota. */
export function describeQuotaUsage({ nodes }: ClusterView): QuotaUsage | null {
  const [fullest] = nodes
    .flatMap(({ state }) => (state !== undefined && state.dataLimitBytes > 0 ? [state] : []))
    .sort((a, b) => usedRatio(b) - usedRatio(a));
  if (fullest === undefined) return null;
  const { dataBytes, dataLimitBytes, fillingLeases } = fullest;
  const remedy = fillingLeases === undefined ? REMEDY : describeManyLeases(fillingLeases);
  const ratio = usedRatio(fullest);
  const text = `${formatMib(dataBytes)} of ${formatMib(dataLimitBytes)} MiB (${Math.floor(ratio * 100)} %)`;
  if (ratio < WARNING_RATIO) return { state: 'enough', text, remedy: '' };
  if (ratio < 1) return { state: 'low', text, remedy };
  return { state: 'refused', text: `${text}; writes that add data are refused`, remedy };
}

const usedRatio = (state: NodeState): number => state.dataBytes / state.dataLimitBytes;

/** Only a small size gets a decimal. */
const formatMib = (bytes: number): string =>
  bytes < 10 * MIB ? (bytes / MIB).toFixed(1) : String(Math.round(bytes / MIB));
