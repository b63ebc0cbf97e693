/**
 * The handlers for the methods that the proxy can't simply forward to etcd. They hide the proxy's leases, put the
 * proxy's addresses into the list of members, throttle logins, or choose a member themselves.
 */
import { METHODS, type Method, type MethodName } from '../../../../core/api/methods.js';
import { isReservedLease } from '../../../../core/api/reserved.js';
import { NO_BYTES } from '../../../../core/session/frames.js';
import { decode, decodeViews, encode, type MessageType } from '../../../../core/protobuf/index.js';
import {
  LeaseLeasesResponse,
  RangeRequest,
  RangeStreamResponse,
  type Member,
} from '../../../../proto/generated/messages.js';
import { apiError } from '../../api/errors.js';
import type {
  ApiCall,
  Cluster,
  Handlers,
  ServerStreamHandler,
  UnaryHandler,
} from '../../api/handler.js';
import { unaryMachineHandler } from '../../api/machines.js';
import { checkRangeStream, FIRST_MESSAGE_PAIRS_MAX } from '../../api/range-stream.js';
import type { MachineMethodName } from '../../api/core/index.js';
import type { RELEVO_PACKAGE } from './cluster.js';
import { LoginCall } from './core/logins.js';
import { RangePages } from './core/range-pages.js';
import { relayRange } from './long-ranges.js';
import { toClientError } from './failures.js';
import { clientToken } from './login.js';
import { createRemovalHandler } from './member-removal.js';
import type { EtcdMembers } from './members.js';
import type { UnreadResponses } from '../../api/limits/unread-responses.js';

const NO_TIMEOUT = 0;

/** The methods of etcd that have no route in the table of methods. The compiler demands a handler for each. */
type UnroutedMethodName = {
  [Name in MethodName]: (typeof METHODS)[Name] extends
    { readonly overEtcd: string } | { readonly path: `${typeof RELEVO_PACKAGE}${string}` }
    ? never
    : (typeof METHODS)[Name]['route'] extends 'proxy'
      ? Name
      : never;
}[MethodName];

/** `clientUrls` returns the URLs of all proxies. */
export function createEtcdHandlers(
  cluster: Cluster,
  members: EtcdMembers,
  clientUrls: () => string[],
  unread: UnreadResponses,
): Handlers<Exclude<UnroutedMethodName, MachineMethodName>> & Partial<Handlers<MethodName>> {
  /** Replaces the members' client URLs by those of the proxies, because clients take their endpoints from this list. */
  function withProxyUrls(
    method: MemberListMethod,
    send = (request: Uint8Array, call: ApiCall) => cluster.send(method, request, call),
  ): UnaryHandler {
    return async (request, call) => {
      const response = decodeViews(method.response, await send(request, call));
      for (const member of [response.member, ...response.members]) {
        // A member that has never started has no client URLs.
        if (member?.clientURLs.length) member.clientURLs = clientUrls();
      }
      return encode(method.response, response);
    };
  }

  const sendSnapshot = createSnapshotHandler(members);
  return {
    RangeStream: async (request, call, responses) => {
      checkRangeStream(request);
      const pages = new RangePages(decode(RangeRequest, request), FIRST_MESSAGE_PAIRS_MAX);
      const write = (rangeResponse: Uint8Array): Promise<void> => {
        responses.write(encode(RangeStreamResponse, { rangeResponse }));
        return responses.drained();
      };
      const last = await relayRange(pages, call, members.history, {
        read: async (page, pageCall) => {
          const response = await cluster.send(METHODS.Range, page, pageCall);
          unread.hold(response, pageCall);
          return response;
        },
        write: ({ pairs }) => write(pairs),
      });
      await write(Buffer.concat([last.summary, last.pairs]));
    },
    LeaseLeases: async (request, call) => {
      const response = await cluster.send(METHODS.LeaseLeases, request, call);
      const { header, leases } = decodeViews(LeaseLeasesResponse, response);
      const clientLeases = leases.filter(({ ID }) => !isReservedLease(ID));
      return encode(LeaseLeasesResponse, { header, leases: clientLeases });
    },
    Authenticate: unaryMachineHandler(
      cluster,
      unread.pool,
      (ports, { caller }) => new LoginCall(ports, members.logins, caller),
    ),
    MemberAdd: withProxyUrls(METHODS.MemberAdd),
    MemberRemove: withProxyUrls(
      METHODS.MemberRemove,
      createRemovalHandler(cluster, (id) => members.hasMember(id)),
    ),
    MemberUpdate: withProxyUrls(METHODS.MemberUpdate),
    MemberList: withProxyUrls(METHODS.MemberList),
    MemberPromote: withProxyUrls(METHODS.MemberPromote),
    Defragment: createDefragmentHandler(members),
    Snapshot: (request, call, responses) =>
      unread.download(call, () => sendSnapshot(request, call, responses)),
  };
}

interface MemberListMethod extends Method {
  readonly response: MessageType<unknown, { members: Member[]; member?: Member | undefined }>;
}

/** Defragments one member at a time, because that blocks the member. The leader comes last. */
function createDefragmentHandler(members: EtcdMembers): UnaryHandler {
  return async (request, { caller }) => {
    const { connectedMembers } = members;
    if (connectedMembers.length === 0) throw apiError('no-leader');
    let response: Uint8Array = NO_BYTES;
    for (const member of connectedMembers) {
      response = await member
        .invoke('Defragment', request, clientToken(caller), NO_TIMEOUT)
        .catch((error: unknown) => Promise.reject(toClientError(error)));
    }
    return response;
  };
}

/** Streams a snapshot. `connectedMembers` lists the busy leader last, so a follower is preferred. */
function createSnapshotHandler(members: EtcdMembers): ServerStreamHandler {
  return async (request, { caller, signal }, responses) => {
    try {
      const download = await members.connectedMembers[0]?.downloadSnapshot(
        request,
        clientToken(caller),
      );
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
}
