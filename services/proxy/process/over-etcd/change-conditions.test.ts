import fc from 'fast-check';
import { ModelEtcd } from '#simulator/over-etcd/etcd.js';
import { etcdWire } from '#simulator/over-etcd/wire.js';
import type { EtcdResult } from '#simulator/over-etcd/codecs.js';
import { EtcdWriteCodec } from './write-codec.js';
import { encode } from '#core/protobuf/index.js';
import { DeleteRangeRequest, TxnRequest } from '#proto/generated/messages.js';
import { onlyIfChanged } from './change-conditions.js';
import type { Operation } from './transactions.js';

const TAG: Operation = { requestPut: Buffer.from('tag') };

function deletion(keyBytes: number): Operation {
  return { requestDeleteRange: encode(DeleteRangeRequest, { key: 'k'.repeat(keyBytes) }) };
}

function txn(success: Operation[], compare: Uint8Array[] = []): Operation {
  return { requestTxn: { compare, success, failure: [] } };
}

const nested = (depth: number, ...inner: Operation[]): Operation =>
  depth === 0 ? txn(inner) : txn([nested(depth - 1, ...inner)]);

test.each<[string, Operation[]]>([
  ['a long key', [nested(30), deletion(100_000)]],
  ['a long comparison', [nested(30), txn([deletion(1)], [Buffer.alloc(100_000)])]],
  ['many deletions', [nested(30), txn(Array<Operation>(5_000).fill(deletion(1)))]],
])('the conditions do not repeat %s for each inner transaction', (_, operations) => {
  const success = onlyIfChanged(operations, TAG);
  const { length } = encode(TxnRequest, { success });
  expect(length).toBeLessThan(300_000);
});

test('the largest flat transaction of deletions counts as a change only if it finds a key', () => {
  const [only] = onlyIfChanged(Array<Operation>(125).fill(deletion(1_000)), TAG);
  expect(only?.requestTxn).toMatchObject({ success: [], failure: [TAG] });
});

test('a deletion writes its tag exactly if it deletes a key, whatever has changed since its sample', () => {
  const keys = fc.subarray(['a', 'b', 'c', 'd']);
  fc.assert(
    fc.property(keys, keys, fc.boolean(), (before, after, succeeds) => {
      const etcd = new ModelEtcd();
      const run = (message: Uint8Array) =>
        etcdWire.encodeResponse(etcd.apply(etcdWire.decodeRequest('Txn', message)) as EtcdResult);
      const store = (all: string[]) => {
        etcd.apply({ kind: 'delete', key: 'a', end: 'z', prevKv: false });
        run(encode(TxnRequest, { success: all.map((key) => ({ requestPut: { key } })) }));
      };
      const request = encode(TxnRequest, {
        compare: [{ key: 'missing', version: succeeds ? 0 : 1 }],
        success: [{ requestDeleteRange: { key: 'a', rangeEnd: 'c' } }],
        failure: [{ requestDeleteRange: { key: 'c', rangeEnd: 'e' } }],
      });
      const write = new EtcdWriteCodec(0).transaction('Txn', request);
      if (!write?.sampleRead) throw new Error('the deletion reads no sample');
      store(before);
      write.useSamples(run(write.sampleRead));
      store(after);
      const attempt = write.attempt({ record: 1, modRevision: 0 }, () => 'tag', false);
      const isTagged = after.some((key) => (succeeds ? key < 'c' : key >= 'c'));
      expect(write.readResult(run(attempt))).toMatchObject({ held: true, isTagged });
    }),
  );
});
