/**
 * The handlers for the methods that the proxy can't simply forward to etcd. These handlers hide the proxy's leases, or
 * throttle logins. The handlers that concern members are in operator-handlers.ts.
 */
import { METHODS, type MethodName } from '#core/api/methods.js';
import { isReservedLease } from '#core/api/reserved.js';
import { decode, decodeViews, encode } from '#core/protobuf/index.js';
import {
  LeaseLeasesResponse,
  RangeRequest,
  RangeStreamResponse,
} from '#proto/generated/messages.js';
import type { Cluster, Handlers } from '../api/handler.js';
import { unaryMachineHandler } from '../api/machines.js';
import { checkRangeStream, FIRST_MESSAGE_PAIRS_MAX } from '../api/range-stream.js';
import type { MachineMethodName } from '../../api/index.js';
import type { RELEVO_PACKAGE } from './cluster.js';
import { LoginCall } from '../../over-etcd/logins.js';
import { RangePages } from '../../over-etcd/range-pages.js';
import { relayRange } from './long-ranges.js';
import { createOperatorHandlers } from './operator-handlers.js';
import type { EtcdMembers } from './members.js';
import type { UnreadResponses } from '../api/unread-responses.js';

/**
 * The methods of etcd that have no route in the table of methods. The compiler demands a handler for each of these
 * methods.
 */
type UnroutedMethodName = {
  [Name in MethodName]: (typeof METHODS)[Name] extends
    | { readonly overEtcd: string }
    | { readonly path: `${typeof RELEVO_PACKAGE}${string}` }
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
    ...createOperatorHandlers(cluster, members, clientUrls, unread),
  };
}
