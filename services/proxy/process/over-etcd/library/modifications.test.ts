import { METHODS, type NewRequest } from '#core/api/methods.js';
import { decode, encode, type Int64 } from '#core/protobuf/index.js';
import type { Endpoint } from '../../api/dispatch.js';
import { apiError } from '../../api/errors.js';
import type { ApiCall } from '../../api/handler.js';
import { ApiClient } from './api-client.js';
import { Modifications } from './modifications.js';

const { LeaseGrant, Txn, Modify } = METHODS;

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
  const modifications = new Modifications(new ApiClient(() => endpoints));
  const call = { signal: new AbortController().signal } as unknown as ApiCall;
  const modify = (request: NewRequest<'Modify'>) =>
    modifications.answer(encode(Modify.request, request), call);
  return { modify, grantedSeconds, writtenLeases };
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
