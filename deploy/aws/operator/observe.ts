/** The commands that only observe: status, the leader, files, logs and a shell. */
import { CLUSTER_ANSWERS, leaderOf, RELEVO } from './cluster.js';
import { consoleOf, hostNamed, hostsOf, runOn } from './hosts.js';
import type { World } from './io.js';

export async function status(world: World, cluster: string): Promise<void> {
  for (const { name, instanceId, state, zone, address, type } of await hostsOf(world, cluster)) {
    world.say([name, instanceId, state, zone, address, type].join('\t'));
  }
  const console = await consoleOf(world, cluster);
  world.say((await runOn(world, console, `${RELEVO} cluster || ${CLUSTER_ANSWERS}`)).trimEnd());
}

export async function leader(world: World, cluster: string): Promise<void> {
  world.say(await leaderOf(world, cluster));
}

/** Run Command returns at most 24,000 characters, so a long keys.txt is cut. */
const INSPECT = [
  'set -e',
  'cd /var/lib/relevo/data',
  'head -c 12000 keys.txt',
  `[ "$(wc -c <keys.txt)" -le 12000 ] || printf '\\n(cut here; the whole file is %s/keys.txt)\\n' "$PWD"`,
  'echo',
  'sha256sum keys.txt',
  'echo',
  `${RELEVO} inspect /var/lib/relevo/data`,
].join('\n');

export async function inspect(world: World, cluster: string, name: string): Promise<void> {
  const host = await hostNamed(world, cluster, name);
  world.say((await runOn(world, host, INSPECT)).trimEnd());
}

export async function logs(
  world: World,
  cluster: string,
  name: string,
  follow: boolean,
): Promise<number> {
  const more = follow ? ['--follow'] : [];
  return world.terminal([
    'logs',
    'tail',
    `/relevo/${cluster}`,
    '--log-stream-names',
    name,
    '--since',
    '15m',
    '--format',
    'short',
    ...more,
  ]);
}

export async function shell(world: World, cluster: string, name: string): Promise<number> {
  const { instanceId } = await hostNamed(world, cluster, name);
  return world.terminal(['ssm', 'start-session', '--target', instanceId]);
}
