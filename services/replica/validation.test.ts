import { METHODS, type NewRequest } from '#core/api/methods.js';
import { RequestKind } from '#core/envelope/frames.js';
import { encode } from '#core/protobuf/index.js';
import { TxnRequest } from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { validateRequest } from './validation.js';

const LIMITS = { requestBytesMax: 200, txnOperationsMax: 4 };
/**
 * Beside a key or value of one byte, this size reaches the limit: the encoding and etcd's entry
 * header count as 21 bytes.
 */
const LARGEST = LIMITS.requestBytesMax - 21 - 1;
/** Each is the protobuf tag of a field, and the length 0. */
const EMPTY_COMPARE = '\x0a\0';
const EMPTY_COMPARE_KEY = '\x1a\0';

const sized = (keyBytes: number, valueBytes: number) => ({
  key: 'a'.repeat(keyBytes),
  value: 'b'.repeat(valueBytes),
});
const put = (request: NewRequest<'Put'>) => encodeRequest('Put', request);
const txn = (...puts: NewRequest<'Put'>[]) =>
  encodeRequest('Txn', { success: puts.map((requestPut) => ({ requestPut })) });
const bytesOfTxn = (payload: Uint8Array) => ({
  kind: RequestKind.write,
  method: METHODS.Txn.number,
  payload,
});

test.each([
  [
    'a value',
    put(sized(1, LARGEST + 1)),
    'too-large',
    'the request has 201 bytes, the limit is MAX_REQUEST_BYTES 200',
  ],
  ['a key', put(sized(LARGEST + 1, 1)), 'too-large', 'the request has 201 bytes'],
  [
    'a key that is read',
    encodeRequest('Range', sized(600_000, 0)),
    'too-large',
    'MAX_REQUEST_BYTES 200',
  ],
  [
    'the sum of the parts',
    txn(sized(1, 90), sized(2, 90), sized(3, 90)),
    'too-large',
    'the limit is MAX_REQUEST_BYTES 200. Split it',
  ],
  [
    'the number of operations',
    txn(...[1, 2, 3, 4, 5].map((size) => sized(size, 1))),
    'too-many-operations',
    'the transaction has 5 operations, the limit is MAX_TXN_OPS 4',
  ],
  [
    'more steps than a node can handle between two heartbeats',
    txn(...Array.from({ length: 2_000 }, () => sized(1, 1))),
    'too-many-operations',
    'too many parts for MAX_TXN_OPS 4',
  ],
  ['an empty key', txn({ value: 'v' }), 'empty-key', 'empty key'],
  [
    'a value that is ignored',
    put({ key: 'k', value: 'v', ignoreValue: true }),
    'value-provided',
    'choose one',
  ],
  [
    'a lease that is ignored',
    put({ key: 'k', lease: -1, ignoreLease: true }),
    'lease-provided',
    'choose one',
  ],
  [
    'an unknown order',
    encodeRequest('Range', { key: 'k', sortOrder: 3 }),
    'invalid-sort-option',
    'order 3',
  ],
  [
    'an unknown compare',
    encodeRequest('Txn', { compare: [{ key: 'k', target: 9 }] }),
    'invalid',
    'target 9',
  ],
  ['an empty operation', encodeRequest('Txn', { success: [{}] }), 'key-not-found', 'is empty'],
  [
    'a time to live',
    encodeRequest('LeaseGrant', { TTL: 9e9 + 1 }),
    'lease-ttl-too-large',
    'at most 9000000000 s',
  ],
  [
    'a missing permission',
    encodeRequest('RoleGrantPermission', { name: 'r' }),
    'permission-not-given',
    'give one',
  ],
  ['an unknown method', { ...put(sized(1, 1)), method: 9_999 }, 'unimplemented', 'method 9999'],
  [
    'a method of the proxy',
    { ...put({}), method: METHODS.Lock.number },
    'unimplemented',
    'only a proxy answers Lock',
  ],
  [
    'a write that is sent as a read',
    { ...put(sized(1, 1)), kind: RequestKind.staleRead },
    'invalid',
    'Put does not fit',
  ],
  [
    'bytes that are no message',
    bytesOfTxn(new Uint8Array(500).fill(0xff)),
    'malformed',
    'TxnRequest',
  ],
  [
    'very many parts',
    bytesOfTxn(Buffer.alloc(1_000_000, EMPTY_COMPARE)),
    'too-many-operations',
    'too many parts',
  ],
  [
    'one field very many times',
    bytesOfTxn(encode(TxnRequest, { compare: [Buffer.alloc(1_000_000, EMPTY_COMPARE_KEY)] })),
    'too-many-operations',
    'too many parts',
  ],
])('the refusal names %s', (_, request, code, text) => {
  expect(validateRequest(request, LIMITS)).toEqual({
    kind: 'refused',
    code,
    message: expect.stringContaining(text) as string,
  });
});

test('a request within the limits is admitted', () => {
  expect(validateRequest(put(sized(10, 100)), LIMITS).kind).toBe('put');
  expect(validateRequest(txn(sized(1, 40), sized(2, 40)), LIMITS).kind).toBe('txn');
});

test('transactions that are nested too deeply for the stack are refused', () => {
  let payload = encode(TxnRequest, {});
  // Each transaction adds two levels: its own message, and the operation that contains it.
  for (let depth = 0; depth < 300; depth += 1)
    payload = encode(TxnRequest, { success: [{ requestTxn: payload }] });
  expect(validateRequest(bytesOfTxn(payload), LIMITS)).toMatchObject({
    message: expect.stringMatching(/more than 400 levels/) as string,
  });
});

test('an error quotes only the beginning of a long unknown value', () => {
  const request = encodeRequest('CheckRights', { purpose: '\x01'.repeat(800_000) });
  expect(validateRequest(request, LIMITS)).toMatchObject({
    message: expect.stringMatching(/^the purpose .{1,90} is not known/) as string,
  });
});

test('only the size of the request limits keys and values, and a read may be larger than a write', () => {
  const read = { key: 'k'.repeat(500_000) };
  const requests = [
    put(sized(1, LARGEST)),
    put(sized(LARGEST, 1)),
    encodeRequest('Range', read),
    encodeRequest('Txn', { success: [{ requestRange: read }] }),
  ];
  expect(requests.map((each) => validateRequest(each, LIMITS).kind)).toEqual([
    'put',
    'put',
    'range',
    'txn',
  ]);
});
