/** Connects to the Admin service of a node or a proxy (admin.proto), which reports the state of the cluster. */
import { Metadata } from '@grpc/grpc-js';
import type { TlsIdentity } from '../../tls/index.js';
import { AdminClient, type MemberList } from '#proto/generated/relevo/v1/admin.js';
import { NodeState } from '#proto/generated/relevo/v1/envelope.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { clientTlsOptions } from '../transport/client-tls.js';
import { openClient } from '../transport/open-client.js';

/** The state of a node that has not reported yet: only its id, and perhaps its name, are known. */
export function unknownNodeState(nodeId: number, name: string): NodeState {
  return { ...NodeState.decode(NO_BYTES), nodeId, name };
}
export {
  healthText,
  evaluateHealth,
  isHalted,
  type ClusterView,
  type ReportedNode,
} from './cluster-health.js';

/** Connects to the Admin service at `address`. The caller must close the client. */
export function adminClient(address: string, identity: TlsIdentity | null): AdminClient {
  return openClient(AdminClient, address, clientTlsOptions(identity, address));
}

/** Asks a node for the members of its cluster. Rejects with gRPC's error. */
export function listMembers(
  address: string,
  identity: TlsIdentity | null,
  timeoutMs: number,
): Promise<MemberList> {
  const client = adminClient(address, identity);
  return new Promise((resolve, reject) => {
    client.listMembers({}, new Metadata(), { deadline: Date.now() + timeoutMs }, (error, list) => {
      client.close();
      if (error === null) resolve(list);
      else reject(error);
    });
  });
}
