/** The lesson: the leader's instance is terminated while `relevo probe` writes. */
import { leaderOf, RELEVO, untilWhole } from './cluster.js';
import { begin, consoleOf, finish, hostNamed, hostsOf, isNode } from './hosts.js';
import { Complaint } from './io.js';
import type { World } from './io.js';

const WRITES_BEFORE_MS = 15_000;
const PROBE_MS_MAX = 180_000;
const BACK_MS_MAX = 900_000;
/** With the exit codes 1 and 4, the probe has a result that is worth showing. */
const PROBE = `${RELEVO} probe --seconds 60 || case $? in [14]) ;; *) false ;; esac`;

export async function terminateLeader(world: World, cluster: string, yes: boolean): Promise<void> {
  const name = await leaderOf(world, cluster);
  const host = await hostNamed(world, cluster, name);
  const count = (await hostsOf(world, cluster)).filter(isNode).length;
  const question = `Terminate ${name} (${host.instanceId}), the leader of ${cluster}?`;
  if (!yes && !(await world.agrees(question)))
    throw new Complaint('cancelled; nothing was changed');

  const console = await consoleOf(world, cluster);
  const id = await begin(world, console, PROBE);
  world.say(`${console.name} runs relevo probe for 60 s`);
  await world.sleep(WRITES_BEFORE_MS);
  const begun = world.now();
  await world.aws(['ec2', 'terminate-instances', '--instance-ids', host.instanceId]);
  world.say(`${name} is being terminated`);
  world.say((await finish(world, console, id, PROBE_MS_MAX)).trimEnd());
  world.say(
    `${await leaderOf(world, cluster)} is the new leader; waiting for a new instance of ${name}`,
  );
  await untilBack(world, cluster, name, host.instanceId, BACK_MS_MAX);
  await untilWhole(world, cluster, count, BACK_MS_MAX);
  const seconds = Math.round((world.now() - begun) / 1000);
  world.say(`${name} is back after ${seconds} s, with its volume and its name`);
}

/** Waits for a new instance with the same name. */
async function untilBack(
  world: World,
  cluster: string,
  name: string,
  oldId: string,
  limitMs: number,
): Promise<void> {
  const end = world.now() + limitMs;
  for (;;) {
    const hosts = await hostsOf(world, cluster);
    const isBack = hosts.some(
      (host) => host.name === name && host.instanceId !== oldId && host.state === 'running',
    );
    if (isBack) return;
    if (world.now() > end) throw new Complaint(`${name} is not back after ${limitMs / 1000} s`);
    await world.sleep(5_000);
  }
}
