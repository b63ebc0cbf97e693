/** Compares the responses to writes with etcd's own history. The load must have no pairs. */
import { Client, credentials } from '@grpc/grpc-js';
import { definitionOf } from '../../etcd/connection.js';
import { EtcdRpc } from '../clients/etcd-rpc.js';
import { isAcknowledgedWrite, type RecordedCall } from '../load/record.js';
import { READ_MS_MAX } from '../systems/system.js';
import { verifyClaims, type KeyChange } from './claims.js';
import type { Evidence } from './evidence.js';

/** The last key of the history. */
const END = 'the-end';
/** The keys of the load. The proxies write keys of their own, too. */
const OF_LOAD = /^(once|counter|register)-/;

interface WatchResponse {
  readonly events?: readonly {
    readonly type?: string;
    readonly kv: { readonly key: Buffer; readonly value?: Buffer; readonly mod_revision: string };
  }[];
}

export async function compareWithEtcdHistory({ system, calls }: Evidence): Promise<string[]> {
  const history = await readHistory(system.nodeAddresses[0] ?? '');
  const claims = calls.filter(isAcknowledgedWrite).map((call) => ({
    ...changeOf(call),
    revision: call.answer?.revision ?? 0,
    before: call.action.kind === 'cas' ? call.action.expected : call.answer?.before,
  }));
  const failed = calls.filter(({ outcome }) => outcome === 'unknown').map(changeOf);
  const { twice, lost, wrong } = verifyClaims(history, claims, failed);
  console.error(
    `${claims.length} responses compared with ${history.length} changes in etcd's history`,
  );
  return [...twice, ...lost, ...wrong];
}

function changeOf({ action }: RecordedCall): Omit<KeyChange, 'revision'> {
  return { key: action.subject, value: 'value' in action ? action.value : null };
}

/** All changes of the keys of the load, from a watch at etcd itself. */
async function readHistory(address: string): Promise<KeyChange[]> {
  const rpc = new EtcdRpc(address);
  await rpc.call('Put', { key: Buffer.from(END), value: Buffer.from(END) }, READ_MS_MAX);
  rpc.close();
  const limits = { 'grpc.max_receive_message_length': -1 };
  const client = new Client(address, credentials.createInsecure(), limits);
  const { path, requestSerialize, responseDeserialize } = definitionOf('Watch/Watch');
  const stream = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
  const all = Buffer.from('\0');
  stream.write({ create_request: { key: all, range_end: all, start_revision: 1 } });
  const history: KeyChange[] = [];
  try {
    for await (const response of stream) {
      for (const { type, kv } of (response as WatchResponse).events ?? []) {
        const key = kv.key.toString();
        if (key === END) return history;
        const value = type === 'DELETE' ? null : String(kv.value);
        if (OF_LOAD.test(key)) history.push({ key, revision: Number(kv.mod_revision), value });
      }
    }
    throw new Error('the watch ended before the end of the history');
  } finally {
    stream.on('error', () => undefined).cancel();
    client.close();
  }
}
