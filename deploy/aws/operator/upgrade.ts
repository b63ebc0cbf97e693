/** Upgrades, backups and restores. */
import { restoredNamePath } from '../lib/plan.js';
import { artefact, upload } from './artefact.js';
import { leaderOf, RELEVO, untilWhole } from './cluster.js';
import { consoleOf, hostsOf, isNode, runOn } from './hosts.js';
import type { RunningHost } from './hosts.js';
import { bucketOf, changeHosts } from './stack.js';
import { Complaint } from './io.js';
import type { World } from './io.js';

const UPGRADE_MS_MAX = 600_000;
const WHOLE_MS_MAX = 600_000;
const INSTANCE = '/opt/relevo/current/instance';

const running = async (world: World, cluster: string): Promise<readonly RunningHost[]> => {
  const hosts = await hostsOf(world, cluster);
  return hosts.filter(({ state }) => state === 'running');
};

/**
 * Upgrades the followers, then the leader after a transfer, then the proxies and the other hosts. Before each host, all
 * nodes must be healthy. A host that fails rolls itself back, and the upgrade stops.
 */
export async function upgrade(
  world: World,
  cluster: string,
  options: { readonly artefact: string | undefined; readonly isBack: boolean },
): Promise<void> {
  const made = options.isBack ? null : await artefact(world, options.artefact);
  let line = `${INSTANCE}/install.sh roll-back`;
  if (made !== null) {
    const bucket = await bucketOf(world, cluster);
    await upload(world, bucket, made);
    line = `${INSTANCE}/install.sh upgrade --artefact s3://${bucket}/${made.key} --sha256 ${made.sha256}`;
  }
  const hosts = await running(world, cluster);
  const nodes = hosts.filter(isNode);
  const last = await leaderOf(world, cluster);
  const ordered = [
    ...nodes.filter(({ name }) => name !== last),
    ...nodes.filter(({ name }) => name === last),
    ...hosts.filter((host) => !isNode(host)),
  ];
  for (const host of ordered) {
    await untilWhole(world, cluster, nodes.length, WHOLE_MS_MAX);
    if (host.name === last && nodes.length > 1) {
      const console = await consoleOf(world, cluster);
      await runOn(world, console, `${RELEVO} transfer`);
    }
    world.say((await runOn(world, host, line, UPGRADE_MS_MAX)).trimEnd());
  }
  if (made === null) {
    world.say(
      'rolled back. New instances would still start the newer release; to change this, run deploy --artefact FILE',
    );
    return;
  }
  await changeHosts(world, cluster, { ArtefactKey: made.key, ArtefactSha256: made.sha256 });
  world.say('new instances will also start this release');
}

export async function backup(world: World, cluster: string): Promise<void> {
  const proxy = (await running(world, cluster)).find(({ name }) => name.startsWith('proxy-'));
  if (proxy === undefined) throw new Complaint('no proxy is running, but a backup needs one');
  world.say((await runOn(world, proxy, `${INSTANCE}/backup.sh`, UPGRADE_MS_MAX)).trimEnd());
}

/** Stops all hosts, restores the backup on each node under a new cluster name, and starts all hosts. */
export async function restore(
  world: World,
  cluster: string,
  url: string,
  name: string,
  yes: boolean,
): Promise<void> {
  if (!/^s3:\/\/\S+\.jsonl\.gz$/.test(url)) throw new Complaint(`${url}: expected s3://….jsonl.gz`);
  if (!/^[a-z][a-z0-9-]{0,30}$/.test(name))
    throw new Complaint(
      `${name} is not a valid cluster name; use lower-case letters, digits and dashes`,
    );
  const question = `Stop ${cluster}, and replace its data with ${url}, under the new name ${name}?`;
  if (!yes && !(await world.agrees(question)))
    throw new Complaint('cancelled; nothing was changed');
  const hosts = await running(world, cluster);
  const nodes = hosts.filter(isNode);
  const proxies = hosts.filter((host) => host.name.startsWith('proxy-'));
  for (const proxy of proxies) await runOn(world, proxy, 'systemctl stop relevo-proxy');
  for (const node of nodes) await runOn(world, node, 'systemctl stop relevo-node');
  for (const host of [...nodes, ...proxies]) {
    const line = `${INSTANCE}/restore.sh ${url} ${name}`;
    world.say((await runOn(world, host, line, UPGRADE_MS_MAX)).trimEnd());
  }
  for (const node of nodes) await runOn(world, node, 'systemctl start --no-block relevo-node');
  for (const proxy of proxies) await runOn(world, proxy, 'systemctl start --no-block relevo-proxy');
  await world.aws([
    'ssm',
    'put-parameter',
    '--overwrite',
    '--type',
    'String',
    '--name',
    restoredNamePath({ cluster }),
    '--value',
    name,
  ]);
  await changeHosts(world, cluster, { ClusterName: name });
  await untilWhole(world, cluster, nodes.length, WHOLE_MS_MAX);
  world.say(`restored; the old data is still on each volume, in before-restore-…`);
}
