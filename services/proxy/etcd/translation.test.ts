/** Requests and errors that need no cluster. */
import { status } from '@grpc/grpc-js';
import { RelevoError } from '../../client/index.js';
import { problemOf } from '../../../core/kv/index.js';
import {
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
  PutRequest,
  RangeRequest,
  TxnRequest,
  type Compare,
  type RequestOp,
} from '../../../proto/generated/etcd/rpc.js';
import { Operation } from '../../../proto/generated/relevo/v1/kv.js';
import { protobufPayloads } from '../../node/wire/payload-codec.js';
import { checkPut, checkRange, checkTxn } from './checks.js';
import { numberOfCluster } from './cluster-facts.js';
import { failureOf } from './errors.js';
import { isSerializable, txnOf, txnResponse } from './operations.js';

const NOTHING = new Uint8Array(0);
const key = Buffer.from('k');
const put = (of: Partial<PutRequest> = {}) => ({ ...PutRequest.decode(NOTHING), key, ...of });
const range = (of: Partial<RangeRequest> = {}) => ({ ...RangeRequest.decode(NOTHING), key, ...of });
const txn = (of: Partial<TxnRequest> = {}) => ({ ...TxnRequest.decode(NOTHING), ...of });
const putOp = (of?: Partial<PutRequest>): RequestOp => ({
  request: { $case: 'requestPut', value: put(of) },
});
const txnOp = (of: Partial<TxnRequest>): RequestOp => ({
  request: { $case: 'requestTxn', value: txn(of) },
});

describe('the first error counts, in the order of etcd', () => {
  const text = (check: () => void): string => {
    try {
      check();
    } catch (error) {
      return failureOf(error).details;
    }
    return 'fine';
  };

  test('of a put and a range', () => {
    expect(text(() => checkPut(put()))).toBe('fine');
    const ignoring = { value: key, ignoreValue: true, lease: 1, ignoreLease: true };
    expect(text(() => checkPut(put({ ...ignoring, key: NOTHING })))).toBe(
      'etcdserver: key is not provided',
    );
    expect(text(() => checkPut(put(ignoring)))).toBe('etcdserver: value is provided');
    expect(text(() => checkPut(put({ ...ignoring, value: NOTHING })))).toBe(
      'etcdserver: lease is provided',
    );
    expect(text(() => checkRange(range({ sortOrder: 7 as never })))).toBe(
      'etcdserver: invalid sort option',
    );
  });

  test('of a transaction: its operations may be as many as the longest list of each level', () => {
    const three = [putOp(), putOp(), putOp()];
    const within = txnOp({ success: three });
    expect(text(() => checkTxn(txn({ success: three, failure: three }), 3))).toBe('fine');
    expect(text(() => checkTxn(txn({ success: [within] }), 4))).toBe('fine');
    expect(text(() => checkTxn(txn({ success: [within] }), 3))).toBe(
      'etcdserver: too many operations in txn request',
    );
    const wrong = [putOp({ key: NOTHING }), { request: undefined }];
    expect(text(() => checkTxn(txn({ success: wrong }), 4))).toBe(
      'etcdserver: key is not provided',
    );
    expect(text(() => checkTxn(txn({ success: [...wrong].reverse() }), 4))).toBe(
      'etcdserver: key not found',
    );
  });
});

test('a node understands the transaction', () => {
  const compare = (of: Partial<Compare>): Compare => ({
    key,
    rangeEnd: NOTHING,
    target: Target.VERSION,
    result: Result.EQUAL,
    ...of,
  });
  const compares = [
    compare({ targetUnion: { $case: 'version', value: 3 } }),
    compare({ target: Target.VALUE, result: Result.LESS }),
    // Always true, and never true.
    compare({ result: Result.GREATER, targetUnion: { $case: 'version', value: -1 } }),
    compare({ result: Result.LESS, targetUnion: { $case: 'version', value: -1 } }),
  ];
  const value = txnOf(txn({ compare: compares, success: [putOp({ ignoreValue: true })] }));
  const payload = Operation.encode({ kind: { $case: 'txn', value } }).finish();
  const operation = protobufPayloads.decodeOperation(payload);
  expect(operation).toMatchObject({
    kind: 'txn',
    compares: [
      { target: 'version', result: 'equal', number: 3 },
      { target: 'value', result: 'less', value: '' },
      { target: 'version', result: 'not-equal', number: Number.MAX_SAFE_INTEGER },
      { target: 'version', result: 'equal', number: Number.MAX_SAFE_INTEGER },
    ],
    success: [{ kind: 'put', key: 'k', value: null }],
  });
  expect(operation.kind === 'txn' && problemOf(operation)).toBeNull();
});

test('a read-only transaction may return old data if all its ranges may', () => {
  const rangeOp = (serializable: boolean): RequestOp => ({
    request: { $case: 'requestRange', value: range({ serializable }) },
  });
  const within = txnOp({ success: [rangeOp(true)] });
  expect(isSerializable(txn({ success: [rangeOp(true)], failure: [within] }))).toBe(true);
  expect(isSerializable(txn({ success: [rangeOp(false)], failure: [within] }))).toBe(false);
  // Only comparisons.
  expect(isSerializable(txn())).toBe(false);
});

test('the response to an inner transaction has no revision, as in etcd', () => {
  const result = { revision: 7, succeeded: true, readGone: false, results: [] };
  const outer = { ...result, results: [{ kind: { $case: 'txn' as const, value: result } }] };
  const headerFor = (revision: number) => ({ clusterId: 1, memberId: 2, revision, raftTerm: 3 });
  expect(txnResponse(txn({ success: [txnOp({})] }), outer, headerFor)).toMatchObject({
    header: { clusterId: 1, revision: 7 },
    responses: [{ response: { value: { header: { clusterId: 0, revision: 0 } } } }],
  });
});

test.each([
  ['no-leader', 'not-done', status.UNAVAILABLE, 'etcdserver: request timed out'],
  [
    ...(['leader-changed', 'unknown', status.UNAVAILABLE] as const),
    'etcdserver: request timed out, possibly due to previous leader failure',
  ],
  [
    ...(['revision-compacted', 'refused', status.OUT_OF_RANGE] as const),
    'etcdserver: mvcc: required revision has been compacted',
  ],
  [
    ...(['duplicate-key', 'refused', status.INVALID_ARGUMENT] as const),
    'etcdserver: duplicate key given in txn request',
  ],
  ['too-large', 'refused', status.INVALID_ARGUMENT, 'etcdserver: request is too large'],
  ['malformed', 'refused', status.INVALID_ARGUMENT, 'our own text'],
] as const)('%s (%s) is an error of etcd', (code, outcome, expected, details) => {
  expect(failureOf(new RelevoError(code, outcome, 'our own text'))).toMatchObject({
    code: expected,
    details,
  });
});

test('the number of a cluster follows from its id, and fits into a JS number', () => {
  expect(numberOfCluster('relevo-1f2e3d4c')).toBe(numberOfCluster('relevo-1f2e3d4c'));
  expect(numberOfCluster('relevo-1f2e3d4c')).not.toBe(numberOfCluster('relevo-1f2e3d4d'));
  expect(numberOfCluster('relevo')).toBeLessThan(2 ** 48);
});
