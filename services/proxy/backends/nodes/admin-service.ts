/**
 * The gRPC service relevo.v1.Admin of a proxy in front of Relevo's nodes. The `relevo` command calls it to show and
 * change the cluster. These calls are rare and unary, so they bypass the router, and go directly to a node.
 */
import type { sendUnaryData, ServerUnaryCall } from '@grpc/grpc-js';
import {
  AdminFailed,
  type AdminCall,
  type ClusterView,
} from '../../../../runtime/rpc/admin/admin.js';
import type { AdminServer } from '../../../../proto/generated/relevo/v1/admin.js';
import { forwardHashKeys } from '../../../../runtime/rpc/admin/hash-keys.js';
import type { TlsIdentity } from '../../../../runtime/tls/index.js';
import { openCall, toGrpcError } from '../../api/grpc/server.js';
import type { CallLeader } from './leader-calls.js';

/** `identity` is the certificate that the proxy presents to nodes, or null without TLS. */
export function createAdminService(
  cluster: () => ClusterView,
  callLeader: CallLeader,
  identity: TlsIdentity | null,
): AdminServer {
  const forwardToLeader = <Response>(
    kind: 'read' | 'change',
    call: ServerUnaryCall<unknown, Response>,
    callback: sendUnaryData<Response>,
    invoke: AdminCall<Response>,
  ): void => {
    // This is async, so that an error in the call's metadata becomes a rejection.
    const forward = async () => callLeader(kind, invoke, openCall(call));
    forward().then(
      (response) => callback(null, response),
      (error: unknown) => callback(error instanceof AdminFailed ? error : toGrpcError(error)),
    );
  };
  return {
    cluster: (_call, callback) => callback(null, cluster()),
    transferLeadership: (call, callback) => {
      forwardToLeader('change', call, callback, (client, ...rest) =>
        client.transferLeadership(call.request, ...rest),
      );
    },
    hashKeys: (call, callback) => {
      const node = cluster().nodes.find(({ state }) => state?.nodeId === call.request.node);
      forwardHashKeys(call, { address: node?.address ?? '', identity }, callback);
    },
    listMembers: (call, callback) => {
      forwardToLeader('read', call, callback, (client, ...rest) => client.listMembers({}, ...rest));
    },
    changeMember: (call, callback) => {
      forwardToLeader('change', call, callback, (client, ...rest) =>
        client.changeMember(call.request, ...rest),
      );
    },
  };
}
