/** Writes many keys quickly, through etcd's API, which every system has. */
import { EtcdRpc } from '../clients/etcd-rpc.js';
import type { System } from '../systems/system.js';

const VALUE = Buffer.from('v'.repeat(100));
const PUTS_AT_ONCE = 100;
const CALLERS = 32;
const CALL_MS_MAX = 60_000;

export async function fill({ endpoints }: System, prefix: string, keys: number): Promise<void> {
  const rpc = new EtcdRpc(endpoints[0] ?? '');
  let next = 0;
  const call = async (): Promise<void> => {
    while (next < keys) {
      const success = Array.from({ length: Math.min(PUTS_AT_ONCE, keys - next) }, () => ({
        request_put: { key: Buffer.from(`${prefix}${next++}`), value: VALUE },
      }));
      await rpc.call('Txn', { compare: [], success, failure: [] }, CALL_MS_MAX);
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, call));
  rpc.close();
}
