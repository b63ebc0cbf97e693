/**
 * Runs a node as a program, for the `main.ts` of the leader and the follower. `runNode` loads the settings, starts the
 * node (`start.ts`), and adds the audit log, health checks and metrics. `runNode` also restarts a node whose full disk
 * has room again, and an empty node that finds its cluster.
 */
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import {
  explainListenError,
  loadNodeChoices,
  nodeUsage,
  settingsDirectory,
  type NodeConfig,
} from '#runtime/config/index.js';
import {
  watchReadiness,
  loadIdentities,
  runService,
  chooseHttpIdentity,
  type RunningService,
  type ServiceTools,
} from '#runtime/lifecycle/index.js';
import { ConnectionLimit } from '#runtime/rpc/envelope/index.js';
import {
  addHealth,
  addReflection,
  Metrics,
  startHttpPort,
  type SetServing,
} from '#runtime/telemetry/index.js';
import { nodeProfiles, warnDaily } from '#runtime/tls/index.js';
import { AuditLog } from './files/audit-log.js';
import { hasRoom } from './files/free-space.js';
import { connectionLimits } from './grpc-servers.js';
import { waitForOtherCluster } from './peers/find-cluster.js';
import { orderCandidates, isClusterRestart } from './peers/local-nodes.js';
import { addNodeMetrics } from './telemetry/node-metrics.js';
import { startNode, type RunningNode, type StartOptions } from './start.js';
import { PRODUCTION, type Environment } from './environment.js';

const SERVICES = ['relevo.v1.Envelopes', 'relevo.v1.Admin'];

/** Runs one node until a signal stops it. `argv` excludes the program name. `environment` can inject faults. */
export function runNode(
  { asksToLead }: Pick<StartOptions, 'asksToLead'>,
  argv: readonly string[],
  environment: Environment = PRODUCTION,
): Promise<void> {
  const directory = settingsDirectory(process.env, process.cwd());
  // Without settings, several local nodes are candidates. `runService` starts the first candidate that is not running.
  let candidates: readonly NodeConfig[] = [];
  return runService(
    argv,
    nodeUsage,
    () => (candidates = orderCandidates(loadNodeChoices(argv, process.env, directory), asksToLead)),
    (config, tools) =>
      serveWithRestarts(config, environment, tools, async () => {
        const asksAgain = asksToLead && (await isClusterRestart(config, candidates));
        return serve(config, { asksToLead, asksAgain, environment }, tools);
      }),
  );
}

const RESTART_POLL_MS = 1_000;
/** Prevents a restart loop: a disk with a quota can refuse writes although it reports free space. */
const RESTART_INTERVAL_MS_MIN = 10_000;

interface ServingNode extends RunningService {
  /** Whether the disk was full. The node then writes nothing until it restarts. */
  isDiskFull(): boolean;
  /** Whether the node has no data, and would enter another cluster at its next start. */
  hasFoundCluster(): boolean;
}

/** Runs the node, and restarts it in this process when a restart solves the node's problem. */
async function serveWithRestarts(
  { dataDirectory }: NodeConfig,
  { faultInjector }: Environment,
  { log, fatal }: ServiceTools,
  start: () => Promise<ServingNode>,
): Promise<RunningService> {
  let serving = await start();
  let restarting = Promise.resolve();
  let restartedAt = -Infinity;
  const findReason = async (): Promise<string | null> => {
    if (serving.hasFoundCluster()) return 'it has no data, and has found its cluster';
    if (!serving.isDiskFull() || performance.now() - restartedAt < RESTART_INTERVAL_MS_MIN)
      return null;
    const hasInjectedDiskFault = (faultInjector?.diskFaults().length ?? 0) > 0;
    if (hasInjectedDiskFault || !(await hasRoom(dataDirectory))) return null;
    return 'its disk was full, and has room again';
  };
  const restartIfPossible = async (): Promise<void> => {
    const reason = await findReason();
    if (reason === null) return;
    log('warn', 'starts-again', { message: `starts again: ${reason}` });
    await serving.stop();
    serving = await start();
    restartedAt = performance.now();
  };
  const timer = setInterval(() => {
    restarting = restarting.then(restartIfPossible).catch(fatal);
  }, RESTART_POLL_MS);
  return {
    label: serving.label,
    notReady: () => serving.notReady(),
    stop: async () => {
      clearInterval(timer);
      await restarting;
      await serving.stop();
    },
  };
}

async function serve(
  config: NodeConfig,
  options: Pick<StartOptions, 'asksToLead' | 'asksAgain' | 'environment'>,
  { log, fatal }: ServiceTools,
): Promise<ServingNode> {
  const metrics = new Metrics({ node: config.name });
  let setServing: SetServing = () => undefined;
  const { auditLog } = config;
  const audit = auditLog === null ? null : await AuditLog.open(auditLog, config.name, log);
  const identities = loadIdentities(nodeProfiles(config), log);
  const stopWarning = warnDaily(config.name, Object.values(identities), (message) =>
    log('warn', 'certificate-expires', { message }),
  );
  const closeFiles = async (): Promise<void> => {
    stopWarning();
    await audit?.close();
    for (const identity of Object.values(identities)) identity?.close();
  };
  const node = await startNode(config, {
    ...options,
    identities,
    log,
    fatal,
    audit: audit?.add.bind(audit),
    extend: (server) => {
      setServing = addHealth(server, SERVICES);
      if (config.reflection) addReflection(server, SERVICES);
    },
  }).catch(async (error: unknown) => {
    await closeFiles();
    throw error;
  });
  addNodeMetrics(metrics, node, config, identities);
  const { host, httpPort: port } = config;
  const notReady = (): string | null => notReadyReason(node);
  const memory = node.clientMemory;
  const limit = new ConnectionLimit(connectionLimits(config).http);
  const secure = chooseHttpIdentity(
    identities.server ?? identities.cluster,
    host,
    config.plaintext,
  );
  const http = await startHttpPort({ host, port, metrics, notReady, limit, secure, memory }).catch(
    (error: unknown) => {
      throw explainListenError(error, 'HTTP_PORT', host, port);
    },
  );
  const stopWatching = watchReadiness(notReady, (reason) => setServing(reason === null));
  const search = new AbortController();
  let hasFoundCluster = false;
  waitForOtherCluster(config, identities.client, node.replica, node.log, search.signal).then(
    (isFound) => {
      hasFoundCluster = isFound;
    },
    fatal,
  );
  return {
    label: `node ${config.nodeId} (${config.name}) on port ${config.port}`,
    notReady,
    isDiskFull: () => node.replica.state().problem === 'disk-full',
    hasFoundCluster: () => hasFoundCluster,
    stop: async () => {
      search.abort();
      stopWatching();
      setServing(false);
      await node.stop();
      await http.close();
      await closeFiles();
    },
  };
}

function notReadyReason({ replica }: RunningNode): string | null {
  const state = replica.state();
  return state.problem === '' ? null : `${state.problem}: ${state.problemText}`;
}
