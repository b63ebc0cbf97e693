/**
 * The handlers for the calls that concern etcd's members. A call to a member URL goes to that
 * member (proxy/over-etcd/member-list.ts). At its plain address, the proxy answers as the leader would,
 * and refuses a call that an operator must send to each member (docs/over-etcd.md).
 */
import { Status } from '#core/api/errors.js';
import { METHODS, type Method } from '#core/api/methods.js';
import { decodeViews, encode, type MessageType } from '#core/protobuf/index.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import {
  MemberListResponse,
  MoveLeaderRequest,
  StatusResponse,
  type Member,
} from '#proto/generated/messages.js';
import { shellQuote } from '#core/text/shell-quote.js';
import { apiError, statusError } from '../api/errors.js';
import type {
  ApiCall,
  Cluster,
  Handlers,
  ServerStreamHandler,
  UnaryHandler,
} from '../api/handler.js';
import type { UnreadResponses } from '../api/unread-responses.js';
import { timeLeftMs } from '../api/open-call.js';
import { findMemberPosition, replaceClientUrls } from '../../over-etcd/member-list.js';
import { toClientError } from './failures.js';
import { clientToken } from './login.js';
import { createRemovalHandler } from './member-removal.js';
import type { EtcdMember } from './member.js';
import type { EtcdMembers } from './members.js';

type OperatorMethodName =
  | `Member${'Add' | 'Remove' | 'Update' | 'List' | 'Promote'}`
  | 'MoveLeader'
  | 'Status'
  | 'Defragment'
  | 'Hash'
  | 'HashKV'
  | 'Snapshot';

interface MemberListMethod extends Method {
  readonly response: MessageType<unknown, { members: Member[] }>;
}

function invoke(
  member: EtcdMember,
  { name }: Method,
  request: Uint8Array,
  call: ApiCall,
): Promise<Uint8Array> {
  return member
    .invoke(name, request, clientToken(call.caller), timeLeftMs(call))
    .catch((error: unknown) => Promise.reject(toClientError(error)));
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
      // The URL parsers of other clients may refuse the zeros before the port of a member URL.
      const isGoClient = call.apiVersion !== undefined;
      response.members = replaceClientUrls(
        response.members,
        new Set(serving),
        clientUrls(),
        isGoClient,
      );
      return encode(method.response, response);
    };
  }

  /** Only a caller who may list the members learns the members' addresses. */
  async function listMembers(call: ApiCall): Promise<Member[]> {
    const list = await cluster.send(METHODS.MemberList, NO_BYTES, call);
    return decodeViews(MemberListResponse, list).members;
  }

  const findConnected = (id: Member['ID'] | undefined): EtcdMember | undefined =>
    members.connectedMembers.find(({ status }) => status?.header?.memberId === id);

  /**
   * Returns the member whose URL the caller has dialled, or null for a plain address. Rejects if that member is
   * unreachable.
   */
  async function findAddressed(call: ApiCall): Promise<EtcdMember | null> {
    const position = findMemberPosition(call.authority);
    if (position === null) return null;
    const listed = (await listMembers(call))[position];
    const member = listed && findConnected(listed.ID);
    if (member !== undefined) return member;
    const [url] = listed?.clientURLs ?? [];
    throw statusError(
      Status.failedPrecondition,
      url === undefined
        ? `the zeros before the port name member ${position + 1} of the list, but etcd has started no such member; list the members again`
        : `this proxy has no connection to that member; send the call to ${url}`,
    );
  }

  /**
   * At a plain address, the handler refuses the call if etcd has several members. The error suggests this `command` of
   * etcdctl.
   */
  function forOneMember(method: Method, command: string): UnaryHandler {
    return async (request, call) => {
      const addressed = await findAddressed(call);
      if (addressed !== null) return invoke(addressed, method, request, call);
      const urls = (await listMembers(call)).flatMap(({ clientURLs }) => clientURLs.slice(0, 1));
      if (urls.length > 1) {
        throw statusError(
          Status.failedPrecondition,
          `${method.name} concerns one member, but this is a proxy for ${urls.length}; ` +
            `send it to the members: etcdctl --endpoints ${shellQuote(urls.join())} ${command}`,
        );
      }
      return invoke(await findRepresentative(call), method, request, call);
    };
  }

  /** Returns the member that `Status` describes: the leader, or any member if there is no leader. */
  async function findRepresentative(call: ApiCall): Promise<EtcdMember> {
    const status = await cluster.send(METHODS.Status, NO_BYTES, call);
    const { header } = decodeViews(StatusResponse, status);
    const member = findConnected(header?.memberId);
    if (member === undefined) throw apiError('no-leader');
    return member;
  }

  /**
   * At a plain address, the handler sends the leader's snapshot, because a follower's snapshot could lack acknowledged
   * writes.
   */
  const sendSnapshot: ServerStreamHandler = async (request, call, responses) => {
    const { caller, signal } = call;
    const member = (await findAddressed(call)) ?? (await findRepresentative(call));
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
    Status: async (request, call) => {
      const member = await findAddressed(call);
      return member === null
        ? cluster.send(METHODS.Status, request, call)
        : invoke(member, METHODS.Status, request, call);
    },
    Defragment: forOneMember(METHODS.Defragment, 'defrag'),
    Hash: forOneMember(METHODS.Hash, 'endpoint hashkv'),
    HashKV: forOneMember(METHODS.HashKV, 'endpoint hashkv'),
    Snapshot: (request, call, responses) =>
      unread.download(call, () => sendSnapshot(request, call, responses)),
  };
}
