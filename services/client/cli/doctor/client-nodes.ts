/** Checks a client's NODES while the proxy works. Otherwise a mistake would show only in the outage that needs them. */
import { toClientOptions } from '#library/configuration.js';
import { isNodeOf } from '#library/session/addresses.js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import { mayCall } from '../cluster/cluster-status.js';
import { introductionOf } from '../cluster/status-search.js';
import type { Invocation } from '../invocation.js';
import { queryStatus } from './answer.js';
import { badFinding, okFinding, skippedFinding, warnFinding, type Finding } from './finding.js';

const WHAT = 'list of nodes';
const CONNECT_TIMEOUT_MS = 10_000;
const UNUSABLE =
  'this client cannot use it without a proxy: check the node, the firewall and NODES';

/** `proxy` is the view of an endpoint, or null if none has answered. */
export async function checkClientNodes(
  invocation: Invocation,
  proxy: ClusterView | null,
): Promise<Finding[]> {
  const { nodes, whyNodesAreUnused, proxyOnly } = invocation.settings;
  const why = proxyOnly ? 'this command does not turn to the nodes' : whyNodesAreUnused;
  if (why !== null) return [skippedFinding(WHAT, why)];
  if (proxy?.overEtcd === true)
    return [skippedFinding(WHAT, 'a proxy in front of etcd has no nodes')];
  if (proxy === null || introductionOf(proxy).origin === 0)
    return [skippedFinding(WHAT, 'this needs a proxy that has reached its nodes')];

  const findings = await Promise.all(nodes.map((node) => checkNode(invocation, node, proxy)));
  const problems = findings.filter((finding) => finding !== null);
  const seen = `${nodes.join(', ')} can be reached, in the cluster of the proxy`;
  return problems.length > 0 ? problems : [okFinding(WHAT, seen)];
}

async function checkNode(
  { cli, settings, signal }: Invocation,
  address: string,
  proxy: ClusterView,
): Promise<Finding | null> {
  if (!mayCall(settings, address))
    return warnFinding(WHAT, `${address} is on another machine`, 'it needs TLS_DIR or PLAINTEXT');
  const answer = await queryStatus(cli.openStatus(address, settings.tls, null), address);
  if (answer.kind === 'failed') return warnFinding(WHAT, answer.failure, UNUSABLE);

  if (!isNodeOf(introductionOf(proxy), introductionOf(answer.view))) {
    const remedy = 'correct NODES, or commands will write there while the proxy is down';
    return badFinding(WHAT, `${address} is not a node of the proxy's cluster`, remedy);
  }

  // A node with DIRECT_CLIENTS=false gives its status, but refuses calls.
  try {
    const options = {
      ...toClientOptions({ ...settings, user: null, proxyOnly: true }),
      timeoutMs: CONNECT_TIMEOUT_MS,
      signal,
    };
    await (await cli.connect([address], options)).close();
    return null;
  } catch (error) {
    return warnFinding(WHAT, (error as Error).message, UNUSABLE);
  }
}
