/** The activities of the case `small-host`, as faults of the harness. They need a case with TLS and users. */
import { nodeThatIs, procedure, type Fault, type Role, type World } from '../faults/fault.js';
import type { Machine } from '../hosts/machine.js';
import type { System } from '../systems/system.js';
import { Activity } from './activity.js';
import { hoardMemory, sendHostileRequests } from './attacks.js';
import { killAndRestart, replace, restartAll } from './outages.js';
import { backUp, listEverything, readSlowly, saveEtcdSnapshot } from './reads.js';
import { checkRecovery } from './recovery.js';
import { Scene } from './scene.js';
import { overwriteHotKey, writeLargeValues, writeTinyValues } from './writes.js';

interface Prepared {
  readonly scene: Scene;
  readonly releaseLeases: () => Promise<string[]>;
}

const prepared = new WeakMap<System, Prepared>();

/** These can overlap. */
export const OVERLOADS = {
  'tiny-values': faultOf(writeTinyValues),
  'large-values': faultOf(writeLargeValues),
  'hot-key': faultOf(overwriteHotKey),
  lists: faultOf(listEverything),
  'slow-readers': faultOf(readSlowly),
  backup: faultOf(backUp),
  'etcd-snapshot': faultOf(saveEtcdSnapshot),
  hostile: faultOf(sendHostileRequests),
  hoarding: faultOf(hoardMemory),
  'kill-busy-leader': outageOf('leader', killAndRestart),
  'replace-busy-node': outageOf('follower', replace),
};

/** It must follow the overloads at once. */
export const recover = faultOf(checkRecovery);

/** It ends the recorded load and the leases, so it must be the last fault. */
export const restartFullNodes = faultOf(async (activity) => {
  const { world } = activity;
  world.problems.push(...(await preparedFor(world).releaseLeases()));
  return restartAll(activity);
});

function faultOf(run: (activity: Activity) => Promise<string>): Fault {
  return {
    ...procedure(async (world) => {
      const activity = new Activity(world, preparedFor(world).scene);
      return [await run(activity), ...activity.errors].join('; ');
    }),
    prepare,
  };
}

/** Only one node is away at a time, because the polite clients need a majority. */
function outageOf(role: Role, run: (activity: Activity, node: Machine) => Promise<string>): Fault {
  return {
    holdsMs: [0, 0],
    prepare,
    strike: async (world) => {
      const search = new Activity(world, preparedFor(world).scene);
      const node = await search.retry(() => nodeThatIs(role, world.system));
      world.budget.storm = false;
      if (!world.budget.take(node)) return null;
      const fault = faultOf((activity) => run(activity, node));
      return fault.strike(world).finally(() => world.budget.release(node));
    },
  };
}

async function prepare(system: System, { keys }: World['row']): Promise<void> {
  if (prepared.has(system)) return;
  const began = performance.now();
  const scene = await Scene.fill(system.cluster, keys);
  console.error(
    `filled: ${scene.keptKeys} keys; ${((performance.now() - began) / 1_000).toFixed(1)} s`,
  );
  prepared.set(system, { scene, releaseLeases: await scene.holdLeases() });
}

function preparedFor({ system }: World): Prepared {
  const found = prepared.get(system);
  if (found === undefined) throw new Error('the store was not filled before the first activity');
  return found;
}
