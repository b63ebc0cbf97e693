/**
 * Removes a member of etcd. The router sends the call to the leader, and a leader that removes itself may stop before
 * it answers. The list of the remaining members then shows the outcome.
 */
import { METHODS } from '#core/api/methods.js';
import { decodeViews, encode, type Int64 } from '#core/protobuf/index.js';
import {
  MemberListRequest,
  MemberListResponse,
  MemberRemoveRequest,
  MemberRemoveResponse,
} from '#proto/generated/messages.js';
import type { ApiCall, Cluster } from '../api/handler.js';
import { wasRefused } from './failures.js';

/** The handler rejects with the error of the removal, unless the member was known before the call and is now gone. */
export function createRemovalHandler(
  cluster: Pick<Cluster, 'send'>,
  isMember: (id: Int64) => boolean,
): (request: Uint8Array, call: ApiCall) => Promise<Uint8Array> {
  return async (request, call) => {
    const { ID } = decodeViews(MemberRemoveRequest, request);
    const wasMember = isMember(ID);
    try {
      return await cluster.send(METHODS.MemberRemove, request, call);
    } catch (error) {
      if (!wasMember || wasRefused(error)) throw error;
      const list = await cluster
        .send(METHODS.MemberList, encode(MemberListRequest, { linearizable: true }), call)
        .then(
          (response) => decodeViews(MemberListResponse, response),
          () => null,
        );
      if (list === null || list.members.some((member) => member.ID === ID)) throw error;
      return encode(MemberRemoveResponse, list);
    }
  };
}
