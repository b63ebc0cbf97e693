/**
 * The handlers for the calls that concern etcd's members. The proxy answers as the leader would. It refuses a call that
 * an operator must send to each member, because the call does not say which member it means (docs/over-etcd.md).
 */
import { Status } from '../../../../core/api/errors.js';
import { METHODS, type Method } from '../../../../core/api/methods.js';
import { decodeViews, encode, type MessageType } from '../../../../core/protobuf/index.js';
import { NO_BYTES } from '../../../../core/session/frames.js';
import {
  MemberListResponse,
  MoveLeaderRequest,
  StatusResponse,
  type Member,
} from '../../../../proto/generated/messages.js';
import { apiError, statusError } from '../../api/errors.js';
import type {
  ApiCall,
  Cluster,
  Handlers,
  ServerStreamHandler,
  UnaryHandler,
} from '../../api/handler.js';
import type { UnreadResponses } from '../../api/limits/unread-responses.js';
import { timeLeftMs } from '../../api/open-call.js';
import { replaceClientUrls } from './core/member-list.js';
import { toClientError } from './failures.js';
import { clientToken } from './login.js';
import { createRemovalHandler } from './member-removal.js';
import type { EtcdMember } from './member.js';
import type { EtcdMembers } from './members.js';

type OperatorMethodName =
  | `Member${'Add' | 'Remove' | 'Update' | 'List' | 'Promote'}`
  | 'MoveLeader'
  | 'Defragment'
  | 'Hash'
  | 'HashKV'
  | 'Snapshot';

interface MemberListMethod extends Method {
  readonly response: MessageType<unknown, { members: Member[] }>;
}

/** `clientUrls` returns the URLs of all proxies. */
export function createOperatorHandlers(
  cluster: Cluster,
  members: EtcdMembers,
  clientUrls: () => string[],
  unread: UnreadResponses,
): Handlers<OperatorMethodName> {
  function withProxyUrls(
    method: MemberListMethod,
    send = (request: Uint8Array, call: ApiCall) => cluster.send(method, request, call),
  ): UnaryHandler {
    return async (request, call) => {
      const response = decodeViews(method.response, await send(request, call));
      const serving = members.connectedMembers.flatMap(({ status }) =>
        status?.header === undefined || status.leader === 0 ? [] : [status.header.memberId],
      );
      response.members = replaceClientUrls(response.members, new Set(serving), clientUrls());
      return encode(method.response, response);
    };
  }

  /** Refuses the call if etcd has several members. `command` has the words of etcdctl for it. */
  function forOnlyMember({ name }: Method, command: string): UnaryHandler {
    return async (request, call) => {
      // Only a caller who may list the members learns their addresses.
      const list = await cluster.send(METHODS.MemberList, NO_BYTES, call);
      const urls = decodeViews(MemberListResponse, list).members.flatMap(({ clientURLs }) =>
        clientURLs.slice(0, 1),
      );
      if (urls.length > 1) {
        throw statusError(
          Status.failedPrecondition,
          `${name} concerns one member, but this is a proxy for ${urls.length}; ` +
            `send it to the members: etcdctl --endpoints ${urls.join()} ${command}`,
        );
      }
      const member = await findRepresentative(call);
      return member
        .invoke(name, request, clientToken(call.caller), timeLeftMs(call))
        .catch((error: unknown) => Promise.reject(toClientError(error)));
    };
  }

  /** Returns the member that `Status` describes: the leader, or any member if there is none. */
  async function findRepresentative(call: ApiCall): Promise<EtcdMember> {
    const { header } = decodeViews(
      StatusResponse,
      await cluster.send(METHODS.Status, NO_BYTES, call),
    );
    const member = members.connectedMembers.find(
      ({ status }) => status?.header?.memberId === header?.memberId,
    );
    if (member === undefined) throw apiError('no-leader');
    return member;
  }

  /** The snapshot of a follower could lack acknowledged writes. */
  const sendSnapshot: ServerStreamHandler = async (request, call, responses) => {
    const { caller, signal } = call;
    const member = await findRepresentative(call);
    try {
      const download = await member.downloadSnapshot(request, clientToken(caller));
      if (download === undefined) throw apiError('no-leader');
      signal.addEventListener('abort', () => download.cancel());
      if (signal.aborted) download.cancel();
      for await (const part of download) {
        responses.write(part as Uint8Array);
        await responses.drained();
      }
    } catch (error) {
      throw toClientError(error);
    }
  };

  return {
    MemberAdd: withProxyUrls(METHODS.MemberAdd),
    MemberRemove: withProxyUrls(
      METHODS.MemberRemove,
      createRemovalHandler(cluster, (id) => members.hasMember(id)),
    ),
    MemberUpdate: withProxyUrls(METHODS.MemberUpdate),
    MemberList: withProxyUrls(METHODS.MemberList),
    MemberPromote: withProxyUrls(METHODS.MemberPromote),
    MoveLeader: async (request, call) => {
      const { targetID } = decodeViews(MoveLeaderRequest, request);
      const response = await cluster.send(METHODS.MoveLeader, request, call);
      // The operator's next command must reach the new leader.
      await members.awaitLeader(members.toNodeId(targetID));
      return response;
    },
    Defragment: forOnlyMember(METHODS.Defragment, 'defrag'),
    Hash: forOnlyMember(METHODS.Hash, 'endpoint hashkv'),
    HashKV: forOnlyMember(METHODS.HashKV, 'endpoint hashkv'),
    Snapshot: (request, call, responses) =>
      unread.download(call, () => sendSnapshot(request, call, responses)),
  };
}
