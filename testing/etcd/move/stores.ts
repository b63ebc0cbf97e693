/** The stores of a move, and the commands of an operator that make them from a snapshot. */
import { execFile } from 'node:child_process';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { EtcdCluster } from '../../bench/etcd/etcd-cluster.js';
import { Cluster, until } from '#tools/cluster/index.js';
import { peakOfProcess, relevo } from '../../end-to-end/large-backups/measured.js';
import { Subject } from '../behaviours/subject.js';
import { ROOT_USER } from './contents.js';

/** Three nodes read all data at the same time. */
const START_MS_MAX = 900_000;
/** `relevo restore` may use this much, whatever the size of the snapshot. */
const RESTORE_MIB_MAX = 400;

export interface Programs {
  readonly etcd: string;
  readonly etcdctl: string;
  /** In 3.4, etcdctl does its work. */
  readonly etcdutl: string;
}

export interface Store {
  readonly name: string;
  readonly address: string;
  /** The highest memory of its processes so far, as text. */
  peaks(): string;
  stop(): Promise<void>;
}

export async function run(program: string, ...words: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, words)).stdout;
}

const peakOf = (ids: readonly (number | null)[]): string =>
  `${Math.round(Math.max(...ids.map((id) => peakOfProcess(id ?? NaN))))} MiB`;

/** Throws unless etcd's own check accepts the file, and finds this revision in it. */
export async function save(
  programs: Programs,
  store: Store,
  file: string,
  revision: unknown,
): Promise<void> {
  const began = performance.now();
  await run(
    programs.etcdctl,
    `--endpoints=${store.address}`,
    `--user=${ROOT_USER}`,
    'snapshot',
    'save',
    file,
  );
  const seconds = ((performance.now() - began) / 1_000).toFixed(1);
  const status = await run(programs.etcdutl, 'snapshot', 'status', file, '--write-out=json');
  const mib = Math.round(statSync(file).size / 2 ** 20);
  console.log(`  snapshot of ${mib} MiB in ${seconds} s; peak memory: ${store.peaks()}`);
  if ((JSON.parse(status) as { revision: number }).revision === revision) return;
  throw new Error(`the snapshot is not of revision ${String(revision)}: ${status}`);
}

/** `snapshot`: null for an empty one. */
export async function startEtcd(
  programs: Programs,
  folder: string,
  snapshot: string | null,
): Promise<Store> {
  const data = `--data-dir=${join(folder, snapshot === null ? 'first' : 'restored')}`;
  if (snapshot !== null) await run(programs.etcdutl, 'snapshot', 'restore', snapshot, data);
  const version = String(EtcdCluster.installed(programs.etcd));
  const cluster = await EtcdCluster.start(folder, version, {
    program: programs.etcd,
    placements: [null],
    flags: () => [
      data,
      '--bcrypt-cost=4',
      `--quota-backend-bytes=${2 ** 33}`,
      '--heartbeat-interval=20',
      '--election-timeout=200',
    ],
    waits: false,
  });
  const address = cluster.addresses.join();
  await until('etcd has a leader', () => isHealthy(address), START_MS_MAX);
  return {
    name: `etcd ${version}`,
    address,
    peaks: () => `etcd ${peakOf(cluster.processIds)}`,
    stop: () => cluster.stop(),
  };
}

/** This needs no login. */
async function isHealthy(address: string): Promise<boolean> {
  const subject = new Subject(address, 0);
  const health = await subject.http('/health').catch(() => null);
  subject.close();
  return health?.['status'] === 200;
}

export async function startRelevo(folder: string, snapshot: string): Promise<Store> {
  const dataDirectory = join(folder, 'relevo');
  const cluster = await Cluster.create({
    dataDirectory,
    clusterName: 'moved',
    ports: 'random',
  });
  const nodes = cluster.nodes.map(({ id, port }) => `${id}=127.0.0.1:${port}`).join(',');
  const { id, dataDirectory: directory } = cluster.node('ada');
  const options = ['--keep-revisions', '--nodes', nodes, '--cluster-name=moved', `--node-id=${id}`];
  const { seconds, peakMib } = await relevo('restore', 'restore', snapshot, directory, ...options);
  console.log(
    `  relevo restore in ${seconds.toFixed(1)} s; peak memory: ${Math.round(peakMib)} MiB`,
  );
  if (peakMib > RESTORE_MIB_MAX) throw new Error(`that is more than ${RESTORE_MIB_MAX} MiB`);
  await cluster.startAll();
  await cluster.waitUntilReady(START_MS_MAX);
  const idsOf = (all: Cluster['nodes'] | Cluster['proxies']) => all.map((each) => each.process.pid);
  return {
    name: 'Relevo',
    address: cluster.endpoints[0] ?? '',
    peaks: () =>
      `a node ${peakOf(idsOf(cluster.nodes))}, the proxy ${peakOf(idsOf(cluster.proxies))}`,
    stop: () => cluster.stopAll(),
  };
}
