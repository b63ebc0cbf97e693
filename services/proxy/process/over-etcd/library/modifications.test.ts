import fc from 'fast-check';
import { METHODS, type NewRequest } from '#core/api/methods.js';
import {
  encodeResponse,
  parseRequest,
  type Operation,
  type OperationResult,
} from '#core/kv/index.js';
import { Driver, range } from '#core/kv/testing/driver.js';
import { decode, encode, type Int64 } from '#core/protobuf/index.js';
import type { Endpoint } from '../../api/dispatch.js';
import { apiError } from '../../api/errors.js';
import type { ApiCall } from '../../api/handler.js';
import { ApiClient } from './api-client.js';
import { Modifications } from './modifications.js';

const { LeaseGrant, Txn, Modify } = METHODS;

/** Returns the method Modify of a new proxy. */
function proxyBefore(endpoints: readonly Endpoint[]) {
  const modifications = new Modifications(new ApiClient(() => endpoints));
  const call = { signal: new AbortController().signal } as unknown as ApiCall;
  return (request: NewRequest<'Modify'>) =>
    modifications.answer(encode(Modify.request, request), call);
}

/** Stands for an etcd that has stalled after its first grant, so that lease 1 has ended. */
function stalledEtcd() {
  const grantedSeconds: number[] = [];
  const writtenLeases: Int64[] = [];
  const grant = (request: Uint8Array) => {
    const ID = grantedSeconds.push(decode(LeaseGrant.request, request).TTL);
    return Promise.resolve(encode(LeaseGrant.response, { ID }));
  };
  const txn = (request: Uint8Array) => {
    const lease = decode(Txn.request, request).success[0]?.requestPut?.lease ?? 0;
    if (lease === 1) return Promise.reject(apiError('lease-not-found'));
    writtenLeases.push(lease);
    return Promise.resolve(encode(Txn.response, { succeeded: true }));
  };
  const endpoints: Endpoint[] = [
    { kind: 'unary', method: LeaseGrant, handle: grant },
    { kind: 'unary', method: Txn, handle: txn },
  ];
  return { modify: proxyBefore(endpoints), grantedSeconds, writtenLeases };
}

test('a write whose own lease has ended gets a new one, with the time rounded up', async () => {
  const etcd = stalledEtcd();
  expect(await etcd.modify({ key: 'a', value: '1', ttlMs: 2_100 })).toMatchObject({
    succeeded: true,
  });
  expect(etcd).toMatchObject({ grantedSeconds: [3, 3], writtenLeases: [2] });
});

test("a write fails if the caller's lease has ended", async () => {
  await expect(stalledEtcd().modify({ key: 'a', value: '1', lease: 1 })).rejects.toMatchObject({
    code: 'lease-not-found',
  });
});

test('increments through several proxies lose nothing, in any order of their reads and writes', async () => {
  const property = fc.asyncProperty(fc.scheduler(), async (scheduler) => {
    const etcd = new Driver();
    const endpoints = [METHODS.Range, Txn].map((method): Endpoint => ({
      kind: 'unary',
      method,
      handle: async (request) => {
        await scheduler.schedule(Promise.resolve());
        const operation = parseRequest(method, request, {
          requestBytesMax: 999,
          txnOperationsMax: 9,
        }) as Operation;
        return encodeResponse(operation, etcd.do(operation) as OperationResult);
      },
    }));
    const increments = [1, 2, 3].flatMap(() => {
      const modify = proxyBefore(endpoints);
      return [1, 2].map(() => modify({ key: 'a', add: 1 }));
    });
    const responses = await scheduler.waitFor(Promise.all(increments));
    expect(new Set(responses.map(({ sum }) => sum))).toEqual(new Set([1, 2, 3, 4, 5, 6]));
    expect(etcd.read(range('a'))).toMatchObject({ pairs: [{ value: '6' }] });
  });
  await fc.assert(property);
});
