/**
 * The maintenance commands of relevo-aws: `upgrade`, `backup` and `restore`. Scripts on the hosts (../instance/) do the work.
 * These commands run them on the right hosts in a safe order, and update the stack, so that future instances match.
 */
import { prepareArtefact, upload } from './artefact.js';
import { findLeader, RELEVO, waitUntilHealthy } from './cluster.js';
import { findCommandHost, isProxy, listRunningHosts, isNode, runOn } from './hosts.js';
import { requireBucket, updateHostParameters } from './stack.js';
import { confirm, OperatorError } from './io.js';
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

/** Stops all nodes, restores the backup on one, and starts the others empty. The proxies keep running. */
export async function restore(
  io: OperatorIo,
  cluster: string,
  url: string,
  yes: boolean,
): Promise<void> {
  if (!/^s3:\/\/[\w./:=+-]+\.jsonl\.gz$/.test(url))
    throw new OperatorError(`${url}: expected s3://….jsonl.gz`);
  await confirm(io, `Stop ${cluster}, and replace its data with ${url}?`, yes);
  const nodes = (await listRunningHosts(io, cluster)).filter(isNode);
  if (nodes.length === 0) throw new OperatorError('no node is running, but a restore needs them');
  for (const node of nodes) await runOn(io, node, 'systemctl stop relevo-node');
  // The restore comes first, so that all nodes keep their data if it fails.
  for (const node of nodes) {
    const line = `${SCRIPTS}/restore.sh ${node === nodes[0] ? url : '--join'}`;
    io.print((await runOn(io, node, line, SCRIPT_MS_MAX)).trimEnd());
  }
  for (const node of nodes) await runOn(io, node, 'systemctl start --no-block relevo-node');
  await waitUntilHealthy(io, cluster, nodes.length, HEALTHY_MS_MAX);
  io.print(`restored; the old data is still on each volume, in before-restore-…`);
}
