/**
 * Two of three nodes and their disks are gone, under load. The commands of the runbook, as printed, make a new cluster
 * from the third: does it serve every acknowledged write that had reached this node?
 */
import { readdirSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Cluster, ClusterNode } from '#tools/cluster/index.js';
import { nodeThatIs, procedure, type World } from '../faults/fault.js';
import { REPOSITORY } from '../repository.js';
import { relevo } from './operator.js';

const RUNBOOK = join(REPOSITORY, 'docs/runbooks.md');
/** The directory in the commands of the runbook. */
const PRINTED_DIRECTORY = '/var/lib/relevo/data';
const LOAD_MS = 8_000;
/** From the first command of the runbook until the data is served again. */
const SERVED_MS_MAX = 300_000;

export const loseMajority = procedure(async (world) => {
  const { system, load, problems } = world;
  const { cluster } = system;
  await pause(LOAD_MS);
  const survivor = await destroyAllButOneFollower(world);
  const began = performance.now();
  let held: ReadonlySet<string> = new Set();
  for (const line of printedCommands()) {
    await carryOut(cluster, survivor, line);
    if (held.size === 0) held = keysInFiles(survivor.dataDirectory);
  }
  if (held.size === 0) problems.push(`the files of ${survivor.name} contain no key of the load`);
  const unreached = load.excuse(
    ({ action }) =>
      action.kind === 'put' && action.subject.startsWith('once-') && !held.has(action.subject),
  );
  // The files do not show which writes to shared keys had reached the node.
  load.excuse(({ action }) => !action.subject.startsWith('once-'));
  for (const proxy of system.proxies) {
    await proxy.stop();
    await proxy.start();
  }
  const client = await cluster.connect();
  await client.range({ prefix: 'once-' });
  await client.close();
  const servedMs = Math.round(performance.now() - began);
  if (servedMs > SERVED_MS_MAX) problems.push(`the data was served only after ${servedMs} ms`);
  await cluster.waitUntilReady();
  return `${unreached} acknowledged puts had not reached ${survivor.name}; served again after ${servedMs} ms`;
});

async function destroyAllButOneFollower({ system, load }: World): Promise<ClusterNode> {
  const survivor = system.cluster.node((await nodeThatIs('follower', system)).name);
  const lost = system.cluster.nodes.filter((node) => node !== survivor);
  await Promise.all(lost.map(({ process }) => process.kill()));
  for (const { dataDirectory } of lost) await rm(dataDirectory, { recursive: true });
  await load.stop();
  return survivor;
}

/** The lines of all blocks of commands in the section "Quorum lost". */
function printedCommands(): readonly string[] {
  const sections = readFileSync(RUNBOOK, 'utf8').split(/^## /m);
  const section = sections.find((text) => text.startsWith('Quorum lost\n'));
  if (section === undefined) throw new Error(`${RUNBOOK} has no section "Quorum lost"`);
  const blocks = section.matchAll(/^ *```sh\n([^]*?)^ *```$/gm);
  const lines = [...blocks].flatMap(([, block = '']) => block.split('\n'));
  return lines.map((line) => line.trim()).filter((line) => line !== '');
}

async function carryOut(cluster: Cluster, { name, dataDirectory }: ClusterNode, line: string) {
  const [program, ...args] = line.replace(/^sudo -u relevo /, '').split(/ +/);
  const actual: Record<string, string> = {
    [PRINTED_DIRECTORY]: dataDirectory,
    $NODES: cluster.environment.RELEVO_NODES,
  };
  if (line === 'sudo systemctl stop relevo-node') await cluster.stop(name);
  else if (line === 'sudo systemctl start relevo-node') await cluster.start(name);
  else if (/^sudo bash install\.sh follower .*--replace-data/.test(line)) {
    for (const node of cluster.nodes) if (node.name !== name) await cluster.start(node.name);
  } else if (program !== 'relevo') throw new Error(`the runbook has an unknown command: ${line}`);
  else await relevo(args.map((arg) => actual[arg] ?? arg));
}

/** Reads the files as text, because the code that recovers them is under test. */
function keysInFiles(directory: string): ReadonlySet<string> {
  const files = ['snapshots', 'log'].flatMap((folder) =>
    readdirSync(join(directory, folder)).map((name) => join(directory, folder, name)),
  );
  const puts = /once-\d+\.\d+/g;
  return new Set(files.flatMap((file) => readFileSync(file, 'latin1').match(puts) ?? []));
}
