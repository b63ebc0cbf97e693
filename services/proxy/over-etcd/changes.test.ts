import { NO_BYTES } from '../../../core/call/frames.js';
import { Keys, TxnRequest, type RequestOp } from '../../../proto/generated/etcd/passing.js';
import { onlyIfChanged } from './changes.js';

const TAG: RequestOp = { request: { $case: 'put', value: Buffer.from('tag') } };

function deletion(keyBytes: number): RequestOp {
  const value = Keys.encode({ key: Buffer.alloc(keyBytes, 'k'), rangeEnd: NO_BYTES }).finish();
  return { request: { $case: 'deleteRange', value } };
}

function txn(success: RequestOp[], compare: Uint8Array[] = []): RequestOp {
  return { request: { $case: 'txn', value: { compare, success, failure: [] } } };
}

const nested = (depth: number, ...inner: RequestOp[]): RequestOp =>
  depth === 0 ? txn(inner) : txn([nested(depth - 1, ...inner)]);

test.each<[string, RequestOp[]]>([
  ['a long key', [nested(30), deletion(100_000)]],
  ['a long comparison', [nested(30), txn([deletion(1)], [Buffer.alloc(100_000)])]],
  ['many deletions', [nested(30), txn(Array<RequestOp>(5_000).fill(deletion(1)))]],
])('the conditions do not repeat %s for each inner transaction', (_, operations) => {
  const success = onlyIfChanged(operations, TAG);
  const { length } = TxnRequest.encode({ compare: [], success, failure: [] }).finish();
  expect(length).toBeLessThan(300_000);
});

test('the largest plain transaction of deletions counts as a change only if it finds a key', () => {
  const [only] = onlyIfChanged(Array<RequestOp>(125).fill(deletion(1_000)), TAG);
  expect(only?.request?.value).toMatchObject({ success: [], failure: [TAG] });
});
