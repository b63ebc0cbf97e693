import { status } from '@grpc/grpc-js';
import { decode, encode } from '#core/protobuf/index.js';
import {
  MemberListResponse,
  MemberRemoveRequest,
  MemberRemoveResponse,
} from '#proto/generated/messages.js';
import { apiError, statusError } from '../api/errors.js';
import type { ApiCall, Cluster } from '../api/handler.js';
import { createRemovalHandler } from './member-removal.js';

const STOPPED = statusError(status.UNAVAILABLE, 'etcdserver: server stopped', 'unknown');
const DENIED = statusError(status.PERMISSION_DENIED, 'etcdserver: permission denied', 'refused');

/** In a cluster of the members 1 to 3, the removal fails with `error`. `remaining` is null if no list can be read. */
async function remove(ID: number, error: Error, remaining: number[] | null) {
  const send: Cluster['send'] = ({ name }) => {
    if (name === 'MemberRemove') return Promise.reject(error);
    if (remaining === null) return Promise.reject(apiError('no-leader'));
    return Promise.resolve(
      encode(MemberListResponse, { members: remaining.map((id) => ({ ID: id })) }),
    );
  };
  const handler = createRemovalHandler({ send }, (id) => Number(id) <= 3);
  const response = await handler(encode(MemberRemoveRequest, { ID }), {} as ApiCall);
  return decode(MemberRemoveResponse, response).members.map((member) => member.ID);
}

test('a removal whose response is lost succeeds if the member is gone', async () => {
  expect(await remove(1, STOPPED, [2, 3])).toEqual([2, 3]);
});

test.each([
  ['the member is still listed', 1, STOPPED, [1, 2, 3]],
  ['the list cannot be read', 1, STOPPED, null],
  ['there never was such a member', 4, STOPPED, [1, 2, 3]],
  ['etcd refused it, and somebody else removed the member', 1, DENIED, [2, 3]],
])('a removal keeps its error if %s', async (_when, id, error, remaining) => {
  await expect(remove(id, error, remaining)).rejects.toBe(error);
});
