/** The systems that the benchmark compares. Each has three nodes, and all but Consul serve etcd's API. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { CertificateDirectory } from '#runtime/tls/authority/index.js';
import { TERMS } from '#runtime/tls/testing/certificates.js';
import { ClusterProcess, type Cluster } from '#tools/cluster/index.js';
import { choosePort } from '#tools/cluster/ports.js';
import { buildCommit } from './builds.js';
import type { HttpApi } from './callers.js';
import { startConsul } from './consul.js';
import { EtcdCluster, untilItAnswers } from './etcd/etcd-cluster.js';
import { proxyFor } from './etcd/etcd-proxy.js';
import { sumOfMetric } from './metrics.js';
import type { Row } from './row.js';
import type { System } from './system.js';

/** Starts a system with its data and logs in `directory`. */
export type StartSystem = (directory: string, options?: StartOptions) => Promise<System>;

export interface StartOptions {
  /** Settings for Relevo's nodes. */
  readonly defaults?: Settings;
  /** All connections use TLS. Only a system that `hasTls` can do that. etcd may then not be ready yet. */
  readonly tls?: boolean;
}

type Settings = Readonly<Record<string, string>>;

const PROXY = 'proxy:';

/** `etcd`, or `etcd:HEARTBEAT/ELECTION` with its timeouts in ms. */
const ETCD = /^etcd(?::(\d+)\/(\d+))?$/;
/** etcd's defaults are 100 and 1,000 ms. They would decide its pause, and they are easy to change. */
const TUNED_ETCD = ['etcd:30/150', 'etcd:10/50'];

/** It runs only in the rows `http-*`. */
export const CONSUL = 'consul';

/** Whether the system is etcd without a process of Relevo. */
export const isOnlyEtcd = (name: string): boolean => ETCD.test(name) || name === 'grpc-proxy';

/** Returns the systems that a row compares. In a failover, etcd also runs with short timeouts. */
export function systemsOf({ scenario }: Pick<Row, 'scenario'>, names: readonly string[]): string[] {
  const addsTuned = (scenario === 'kill' || scenario === 'freeze') && names.includes('etcd');
  return [...new Set([...names, ...(addsTuned ? TUNED_ETCD : [])])];
}

export const isOurs = (name: string): boolean => !isOnlyEtcd(name) && name !== CONSUL;

export const needsEtcd = (name: string): boolean => isOnlyEtcd(name) || name.startsWith(PROXY);

/** The benchmark has no TLS for a proxy in front of etcd. */
export const hasTls = (name: string): boolean => !name.startsWith(PROXY) && name !== 'grpc-proxy';

/** Builds the system that a name of the command line describes. `etcd` is the path of etcd's program. */
export function prepareSystem(name: string, etcd: string): StartSystem {
  const [isEtcd, heartbeatMs, electionMs] = ETCD.exec(name) ?? [];
  if (isEtcd !== undefined) {
    const flags =
      heartbeatMs === undefined
        ? []
        : [`--heartbeat-interval=${heartbeatMs}`, `--election-timeout=${electionMs}`];
    return async (directory, { tls } = {}) =>
      etcdSystem(await startEtcd(etcd, directory, tls, flags), tls);
  }
  if (name === CONSUL)
    return async (directory, { tls = false } = {}) =>
      startConsul(directory, tls ? await makeCertificates(directory) : null);
  if (name === 'grpc-proxy')
    return async (directory) => startGrpcProxy(await startEtcd(etcd, directory));
  const [revision = '', ...assignments] = name.replace(PROXY, '').split(',');
  const settings = Object.fromEntries(assignments.map(parseSetting));
  const build = buildCommit(revision);
  return name.startsWith(PROXY)
    ? async (directory) => startProxy(build, settings, await startEtcd(etcd, directory))
    : (directory, { defaults, tls } = {}) =>
        startRelevo(build, { ...defaults, ...settings }, directory, tls);
}

function parseSetting(text: string): [string, string] {
  const [, name, value = ''] = /^(\w+)=(.*)$/.exec(text) ?? [];
  if (name === undefined) throw new Error(`"${text}" is not a setting; write NAME=VALUE`);
  return [name, value];
}

