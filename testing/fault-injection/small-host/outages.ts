/** Nodes that are killed or replaced under load. Each function returns a text for the report. */
import { rm } from 'node:fs/promises';
import { sumOfMetric } from '../../bench/metrics.js';
import { OPERATOR } from '../hosts/hardware.js';
import type { Machine } from '../hosts/machine.js';
import { member, relevo } from '../procedures/operator.js';
import type { Activity } from './activity.js';
import { verifyKeptKeys } from './reads.js';
import { STEP_MS_MAX } from './scene.js';
import { overwriteHotKey } from './writes.js';

export async function killAndRestart({ scene }: Activity, node: Machine): Promise<string> {
  await node.kill();
  await node.start();
  await scene.cluster.waitUntilReady(STEP_MS_MAX);
  return node.name;
}

/** The node loses its disk. It must catch up with one snapshot while a client writes at full speed. */
export async function replace(activity: Activity, node: Machine): Promise<string> {
  const { system, problems } = activity.world;
  const { cluster } = system;
  const termBefore = await activity.retry(() => system.term());
  await node.kill();
  await rm(cluster.node(node.name).dataDirectory, { recursive: true });
  await node.start();
  let isVoter = false;
  const [written] = await Promise.all([
    overwriteHotKey(activity, () => isVoter),
    activity
      .retry(() => member(cluster, 'replace', node.name, `--wait=${STEP_MS_MAX}ms`))
      .finally(() => (isVoter = true)),
  ]);
  await cluster.waitUntilReady(STEP_MS_MAX);
  const snapshots = await activity.retry(() =>
    sumOfMetric([cluster.node(node.name)], 'relevo_snapshots_installed_total'),
  );
  // A new leader has not kept its log for this node, so it may have to send another snapshot.
  const terms = (await activity.retry(() => system.term())) - termBefore;
  const text = `${node.name} needed ${snapshots} snapshots, with ${terms} new terms and ${written}`;
  if (snapshots > 1 + terms) problems.push(text);
  return text;
}

/** Kills all processes after heavy writes. Each node must start within the same limits, and have all keys. */
export async function restartAll(activity: Activity): Promise<string> {
  const { system, load } = activity.world;
  const { cluster, machines, hardware } = system;
  await overwriteHotKey(activity);
  // Nobody can be served while all processes are down.
  await load.stop();
  await Promise.all(machines.map((machine) => machine.kill()));
  const began = performance.now();
  await Promise.all(machines.map((machine) => machine.start()));
  await cluster.waitUntilReady(STEP_MS_MAX);
  const readyMs = Math.round(performance.now() - began);
  const directory = cluster.nodes[0]?.dataDirectory ?? '';
  await Promise.all([
    relevo(['inspect', directory], 0, hardware.groups.get(OPERATOR)?.launcher),
    ...cluster.nodes.map(async ({ name }) =>
      verifyKeptKeys(activity, await cluster.connectTo(name)),
    ),
  ]);
  return `ready after ${readyMs} ms`;
}
