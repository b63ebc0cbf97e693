/** How much data the cluster has, and how much it may have. */
import type { ClusterView } from '../../../../runtime/rpc/admin/admin.js';

export interface QuotaUsage {
  /** `refused`: writes that add data are refused. */
  readonly state: 'enough' | 'low' | 'refused';
  /** For example `120 of 1400 MiB (9 %)`. */
  readonly text: string;
  /** What to do; empty if there is enough room. */
  readonly remedy: string;
}

/** The same as for the alert `RelevoDataNearLimit`. */
const LOW_SHARE = 0.8;
const MIB = 1024 * 1024;
const REMEDY = 'delete keys that you do not need, or give every node more memory';

/** Null: no node reports a limit. The fullest node counts, because others may not have applied everything. */
export function quotaUsageOf({ nodes }: ClusterView): QuotaUsage | null {
  const [fullest] = nodes
    .flatMap(({ state }) => (state !== undefined && state.dataLimitBytes > 0 ? [state] : []))
    .sort((one, other) => shareOf(other) - shareOf(one));
  if (fullest === undefined) return null;
  const { dataBytes, dataLimitBytes } = fullest;
  const share = shareOf(fullest);
  const text = `${mib(dataBytes)} of ${mib(dataLimitBytes)} MiB (${Math.floor(share * 100)} %)`;
  if (share < LOW_SHARE) return { state: 'enough', text, remedy: '' };
  if (share < 1) return { state: 'low', text, remedy: REMEDY };
  return { state: 'refused', text: `${text}; writes that add data are refused`, remedy: REMEDY };
}

const shareOf = (state: { readonly dataBytes: number; readonly dataLimitBytes: number }): number =>
  state.dataBytes / state.dataLimitBytes;

const mib = (bytes: number): string =>
  bytes < 10 * MIB ? (bytes / MIB).toFixed(1) : String(Math.round(bytes / MIB));
