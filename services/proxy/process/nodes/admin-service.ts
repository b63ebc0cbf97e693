/**
 * The gRPC service relevo.v1.Admin of a proxy in front of Relevo's nodes. The `relevo` command calls this service to
 * show the cluster.
 */
import type { AdminServer } from '#proto/generated/relevo/v1/admin.js';
import { evaluateHealth, unknownNodeState, type ClusterView } from '#runtime/rpc/admin/admin.js';
import { forwardHashKeys } from '#runtime/rpc/admin/hash-keys.js';
import { unaryError } from '#runtime/rpc/errors.js';
import type { TlsIdentity } from '#runtime/tls/index.js';
import { RelevoError } from '#library/index.js';
import { adaptUnaryHandler, openCall, toGrpcError } from '../api/grpc/server.js';
import type { NodeCluster } from './cluster.js';

/** `identity` is the certificate that the proxy presents to nodes, or null without TLS. */
export function createAdminService(
  view: () => ClusterView,
  cluster: NodeCluster,
  identity: TlsIdentity | null,
): AdminServer {
  const findNode = (id: number) => view().nodes.find(({ state }) => state?.nodeId === id);
  return {
    cluster: (_call, callback) => callback(null, addMembersWithoutAddress(view())),
    hashKeys: (call, callback) => {
      const forward = async (): Promise<void> => {
        await cluster.checkRights('hash keys', openCall(call));
        const address = findNode(call.request.node)?.address ?? '';
        forwardHashKeys(call, { address, identity }, callback);
      };
      forward().catch((error: unknown) => callback(toAdminError(error)));
    },
    listMembers: adaptUnaryHandler(async (_request, call) => {
      const list = await cluster.listMembers(call);
      const members = list.members.map((member) => {
        return { ...member, matchIndex: findNode(member.id)?.state?.lastIndex ?? 0 };
      });
      return { ...list, members, clusterId: view().clusterId };
    }, toAdminError),
  };
}

/** The proxy cannot dial such members, so its router does not know them. An operator must still see them. */
function addMembersWithoutAddress(view: ClusterView): ClusterView {
  const [newest] = view.nodes
    .flatMap(({ state, connected }) => (connected ? (state ?? []) : []))
    .sort((a, b) => b.appliedIndex - a.appliedIndex);
  const missing = (newest?.membersWithoutAddress?.split(',') ?? [])
    .map((id) => unknownNodeState(Number(id), ''))
    .filter(({ nodeId }) => view.nodes.every(({ state }) => state?.nodeId !== nodeId))
    .map((state) => ({ state, address: '', connected: false, silentMs: 0, reads: 0, writes: 0 }));
  return { ...view, nodes: [...view.nodes, ...evaluateHealth(missing).nodes] };
}

/** Converts an error, and keeps the node's error text, which says more than etcd's text. */
const toAdminError = (error: unknown) =>
  error instanceof RelevoError ? unaryError(error) : toGrpcError(error);
