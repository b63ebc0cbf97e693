/**
 * A node's disk is really full for a while, under load: first that of a follower, then that of the leader. Nobody restarts
 * the node.
 */
import { execFile } from 'node:child_process';
import { cpSync, renameSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Cluster, ClusterNode } from '../../tools/cluster/index.js';
import { Load } from '../../tools/cluster/load.js';
import type { LoadRecord } from '../../tools/cluster/load-record.js';
import { judgeReplicas, type Verdict } from '../../tools/cluster/verdict.js';
import { Volume } from '../nemesis/arena/volume.js';

const RELEVO = fileURLToPath(new URL('../../../services/client/bin/relevo.js', import.meta.url));
const CALLERS = 100;
const WRITES_PER_SECOND = 1_000;
/** How long the disk stays full after the node has noticed it, and how long the load continues after the last round. */
const HOLDS_MS = 3_000;
const WAIT_MS_MAX = 60_000;
const LOOK_MS = 20;
/** `relevo doctor` ends with it while the cluster serves, and one more failure would stop writes. */
const AT_RISK = 6;

export interface FullDiskRound {
  readonly role: 'follower' | 'leader';
  /** From the moment when the disk was full until the cluster named the problem. */
  readonly noticedMs: number;
  /** From the moment when there was room until the node was healthy. */
  readonly backMs: number;
  /** The longest time without an acknowledged write. */
  readonly outageMs: number;
  /** What was not as an operator expects it. */
  readonly faults: readonly string[];
}

export interface FullDiskResult {
  readonly rounds: readonly FullDiskRound[];
  readonly record: LoadRecord;
  readonly verdict: Verdict;
}

export async function fillDisks(cluster: Cluster): Promise<FullDiskResult> {
  const [node] = cluster.nodes;
  if (node === undefined) throw new Error('there are no nodes');
  const volume = await moveToVolume(cluster, node);
  const clients = await Promise.all(Array.from({ length: 4 }, () => cluster.connect()));
  const load = new Load({
    clients,
    callers: CALLERS,
    writesPerSecond: WRITES_PER_SECOND,
    prefix: 'full-disk/',
  });
  const rounds: FullDiskRound[] = [];
  try {
    load.start();
    for (const role of ['follower', 'leader'] as const) {
      await giveRole(cluster, node.name, role);
      await pause(HOLDS_MS);
      rounds.push(await fillOnce(cluster, node, volume, load.record, role));
    }
    await pause(HOLDS_MS);
    const record = await load.stop();
    return { rounds, record, verdict: await judgeReplicas(cluster, record) };
  } finally {
    await load.stop();
    await Promise.all(clients.map((client) => client.close()));
    await cluster.stop(node.name);
    await volume.unmount();
  }
}

/** Gives the node a file system of its own, with the data that it has. */
async function moveToVolume(cluster: Cluster, node: ClusterNode): Promise<Volume> {
  const { name, dataDirectory } = node;
  const before = `${dataDirectory}-before`;
  await cluster.stop(name);
  renameSync(dataDirectory, before);
  const volume = await Volume.make(`${dataDirectory}.image`, dataDirectory);
  rmdirSync(join(dataDirectory, 'lost+found'));
  cpSync(before, dataDirectory, { recursive: true });
  await cluster.start(name);
  await cluster.waitUntilReady();
  return volume;
}

async function giveRole(cluster: Cluster, name: string, role: FullDiskRound['role']) {
  const leader = await cluster.leader();
  const next =
    role === 'leader' ? name : (cluster.nodes.find((node) => node.name !== name)?.name ?? '');
  if ((leader === name) !== (role === 'leader')) await relevo(cluster, 'transfer', next);
}

async function fillOnce(
  cluster: Cluster,
  node: ClusterNode,
  volume: Volume,
  record: LoadRecord,
  role: FullDiskRound['role'],
): Promise<FullDiskRound> {
  const faults: string[] = [];
  const processId = await processOf(cluster, node.name);
  const fullAt = performance.now();
  await volume.fill();
  await until(`${node.name} has the problem disk-full`, async () => {
    return (await problemOf(cluster, node.name)) === 'disk-full';
  });
  const noticedMs = performance.now() - fullAt;
  const { status, output } = await relevo(cluster, 'doctor');
  if (status !== AT_RISK || !output.includes('disk-full')) {
    faults.push(`relevo doctor ended with ${status}, and said: ${output}`);
  }
  await pause(HOLDS_MS);
  if ((await cluster.leader()) === node.name) faults.push('it leads with a full disk');
  const metrics = await (await fetch(`http://127.0.0.1:${node.httpPort}/metrics`)).text();
  if (!/^relevo_raft_is_leader\S* 0$/m.test(metrics)) faults.push('its metrics say that it leads');
  await volume.empty();
  const roomAt = performance.now();
  await until(`${node.name} is healthy again`, async () => {
    return (await problemOf(cluster, node.name)) === '';
  });
  const backMs = performance.now() - roomAt;
  if ((await processOf(cluster, node.name)) !== processId) faults.push('its process ended');
  return { role, noticedMs, backMs, outageMs: record.longestGap(fullAt).lengthMs, faults };
}

async function problemOf(cluster: Cluster, name: string): Promise<string | undefined> {
  const { nodes } = await cluster.status();
  return nodes.find(({ state }) => state?.name === name)?.problem;
}

async function processOf(cluster: Cluster, name: string): Promise<number | undefined> {
  const { nodes } = await cluster.status();
  return nodes.find(({ state }) => state?.name === name)?.state?.processId;
}

async function until(what: string, isSo: () => Promise<boolean>): Promise<void> {
  const end = performance.now() + WAIT_MS_MAX;
  while (!(await isSo())) {
    if (performance.now() > end) throw new Error(`after ${WAIT_MS_MAX} ms, not yet: ${what}`);
    await pause(LOOK_MS);
  }
}

function relevo(
  cluster: Cluster,
  ...words: string[]
): Promise<{ readonly status: number; readonly output: string }> {
  const line = [RELEVO, ...words, '--endpoints', cluster.endpoints.join(',')];
  return new Promise((resolve) => {
    const child = execFile(process.execPath, line, (_error, stdout, stderr) => {
      resolve({ status: child.exitCode ?? -1, output: stdout + stderr });
    });
  });
}
