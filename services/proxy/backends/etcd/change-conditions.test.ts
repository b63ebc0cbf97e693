import { encode } from '../../../../core/protobuf/index.js';
import { DeleteRangeRequest, TxnRequest } from '../../../../proto/generated/messages.js';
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
