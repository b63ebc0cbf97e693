/** Finds out why no endpoint serves, for `OutageMonitor`. */
import { status, type ServiceError } from '@grpc/grpc-js';
import { parseEndpoint } from '#runtime/config/index.js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import { probeCause } from '#runtime/rpc/transport/port-probe.js';
import { streamEnd } from '#runtime/rpc/transport/stream-end.js';
import type { CliEnvironment } from '../environment.js';
import type { Launcher } from '../invocation.js';
import type { Settings } from '../settings.js';
import type { ClusterStatus } from './cluster-status.js';
import { connectionCauses, isPartitioned, mayNodeBeRestarting } from './connection-causes.js';
import { NoAnswer, StatusUnavailable, WrongCluster } from './status-client.js';

export const CHECK_TIMEOUT_MS = 2_000;

export interface Outage {
  /** Either this client cannot reach an endpoint, or each endpoint lacks a majority of the nodes. */
  readonly kind: 'unreachable' | 'no-quorum';
  readonly text: string;
  /** True if a restart would look the same. The command then keeps waiting. */
  readonly mayBeTransient: boolean;
  /** True if the address is wrong, so that the user should not repeat the same command. */
  readonly isWrongServer?: boolean;
}

/** Returns null unless all endpoints are affected. If the nodes answer in their place, only their state counts. */
export async function findOutage(
  cluster: ClusterStatus,
  settings: Settings,
  cli: CliEnvironment,
  launcher: Launcher | undefined,
): Promise<Outage | null> {
  const [answer, ...diagnoses] = await Promise.all([
    cluster.hasChoice
      ? cluster.read(CHECK_TIMEOUT_MS).catch((error: unknown) => error as Error)
      : null,
    ...settings.endpoints.map((endpoint) => diagnoseEndpoint(endpoint, settings, cli, launcher)),
  ]);
  if (answer !== null && 'proxyProblem' in answer) return diagnoseQuorum(answer, launcher);
  const outages = diagnoses.filter((outage) => outage !== null);
  if (outages.length < diagnoses.length) return null;

  const lines = new Set(outages.map(({ text }) => text));
  if (answer instanceof NoAnswer && cluster.nodes.length > 0)
    lines.add(`No node answers either: ${cluster.nodes.join(', ')}`);
  return {
    kind: outages.every(({ kind }) => kind === 'no-quorum') ? 'no-quorum' : 'unreachable',
    text: [...lines].join('\n'),
    mayBeTransient: outages.some(({ mayBeTransient }) => mayBeTransient),
    isWrongServer: outages.every(({ isWrongServer }) => isWrongServer === true),
  };
}

/** Returns null if a majority of the nodes is connected. */
function diagnoseQuorum(view: ClusterView, launcher: Launcher | undefined): Outage | null {
  if (!isPartitioned(view)) return null;
  const heading = 'the cluster is not available, because too few nodes are connected:';
  const text = [heading, ...connectionCauses(view, launcher?.services().all)].join('\n  ');
  return { kind: 'no-quorum', text, mayBeTransient: mayNodeBeRestarting(view) };
}

/** Returns null if the endpoint works, or if the cause is unknown. */
async function diagnoseEndpoint(
  endpoint: string,
  { tls, clusterId }: Settings,
  cli: CliEnvironment,
  launcher: Launcher | undefined,
): Promise<Outage | null> {
  const { host, port } = parseEndpoint(endpoint) ?? { host: endpoint, port: 0 };
  const portProbe = probeCause({ kind: 'proxy', host, port, otherPort: null });
  const reader = cli.openStatus(endpoint, tls, clusterId);
  try {
    return diagnoseQuorum(await reader.read(CHECK_TIMEOUT_MS), launcher);
  } catch (error) {
    if (error instanceof WrongCluster)
      return {
        kind: 'unreachable',
        text: error.message,
        mayBeTransient: false,
        isWrongServer: true,
      };
    const failure = findGrpcError(error);
    if (failure === null) return null;
    const end = streamEnd(endpoint, failure);
    // The TCP probe returns null for an open port. A timeout then means that the proxy is busy, and a refused
    // connection means that the proxy has just started. Neither is an outage.
    const isTransient = failure.code === status.DEADLINE_EXCEEDED || end.refused;
    const { message } = error instanceof NoAnswer ? error : end;
    const text = (await portProbe)?.text ?? (isTransient ? null : message);
    if (text === null) return null;
    return { kind: 'unreachable', text: `cannot connect: ${text}`, mayBeTransient: end.refused };
  } finally {
    reader.close();
  }
}

/** Returns the gRPC error that caused a `StatusUnavailable`, or null. */
export function findGrpcError(error: unknown): ServiceError | null {
  const cause = error instanceof StatusUnavailable ? error.cause : null;
  return cause instanceof Error && 'details' in cause ? (cause as ServiceError) : null;
}
