/** The first keys of one node as that node has them, so that the page can compare the replicas. */
import type { Relevo } from '../../services/client/index.js';

const KEYS_MAX = 100;

export interface ReplicaKeys {
  /** All keys with the prefix. */
  readonly count: number;
  /** `key` is in base64. */
  readonly pairs: readonly { readonly key: string; readonly modRevision: number }[];
}

export async function replicaKeys(relevo: Relevo, prefix: string): Promise<ReplicaKeys> {
  const options = { consistency: 'stale', keysOnly: true, limit: KEYS_MAX } as const;
  const { count, pairs } = await relevo.range({ prefix }, options);
  return {
    count,
    pairs: pairs.map(({ key, modRevision }) => ({
      key: Buffer.from(key).toString('base64'),
      modRevision,
    })),
  };
}
