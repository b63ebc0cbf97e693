/**
 * Two of three nodes and their disks are gone, under load. The commands of the runbook, as printed, make a new cluster
 * from the third: does it serve every acknowledged write that had reached this node?
 */
import { readdirSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Cluster, ClusterNode } from '../../tools/cluster/index.js';
import { Load } from '../../tools/cluster/load.js';
import type { LoadRecord } from '../../tools/cluster/load-record.js';
import { judgeReplicas, readReplica, type Verdict } from '../../tools/cluster/verdict.js';
import { member, relevo } from './operator.js';

const RUNBOOK = join(import.meta.dirname, '../../../docs/runbooks/quorum-lost.md');
/** The directory in the commands of the runbook. */
const PRINTED_DIRECTORY = '/var/lib/relevo/data';
const CALLERS = 100;
const WRITES_PER_SECOND = 1_000;
const LOAD_MS = 10_000;
/** Without a majority, the last calls wait this long. */
const CALL_MS_MAX = 5_000;

export interface MajorityLostResult {
  readonly acknowledged: number;
  /** Acknowledged puts that never reached the node that is left. Nobody can bring them back. */
  readonly unreached: number;
  /** Acknowledged puts that are in its files, and that the new cluster does not have. */
  readonly lost: readonly string[];
  readonly verdict: Verdict;
  /** From the first command until all data was read from the new cluster. */
  readonly servedMs: number;
  /** Until it had three members again. */
  readonly completeMs: number;
}

export async function loseMajority(cluster: Cluster): Promise<MajorityLostResult> {
  const record = await loadUntilLoss(cluster);
  const survivor = cluster.nodes.find(({ process }) => process.state === 'running');
  if (survivor === undefined) throw new Error('no node is left');
  const acknowledged = [...record.puts].flatMap(([key, end]) =>
    end === 'acknowledged' ? [key] : [],
  );
  const began = performance.now();
  let held: ReadonlySet<string> = new Set();
  for (const line of printedCommands()) {
    await carryOut(cluster, survivor, line);
    if (held.size === 0) held = keysInFiles(survivor.dataDirectory, record.prefix);
  }
  for (const { name } of cluster.proxies) {
    await cluster.stop(name);
    await cluster.start(name);
  }
  const client = await cluster.connect();
  const { pairs } = await readReplica(client, survivor.name, record.prefix);
  const servedMs = performance.now() - began;
  await client.close();
  for (const node of cluster.nodes.filter((each) => each !== survivor)) await add(cluster, node);
  await cluster.waitUntilReady();
  const completeMs = performance.now() - began;
  return {
    acknowledged: record.writesAcknowledged,
    unreached: acknowledged.filter((key) => !held.has(key)).length,
    lost: acknowledged.filter((key) => held.has(key) && !pairs.has(key)),
    verdict: await judgeReplicas(cluster, record),
    servedMs,
    completeMs,
  };
}

/** The leader is among the nodes that are lost. */
async function loadUntilLoss(cluster: Cluster): Promise<LoadRecord> {
  const clients = await Promise.all(Array.from({ length: 4 }, () => cluster.connect()));
  const load = new Load({
    clients,
    callers: CALLERS,
    writesPerSecond: WRITES_PER_SECOND,
    prefix: 'majority/',
    timeoutMs: CALL_MS_MAX,
  });
  try {
    load.start();
    await pause(LOAD_MS);
    const leader = await cluster.leader();
    const followers = cluster.nodes.filter(({ name }) => name !== leader);
    const lost = cluster.nodes.filter((node) => node !== followers[0]);
    await Promise.all(lost.map(({ name }) => cluster.kill(name)));
    for (const { dataDirectory } of lost) await rm(dataDirectory, { recursive: true });
    return await load.stop();
  } finally {
    await load.stop();
    await Promise.all(clients.map((client) => client.close()));
  }
}

/** The lines of all blocks of commands, without comments. */
function printedCommands(): readonly string[] {
  const blocks = readFileSync(RUNBOOK, 'utf8').matchAll(/^ *```sh\n([^]*?)^ *```$/gm);
  const lines = [...blocks].flatMap(([, block = '']) => block.split('\n'));
  return lines.map((line) => line.replace(/ #.*/, '').trim()).filter((line) => line !== '');
}

async function carryOut(cluster: Cluster, { name, dataDirectory }: ClusterNode, line: string) {
  const [program, ...words] = line.replace(/^sudo -u relevo /, '').split(/ +/);
  if (line === 'sudo systemctl stop relevo-node') await cluster.stop(name);
  else if (line === 'sudo systemctl start relevo-node') await cluster.start(name);
  else if (program !== 'relevo') throw new Error(`the runbook has an unknown command: ${line}`);
  else await relevo(...words.map((word) => (word === PRINTED_DIRECTORY ? dataDirectory : word)));
}

/** Reads the files as text, because the code that recovers them is under test. */
function keysInFiles(directory: string, prefix: string): ReadonlySet<string> {
  const files = ['data', 'log'].flatMap((folder) =>
    readdirSync(join(directory, folder)).map((name) => join(directory, folder, name)),
  );
  const puts = new RegExp(`${prefix}once/\\d+/\\d+`, 'g');
  return new Set(files.flatMap((file) => readFileSync(file, 'latin1').match(puts) ?? []));
}

async function add(cluster: Cluster, { id, name, address }: ClusterNode): Promise<void> {
  await member(cluster, 'add', `${id}=${address}`);
  await cluster.start(name);
  await member(cluster, 'promote', String(id));
}
