import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { NO_BYTES } from '../../../core/call/frames.js';
import {
  ComparedKeys,
  Keys,
  Lease,
  LeaseGrantRequest,
  TxnRequest,
} from '../../../proto/generated/etcd/passing.js';
import { cutRecords, FIRST_LEASE, recordKey } from './records.js';

const key = recordKey(FIRST_LEASE, 1);
const record = Keys.encode({ key, rangeEnd: NO_BYTES }).finish();

/** A field with a harmless key. Our decoder takes it for `field`, and etcd 3.4 to 3.6 skip it as unknown. */
function disguise(field: number): Uint8Array {
  const tag = 2 ** 32 + field * 8 + WireType.LengthDelimited;
  return new BinaryWriter().uint64(tag).bytes(Buffer.from('harmless')).finish();
}

test.each(['Put', 'Range', 'DeleteRange'])('%s cannot name a record', (method) => {
  expect(() => cutRecords(method, record)).toThrow('reserved');
  expect(() => cutRecords(method, Buffer.concat([record, disguise(1)]))).toThrow('field tag');
});

test('a transaction cannot hide the key of a record behind a long tag', () => {
  const value = Buffer.concat([record, disguise(1)]);
  const compared = ComparedKeys.encode({ key, rangeEnd: NO_BYTES }).finish();
  const transactions: TxnRequest[] = [
    { compare: [], success: [], failure: [{ request: { $case: 'put', value } }] },
    { compare: [Buffer.concat([compared, disguise(3)])], success: [], failure: [] },
  ];
  for (const txn of transactions) {
    expect(() => cutRecords('Txn', TxnRequest.encode(txn).finish())).toThrow('field tag');
  }
});

test('a client cannot use the lease of a proxy', () => {
  const id = String(FIRST_LEASE + 5);
  for (const name of ['Revoke', 'KeepAlive', 'TimeToLive']) {
    const method = `Lease/Lease${name}`;
    expect(() => cutRecords(method, Lease.encode({ id }).finish())).toThrow('reserved');
    const other = Lease.encode({ id: '7587869831234567890' }).finish();
    expect(cutRecords(method, other)).toBe(other);
  }
  const grant = LeaseGrantRequest.encode({ id, ttl: 5 }).finish();
  expect(() => cutRecords('LeaseGrant', grant)).toThrow('reserved');
});
