/** The methods that the proxy does not simply pass on to etcd. One of etcd's that has no route for etcd must be here. */
import { METHODS, type Method, type MethodName } from '../../../../core/api/methods.js';
import { isReservedLease } from '../../../../core/api/reserved.js';
import { NO_BYTES } from '../../../../core/session/frames.js';
import { decodeViews, encode, type MessageType } from '../../../../core/protobuf/index.js';
import {
  LeaseLeasesResponse,
  RangeStreamResponse,
  type Member,
} from '../../../../proto/generated/messages.js';
import { apiError } from '../../api/errors.js';
import type { Cluster, Handlers, ServerStreamHandler, UnaryHandler } from '../../api/handler.js';
import { loginHandler } from '../../api/machines.js';
import { checkRangeStream, splitPairs } from '../../api/range-stream.js';
import type { MachineMethodName } from '../../api/core/index.js';
import type { OUR_PACKAGE } from './cluster.js';
import { errorForClient } from './failures.js';
import { tokenOf } from './login.js';
import type { EtcdMembers } from './members.js';

type WithoutRoute = {
  [Name in MethodName]: (typeof METHODS)[Name] extends
    { readonly overEtcd: string } | { readonly path: `${typeof OUR_PACKAGE}${string}` }
    ? never
    : (typeof METHODS)[Name]['route'] extends 'proxy'
      ? Name
      : never;
}[MethodName];

/** `clientUrls`: those of all proxies. */
export function etcdHandlers(
  cluster: Cluster,
  members: EtcdMembers,
  clientUrls: () => string[],
): Handlers<Exclude<WithoutRoute, MachineMethodName>> & Partial<Handlers<MethodName>> {
  const atProxies = (method: ListsMembers): UnaryHandler =>
    withClientUrls(cluster, method, clientUrls);
  return {
    RangeStream: async (request, call, responses) => {
      checkRangeStream(request);
      const response = await cluster.send(METHODS.Range, request, call);
      for (const rangeResponse of splitPairs(response))
        responses.write(encode(RangeStreamResponse, { rangeResponse }));
    },
    LeaseLeases: async (request, call) => {
      const response = await cluster.send(METHODS.LeaseLeases, request, call);
      const { header, leases } = decodeViews(LeaseLeasesResponse, response);
      const ofClients = leases.filter(({ ID }) => !isReservedLease(ID));
      return encode(LeaseLeasesResponse, { header, leases: ofClients });
    },
    Authenticate: loginHandler(cluster, members.logins.turns),
    MemberAdd: atProxies(METHODS.MemberAdd),
    MemberRemove: atProxies(METHODS.MemberRemove),
    MemberUpdate: atProxies(METHODS.MemberUpdate),
    MemberList: atProxies(METHODS.MemberList),
    MemberPromote: atProxies(METHODS.MemberPromote),
    Defragment: defragment(members),
    Snapshot: snapshot(members),
  };
}

interface ListsMembers extends Method {
  readonly response: MessageType<unknown, { members: Member[]; member?: Member | undefined }>;
}

/** Clients take their endpoints from the list of the members, and must stay with the proxies. */
function withClientUrls(
  cluster: Cluster,
  method: ListsMembers,
  clientUrls: () => string[],
): UnaryHandler {
  return async (request, call) => {
    const response = decodeViews(method.response, await cluster.send(method, request, call));
    for (const member of [response.member, ...response.members]) {
      // A member that has never started has none.
      if (member?.clientURLs.length) member.clientURLs = clientUrls();
    }
    return encode(method.response, response);
  };
}

/** One member after the other, because it can't answer meanwhile. The leader is the last. */
function defragment(members: EtcdMembers): UnaryHandler {
  return async (request, { caller }) => {
    let response: Uint8Array = NO_BYTES;
    for (const member of connected(members)) {
      response = await member
        .ask('Defragment', request, tokenOf(caller), 0)
        .catch((error: unknown) => Promise.reject(errorForClient(error)));
    }
    return response;
  };
}

/** From a follower, if there is one, because it has more time. */
function snapshot(members: EtcdMembers): ServerStreamHandler {
  return async (request, { caller, signal }, responses) => {
    const download = connected(members)[0]?.download('Snapshot', request, tokenOf(caller));
    if (download === undefined) throw apiError('no-leader');
    signal.addEventListener('abort', () => download.cancel());
    try {
      for await (const part of download) {
        responses.write(part as Uint8Array);
        await responses.drained();
      }
    } catch (error) {
      throw errorForClient(error);
    }
  };
}

function connected({ leaderLast }: EtcdMembers): EtcdMembers['leaderLast'] {
  if (leaderLast.length === 0) throw apiError('no-leader');
  return leaderLast;
}
