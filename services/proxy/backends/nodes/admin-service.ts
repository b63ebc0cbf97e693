/** Answers the requests of operators to this proxy (relevo.v1.Admin). */
import type { sendUnaryData, ServerUnaryCall } from '@grpc/grpc-js';
import {
  AdminFailed,
  type AdminCall,
  type ClusterView,
} from '../../../../runtime/rpc/admin/admin.js';
import type { AdminServer } from '../../../../proto/generated/relevo/v1/admin.js';
import { unaryError } from '../../../../runtime/rpc/errors.js';
import { forwardHashKeys } from '../../../../runtime/rpc/admin/hash-keys.js';
import type { TlsIdentity } from '../../../../runtime/tls/index.js';
import { callOf, grpcErrorOf } from '../../api/grpc/server.js';
import type { AskLeader } from './leader-calls.js';
import { ONLY_ETCD } from '../backend.js';

const REFUSAL = { code: 'invalid', outcome: 'refused', message: ONLY_ETCD } as const;

export interface AdminDependencies {
  readonly cluster: () => ClusterView;
  readonly askLeader: AskLeader;
  readonly isOverEtcd: boolean;
  /** The certificate that this proxy shows to nodes; null: no TLS. */
  readonly identity: TlsIdentity | null;
}

export function adminService(dependencies: AdminDependencies): AdminServer {
  const { cluster, askLeader, isOverEtcd, identity } = dependencies;
  const atLeader = <Response>(
    kind: 'read' | 'change',
    call: ServerUnaryCall<unknown, Response>,
    callback: sendUnaryData<Response>,
    again: AdminCall<Response>,
  ): void => {
    const ask = async () => askLeader(kind, again, callOf(call));
    if (isOverEtcd) callback(unaryError(REFUSAL));
    else {
      ask().then(
        (response) => callback(null, response),
        (error: unknown) => callback(error instanceof AdminFailed ? error : grpcErrorOf(error)),
      );
    }
  };
  return {
    cluster: (_call, callback) => callback(null, cluster()),
    transferLeadership: (call, callback) => {
      atLeader('change', call, callback, (client, ...others) =>
        client.transferLeadership(call.request, ...others),
      );
    },
    hashKeys: (call, callback) => {
      const node = cluster().nodes.find(({ state }) => state?.nodeId === call.request.node);
      if (isOverEtcd) callback(unaryError(REFUSAL));
      else forwardHashKeys(call, { address: node?.address ?? '', identity }, callback);
    },
    listMembers: (call, callback) => {
      atLeader('read', call, callback, (client, ...others) => client.listMembers({}, ...others));
    },
    changeMember: (call, callback) => {
      atLeader('change', call, callback, (client, ...others) =>
        client.changeMember(call.request, ...others),
      );
    },
  };
}
