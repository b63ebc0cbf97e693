/** Deletes the hosts, or the whole cluster, and says what remains and what that costs. */
import { clusterStackName, dataStackName } from '../lib/plan.js';
import { listed, remainsOf } from './retained-data.js';
import { removeDataStack, removeHosts } from './stack-removal.js';
import { isDefunct, settled } from './stack.js';
import { commandFor, Complaint } from './io.js';
import type { World } from './io.js';

/** Keeps the data. Rejects with a Complaint if a stack cannot be deleted. */
export async function destroyHosts(world: World, cluster: string, yes: boolean): Promise<void> {
  const stack = clusterStackName({ cluster });
  const question = `Delete all hosts of ${cluster} (stack ${stack}) and their logs? The data remains.`;
  if (!yes && !(await world.agrees(question)))
    throw new Complaint('cancelled; nothing was changed');
  try {
    await removeHosts(world, cluster);
    const data = await settled(world, dataStackName({ cluster }));
    if (data !== null && isDefunct(data)) await removeDataStack(world, cluster);
  } finally {
    await sayWhatRemains(world, cluster);
  }
}

/** Deletes the volumes, the backups and the parameters too. */
export async function destroyAll(world: World, cluster: string, yes: boolean): Promise<void> {
  const before = await remainsOf(world, cluster);
  if (before.length > 0) world.say(`The data of ${cluster}:\n${listed(before)}`);
  const question = `Delete the hosts of ${cluster}, ALL ITS DATA and all its backups? You cannot undo this.`;
  if (!yes && !(await world.agrees(question)))
    throw new Complaint('cancelled; nothing was changed');
  try {
    await removeHosts(world, cluster);
    await removeDataStack(world, cluster);
    // List them again, because a host may have written a backup since.
    for (const remainder of await remainsOf(world, cluster)) await remainder.delete();
  } finally {
    await sayWhatRemains(world, cluster);
  }
}

async function sayWhatRemains(world: World, cluster: string): Promise<void> {
  const remains = await remainsOf(world, cluster);
  if (remains.length === 0) {
    world.say(`No data of ${cluster} remains in this region.`);
    return;
  }
  world.say(`This data of ${cluster} remains:\n${listed(remains)}`);
  world.say(`To delete it too: ${commandFor(cluster, 'destroy --data')}`);
}