/** Uses the commit's own launcher, which knows its settings, its flags for Node and its status call. */
async function startRelevo(
  build: string,
  settings: Settings,
  dataDirectory: string,
  tls = false,
): Promise<System> {
  const launcherUrl = pathToFileURL(join(build, 'dist/tools/cluster/cluster.js'));
  const launcher = (await import(launcherUrl.href)) as { Cluster: typeof Cluster };
  // An idle cluster would write a snapshot during the turn of another. Snapshots under load stay as they are.
  const environment = { QUIET_SNAPSHOT: '24h', ...settings };
  const cluster = await launcher.Cluster.start({
    dataDirectory,
    ports: 'random',
    environment,
    tls,
  });
  const nodes = cluster.nodes.map(({ process }) => process);
  return {
    endpoints: cluster.endpoints,
    httpApi: httpApiOf(build),
    adminEndpoints: cluster.endpoints,
    tlsDirectory: cluster.tlsDirectory,
    build,
    nodes,
    proxies: cluster.proxies.map(({ process }) => process),
    leader: async () => {
      const name = await cluster.leader().catch(() => null);
      return nodes.find((node) => node.name === name) ?? null;
    },
    connect: () => cluster.connect(),
    indexOf: ({ name }, index) =>
      sumOfMetric([cluster.node(name)], `etcd_server_proposals_${index}_total`),
    waitUntilReady: () => cluster.waitUntilReady(),
    stop: () => cluster.stopAll(),
  };
}

const httpApiOf = (build: string): HttpApi =>
  existsSync(join(build, 'services/proxy/process/api/http')) ? 'plain' : 'gateway';

/** For a system of others. Returns the path of the server's files without their extension, and the client's folder. */
async function makeCertificates(directory: string): Promise<{ server: string; client: string }> {
  await new CertificateDirectory(join(directory, 'tls'), TERMS).ensure([
    { kind: 'proxy', name: 'server', hosts: ['127.0.0.1'] },
    { kind: 'client', name: 'client', hosts: [] },
  ]);
  return {
    server: join(directory, 'tls/proxies/server/server'),
    client: join(directory, 'tls/clients/client'),
  };
}

async function startEtcd(
  program: string,
  directory: string,
  tls = false,
  timeouts: readonly string[] = [],
): Promise<EtcdCluster> {
  const version = String(EtcdCluster.installed(program));
  const server = tls ? (await makeCertificates(directory)).server : '';
  const tlsFlags = [`--cert-file=${server}.pem`, `--key-file=${server}.key`, '--peer-auto-tls'];
  const flags = [...timeouts, ...(tls ? tlsFlags : [])];
  return EtcdCluster.start(directory, version, { program, flags: () => flags, tls, peerTls: tls });
}

function etcdSystem(etcd: EtcdCluster, tls = false): System {
  const ports = etcd.addresses.map((address) => ({ httpPort: Number(address.split(':')[1]) }));
  return {
    endpoints: etcd.addresses,
    httpApi: 'gateway',
    adminEndpoints: etcd.addresses,
    tlsDirectory: tls ? join(etcd.directory, '../tls/clients/client') : undefined,
    build: null,
    nodes: etcd.members,
    proxies: [],
    leader: async () => {
      for (const [at, port] of ports.entries()) {
        if ((await sumOfMetric([port], 'etcd_server_is_leader')) === 1) return etcd.member(at);
      }
      return null;
    },
    watchStreams: () => sumOfMetric(ports, 'etcd_debugging_mvcc_watch_stream_total'),
    waitUntilReady: () => Promise.all(etcd.addresses.map(untilItAnswers)),
    stop: () => etcd.stop(true),
  };
}

async function startProxy(build: string, settings: Settings, etcd: EtcdCluster): Promise<System> {
  const { address, process: proxy } = await proxyFor(etcd, 'proxy', settings);
  proxy.settings = { ...proxy.settings, program: join(build, 'dist/services/proxy/main.js') };
  return { ...(await startInFront(etcd, proxy, address)), build, httpApi: httpApiOf(build) };
}

async function startGrpcProxy(etcd: EtcdCluster): Promise<System> {
  const address = `127.0.0.1:${await choosePort(0, 'random', new Set())}`;
  const proxy = new ClusterProcess({
    ...etcd.member(0).settings,
    name: 'grpc-proxy',
    kind: 'proxy',
    nativeArguments: [
      'grpc-proxy',
      'start',
      `--endpoints=${etcd.addresses.join()}`,
      `--listen-addr=${address}`,
      `--advertise-client-url=${address}`,
      `--data-dir=${join(etcd.directory, 'grpc-proxy')}`,
    ],
    logFile: join(etcd.directory, 'grpc-proxy.log'),
  });
  return startInFront(etcd, proxy, address);
}

async function startInFront(
  etcd: EtcdCluster,
  proxy: ClusterProcess,
  address: string,
): Promise<System> {
  await proxy.start();
  await untilItAnswers(address);
  return {
    ...etcdSystem(etcd),
    endpoints: [address],
    proxies: [proxy],
    stop: () => {
      proxy.killNow();
      return etcd.stop(true);
    },
  };
}
