import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { METHODS } from '#core/api/methods.js';
import { decode, encode, MalformedMessage } from '#core/protobuf/index.js';
import { Compare, RangeRequest, TxnRequest, WatchRequest } from '#proto/generated/messages.js';
import { FIRST_LEASE } from '#core/api/reserved.js';
import { hideReservedKeys, recordKey, RECORDS } from './reserved-keys.js';

const key = recordKey(FIRST_LEASE, 1);
const record = encode(RangeRequest, { key });

/** A field with a harmless key. Some decoders take it for `field`, and etcd 3.4 to 3.6 skip it as unknown. */
function disguise(field: number): Uint8Array {
  const tag = 2 ** 32 + field * 8 + WireType.LengthDelimited;
  return new BinaryWriter().uint64(tag).bytes(Buffer.from('harmless')).finish();
}

test.each(['Put', 'Range', 'DeleteRange'] as const)('%s cannot name a record', (method) => {
  expect(() => hideReservedKeys(method, record)).toThrow('reserved');
  expect(() => hideReservedKeys(method, Buffer.concat([record, disguise(1)]))).toThrow(
    MalformedMessage,
  );
});

test('a transaction cannot hide the key of a record behind a long tag', () => {
  for (const txn of [
    { failure: [{ requestPut: Buffer.concat([record, disguise(1)]) }] },
    { compare: [Buffer.concat([encode(Compare, { key }), disguise(3)])] },
  ]) {
    expect(() => hideReservedKeys('Txn', encode(TxnRequest, txn))).toThrow(MalformedMessage);
  }
});

test('an operation that is given twice is refused, because releases of etcd read it differently', () => {
  const [first, second] = [key, 'a'].map((each) =>
    encode(TxnRequest, { success: [{ requestPut: { key: each } }] }).subarray(2),
  ) as [Uint8Array, Uint8Array];
  const txn = encode(TxnRequest, { success: [Buffer.concat([first, second])] });
  expect(() => hideReservedKeys('Txn', txn)).toThrow(MalformedMessage);
});

test('every range ends before the records, also in a watch and deep in a transaction', () => {
  const all = { key: 'a', rangeEnd: '\0' };
  const cut = { key: 'a', rangeEnd: RECORDS.toString('latin1') };
  const txnOf = (keys: typeof all) => ({
    compare: [keys],
    success: [{ requestRange: keys }],
    failure: [{ requestTxn: { compare: [keys], success: [{ requestDeleteRange: keys }] } }],
  });
  const txn = hideReservedKeys('Txn', encode(TxnRequest, txnOf(all)));
  expect(decode(TxnRequest, txn)).toMatchObject(txnOf(cut));
  const watch = hideReservedKeys('Watch', encode(WatchRequest, { createRequest: all }));
  expect(decode(WatchRequest, watch).createRequest).toMatchObject(cut);
});

test('etcd gets the exact numbers of a transaction, and fields that the proxy does not know', () => {
  const unknownField = Uint8Array.of(0xf8, 0x01, 7);
  const limit = encode(RangeRequest, { key: 'a', limit: (2n ** 63n - 1n) as never });
  const txn = encode(TxnRequest, {
    success: [{ requestRange: Buffer.concat([limit, unknownField]) }],
  });
  expect([...hideReservedKeys('Txn', txn)]).toEqual([...txn]);
});

test.each(['LeaseGrant', 'LeaseRevoke', 'LeaseKeepAlive', 'LeaseTimeToLive'] as const)(
  '%s cannot use the lease of a proxy',
  (name) => {
    const withId = (ID: number | bigint) => encode(METHODS[name].request, { ID });
    expect(() => hideReservedKeys(name, withId(FIRST_LEASE + 5))).toThrow('reserved');
    for (const other of [7587869831234567890n, -FIRST_LEASE].map(withId)) {
      expect(hideReservedKeys(name, other)).toBe(other);
    }
  },
);

test('a put cannot attach its key to the lease of a proxy', () => {
  const requestPut = encode(METHODS.Put.request, { key: 'a', lease: FIRST_LEASE });
  expect(() => hideReservedKeys('Put', requestPut)).toThrow('reserved');
  const txn = encode(TxnRequest, { failure: [{ requestTxn: { success: [{ requestPut }] } }] });
  expect(() => hideReservedKeys('Txn', txn)).toThrow('reserved');
});

test('a watch with thousands of filters is refused, because each would stay in memory', () => {
  const filters = Array.from({ length: 2_000 }, () => 0 as const);
  const request = encode(WatchRequest, { createRequest: { key: 'a', filters } });
  expect(() => hideReservedKeys('Watch', request)).toThrow(MalformedMessage);
});
