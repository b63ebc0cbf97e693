/** The systems of a benchmark: Relevo, etcd, and etcd behind a proxy. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, until } from '../cluster/index.js';
import { EtcdCluster, untilItAnswers } from './etcd/etcd-cluster.js';
import { proxyFor } from './etcd/etcd-proxy.js';

export interface Subject {
  readonly name: string;
  /** Whether Relevo's own client can use it. */
  readonly isRelevo: boolean;
  readonly endpoints: readonly string[];
  readonly processes: readonly { readonly name: string; readonly pid: number }[];
  stop(): Promise<unknown>;
}

/** Starts `count` nodes and a proxy. `root` is a directory on a real disk. */
export async function startRelevo(
  root: string,
  settings: Readonly<Record<string, string>> = {},
  count = 3,
): Promise<Subject & { readonly cluster: Cluster }> {
  mkdirSync(root, { recursive: true });
  const dataDirectory = mkdtempSync(join(root, 'relevo-'));
  // An idle cluster would write a snapshot while another system is measured. Snapshots under load stay as they are.
  const environment = { QUIET_SNAPSHOT: '24h', ...settings };
  const cluster = await Cluster.start({
    dataDirectory,
    nodes: count,
    ports: 'random',
    environment,
  });
  // The first node asks for the leadership soon after its start.
  const leader = cluster.nodes[0]?.name;
  await until(`${leader} leads`, async () => (await cluster.leader()) === leader);
  const nodes = cluster.nodes.map(({ name, process }) => ({
    name: name === leader ? 'leader' : 'follower',
    pid: process.pid ?? 0,
  }));
  return {
    name: 'Relevo',
    isRelevo: true,
    cluster,
    endpoints: cluster.endpoints,
    processes: [{ name: 'proxy', pid: cluster.proxies[0]?.process.pid ?? 0 }, ...nodes],
    stop: async () => {
      await cluster.stopAll();
      rmSync(dataDirectory, { recursive: true, force: true });
    },
  };
}

/** Starts three members with default settings. */
export async function startEtcd(
  root: string,
  program: string,
  name = 'etcd',
): Promise<Subject & { readonly cluster: EtcdCluster }> {
  const cluster = await EtcdCluster.start(root, String(EtcdCluster.installed(program)), {
    program,
  });
  return {
    name,
    isRelevo: false,
    cluster,
    endpoints: cluster.addresses,
    processes: membersOf(cluster),
    stop: () => cluster.stop(),
  };
}

export async function startProxyFor(
  etcd: EtcdCluster,
  name: string,
  settings: Readonly<Record<string, string>>,
): Promise<Subject> {
  const { address, process } = await proxyFor(etcd, name, settings);
  await process.start();
  await untilItAnswers(address);
  const processes = [{ name: 'proxy', pid: process.pid ?? 0 }, ...membersOf(etcd)];
  return { name, isRelevo: false, endpoints: [address], processes, stop: () => process.stop() };
}

const membersOf = ({ processIds }: EtcdCluster): Subject['processes'] =>
  processIds.map((pid) => ({ name: 'member', pid }));
