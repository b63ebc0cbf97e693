import { TxnRequest, WatchRequest, type RequestOp } from '#testing/generated/etcd/rpc.js';
import { decodedBytes, requestShape, TooComplex } from './message-cost.js';
import { MalformedMessage } from '../protobuf/index.js';

const costOfTxn = (message: Uint8Array) =>
  decodedBytes(requestShape('/etcdserverpb.KV/Txn'), message);
const txnOf = (success: RequestOp[]): TxnRequest => ({ compare: [], success, failure: [] });
const encoded = (txn: TxnRequest) => TxnRequest.encode(txn).finish();

function nested(depth: number): TxnRequest {
  return txnOf(depth === 0 ? [] : [{ request: { $case: 'requestTxn', value: nested(depth - 1) } }]);
}

function puts(count: number, value: Buffer): TxnRequest {
  const flags = { prevKv: false, ignoreValue: false, ignoreLease: false };
  const put = { key: Buffer.from('a'), value, lease: '0', ...flags };
  return txnOf(Array<RequestOp>(count).fill({ request: { $case: 'requestPut', value: put } }));
}

test('the largest transactions of honest clients pass', () => {
  expect(costOfTxn(encoded(puts(10_000, Buffer.from('b'))))).toBe(10_000 * 1_280);
  expect(costOfTxn(encoded(nested(128)))).toBe(128 * 1_024);
});

test('a value costs nothing, even if it looks like a million messages', () => {
  expect(costOfTxn(encoded(puts(1, Buffer.alloc(2_000_000, '\n\0'))))).toBe(1_280);
});

test('a number may have all 64 bits', () => {
  expect(costOfTxn(Buffer.from('0a0b20ffffffffffffffffff01', 'hex'))).toBe(640);
});

test.each([
  ['many empty messages', () => Buffer.alloc(140_000, '\n\0')],
  ['many unknown fields', () => Buffer.alloc(600_000, 'x\0')],
  ['deep nesting', () => encoded(nested(201))],
])('%s are refused', (_, message) => {
  expect(() => costOfTxn(message())).toThrow(TooComplex);
});

test('packed numbers count one by one', () => {
  const filters = Buffer.concat([Buffer.from('0ae4a7122ae0a712', 'hex'), Buffer.alloc(300_000)]);
  expect(WatchRequest.decode(filters).requestUnion?.value).toHaveProperty(
    'filters.length',
    300_000,
  );
  expect(() => decodedBytes(requestShape('/etcdserverpb.Watch/Watch'), filters)).toThrow(
    TooComplex,
  );
});

test.each([
  ['a field with the number 0', '0a020000'],
  ['the end of a group', '0a010c'],
  ['a field that is longer than its message', '0a021a050000000000'],
])('%s can not hide fields from the count', (_, hex) => {
  expect(() => costOfTxn(Buffer.from(hex, 'hex'))).toThrow(MalformedMessage);
});
