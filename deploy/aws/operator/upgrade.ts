/**
 * The maintenance commands of relevo-aws: `upgrade`, `backup` and `restore`. Scripts on the hosts (../instance/) do the work.
 * These commands run them on the right hosts in a safe order, and update the stack, so that future instances match.
 */
import { restoredNamePath } from '../lib/plan.js';
import { prepareArtefact, upload } from './artefact.js';
import { findLeader, RELEVO, waitUntilHealthy } from './cluster.js';
import { findCommandHost, isProxy, listRunningHosts, isNode, runOn } from './hosts.js';
import { requireBucket, updateHostParameters } from './stack.js';
import { confirm, OperatorError, putParameter } from './io.js';
import type { OperatorIo } from './io.js';

const SCRIPT_MS_MAX = 600_000;
const HEALTHY_MS_MAX = 600_000;
const SCRIPTS = '/opt/relevo/current/instance';

/**
 * Upgrades the followers, then the leader after a transfer, then the proxies and the other hosts. Before each host, all
 * nodes must be healthy. A host that fails rolls itself back, and the upgrade stops.
 */
export async function upgrade(
  io: OperatorIo,
  cluster: string,
  options: { readonly artefact: string | undefined; readonly isRollback: boolean },
): Promise<void> {
  const release = options.isRollback ? null : await prepareArtefact(io, options.artefact);
  let line = `${SCRIPTS}/install.sh roll-back`;
  if (release !== null) {
    const bucket = await requireBucket(io, cluster);
    await upload(io, bucket, release);
    line = `${SCRIPTS}/install.sh upgrade --artefact s3://${bucket}/${release.key} --sha256 ${release.sha256}`;
  }
  const hosts = await listRunningHosts(io, cluster);
  const nodes = hosts.filter(isNode);
  const leader = await findLeader(io, cluster);
  const ordered = [
    ...nodes.filter(({ name }) => name !== leader),
    ...nodes.filter(({ name }) => name === leader),
    ...hosts.filter((host) => !isNode(host)),
  ];
  for (const host of ordered) {
    await waitUntilHealthy(io, cluster, nodes.length, HEALTHY_MS_MAX);
    if (host.name === leader && nodes.length > 1) {
      const commandHost = await findCommandHost(io, cluster);
      await runOn(io, commandHost, `${RELEVO} transfer`);
    }
    io.print((await runOn(io, host, line, SCRIPT_MS_MAX)).trimEnd());
  }
  if (release === null) {
    io.print(
      'rolled back. New instances would still start the newer release; to change this, run deploy --artefact FILE',
    );
    return;
  }
  await updateHostParameters(io, cluster, {
    ArtefactKey: release.key,
    ArtefactSha256: release.sha256,
  });
  io.print('new instances will also start this release');
}

/** Lets a proxy write a backup to the bucket now, and prints its URL. */
export async function backup(io: OperatorIo, cluster: string): Promise<void> {
  const proxy = (await listRunningHosts(io, cluster)).find(isProxy);
  if (proxy === undefined) throw new OperatorError('no proxy is running, but a backup needs one');
  io.print((await runOn(io, proxy, `${SCRIPTS}/backup.sh`, SCRIPT_MS_MAX)).trimEnd());
}

/** Stops all hosts, restores the backup on each node under a new cluster name, and starts all hosts. */
export async function restore(
  io: OperatorIo,
  cluster: string,
  url: string,
  name: string,
  yes: boolean,
): Promise<void> {
  if (!/^s3:\/\/\S+\.jsonl\.gz$/.test(url))
    throw new OperatorError(`${url}: expected s3://….jsonl.gz`);
  if (!/^[a-z][a-z0-9-]{0,30}$/.test(name))
    throw new OperatorError(
      `${name} is not a valid cluster name; use lower-case letters, digits and dashes`,
    );
  const question = `Stop ${cluster}, and replace its data with ${url}, under the new name ${name}?`;
  await confirm(io, question, yes);
  const hosts = await listRunningHosts(io, cluster);
  const nodes = hosts.filter(isNode);
  const proxies = hosts.filter(isProxy);
  for (const proxy of proxies) await runOn(io, proxy, 'systemctl stop relevo-proxy');
  for (const node of nodes) await runOn(io, node, 'systemctl stop relevo-node');
  for (const host of [...nodes, ...proxies]) {
    const line = `${SCRIPTS}/restore.sh ${url} ${name}`;
    io.print((await runOn(io, host, line, SCRIPT_MS_MAX)).trimEnd());
  }
  for (const node of nodes) await runOn(io, node, 'systemctl start --no-block relevo-node');
  for (const proxy of proxies) await runOn(io, proxy, 'systemctl start --no-block relevo-proxy');
  await putParameter(io, restoredNamePath({ cluster }), name);
  await updateHostParameters(io, cluster, { ClusterName: name });
  await waitUntilHealthy(io, cluster, nodes.length, HEALTHY_MS_MAX);
  io.print(`restored; the old data is still on each volume, in before-restore-…`);
}
