/**
 * Changes of the members under load, with the commands that an operator types: a wiped node is replaced, the cluster
 * grows from three nodes to five and shrinks again, and then every node moves to another address.
 */
import { rm } from 'node:fs/promises';
import type { Cluster } from '../../tools/cluster/index.js';
import { Load } from '../../tools/cluster/load.js';
import type { LoadRecord } from '../../tools/cluster/load-record.js';
import { judgeReplicas, type Verdict } from '../../tools/cluster/verdict.js';
import { member } from './operator.js';

const CALLERS = 100;
const WRITES_PER_SECOND = 1_000;
const GROWN = 5;

export interface Stage {
  readonly name: string;
  readonly tookMs: number;
  /** The longest time without an acknowledged write. */
  readonly outageMs: number;
}

export interface MembersResult {
  readonly stages: readonly Stage[];
  readonly record: LoadRecord;
  readonly verdict: Verdict;
}

export async function changeMembers(cluster: Cluster): Promise<MembersResult> {
  const clients = await Promise.all(Array.from({ length: 4 }, () => cluster.connect()));
  const load = new Load({
    clients,
    callers: CALLERS,
    writesPerSecond: WRITES_PER_SECOND,
    prefix: 'members/',
  });
  const stages: Stage[] = [];
  const stage = async (name: string, work: () => Promise<void>): Promise<void> => {
    const began = performance.now();
    await work();
    const outageMs = load.record.longestGap(began).lengthMs;
    stages.push({ name, tookMs: performance.now() - began, outageMs });
  };
  try {
    load.start();
    await stage('replace a wiped node', () => replaceWiped(cluster));
    await stage('3 to 5 members', () => grow(cluster));
    await stage('5 to 3 members', () => shrink(cluster));
    await stage('every address changes', () => move(cluster));
    const record = await load.stop();
    await cluster.waitUntilReady();
    return { stages, record, verdict: await judgeReplicas(cluster, record) };
  } finally {
    await load.stop();
    await Promise.all(clients.map((client) => client.close()));
  }
}

async function replaceWiped(cluster: Cluster): Promise<void> {
  const leader = await cluster.leader();
  const node = cluster.nodes.find(({ name }) => name !== leader);
  if (node === undefined) throw new Error('there is no follower');
  await cluster.kill(node.name);
  await rm(node.dataDirectory, { recursive: true });
  await cluster.start(node.name);
  await member(cluster, 'replace', node.name);
}

async function grow(cluster: Cluster): Promise<void> {
  while (cluster.nodes.length < GROWN) {
    const { name, id, address } = await cluster.addNode();
    await member(cluster, 'add', `${id}=${address}`);
    await cluster.start(name);
    await member(cluster, 'promote', String(id));
  }
}

/** The leader goes first, and then the oldest node. */
async function shrink(cluster: Cluster): Promise<void> {
  while (cluster.nodes.length > 3) {
    const name = (await cluster.leader()) ?? '';
    await member(cluster, 'remove', name);
    await ended(cluster, name);
    cluster.forgetNode(name);
  }
}

async function move(cluster: Cluster): Promise<void> {
  for (const { name } of cluster.nodes) {
    await cluster.stop(name);
    await cluster.moveNode(name);
    await cluster.start(name);
    await cluster.waitUntilReady();
  }
}

/** A removed node stops by itself. */
async function ended(cluster: Cluster, name: string): Promise<void> {
  const { process: removed } = cluster.node(name);
  if (removed.state === 'stopped') return;
  await new Promise<void>((resolve, reject) => {
    const timer = setTimeout(
      () => reject(new Error(`${name} was removed, and still runs`)),
      20_000,
    );
    removed.onExit(() => {
      clearTimeout(timer);
      resolve();
    });
  });
}
