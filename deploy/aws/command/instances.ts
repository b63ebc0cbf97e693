/** Starts and launches the instances of a plan. Nothing here terminates one. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from './cluster.js';
import { FILES, type Host } from './plan.js';
import { COMMAND, Failure, run, until } from './terminal.js';

const AGAIN = 'The instances are still changing their state. Run the same command again.';

/** Makes the stack match the plan, and resolves when ssh reaches each instance that exists. Returns the hosts without one. */
export async function startHosts(cluster: Cluster): Promise<Host[]> {
  const { ec2, folder, plan } = cluster;
  await ec2.prepareStack(readFileSync(join(folder, `${FILES.sshKey}.pub`), 'utf8').trim(), plan);
  // Until an instance has ended, it keeps its address and its vCPUs. Until it has stopped, it cannot start.
  const instances = await until(10, AGAIN, async () => {
    const all = await cluster.refresh();
    return all.every(({ state }) => state !== 'shutting-down' && state !== 'stopping') && all;
  });
  const stopped = instances.filter(({ state }) => state === 'stopped').map(({ id }) => id);
  if (stopped.length > 0) {
    console.log(`Starting ${stopped.length} stopped instances ...`);
    await ec2.start(stopped);
  }
  const missing = plan.hosts.filter((host) => cluster.instanceOf(host) === undefined);
  await waitForHosts(
    cluster,
    plan.hosts.filter((host) => !missing.includes(host)),
  );
  return missing;
}

/** Resolves when ssh reaches the new instances. */
export async function launchHosts(cluster: Cluster, hosts: readonly Host[]): Promise<void> {
  const { ec2, plan } = cluster;
  for (const host of hosts) {
    const token = `${plan.id}-${host.name}-${host.instanceId ?? 'first'}`;
    const { id, address } = await ec2.launch({ ...host, type: plan.type, token });
    [host.instanceId, host.address] = [id, address];
    cluster.save();
    console.log(`Launched ${host.name}: ${id}, ${address}`);
  }
  if (hosts.length > 0) console.log('Waiting for ssh ...');
  await waitForHosts(cluster, hosts);
}

async function waitForHosts(cluster: Cluster, hosts: readonly Host[]): Promise<void> {
  const runs = (host: Host): boolean => {
    const instance = cluster.instanceOf(host);
    if (instance?.state === 'shutting-down') {
      throw new Failure(
        `AWS is terminating ${host.name} (${instance.id}); the console says why. An account for a course may allow only nine instances.`,
      );
    }
    return instance?.state === 'running' && instance.publicAddress !== null;
  };
  await until(10, AGAIN, async () => {
    if (!hosts.every(runs)) await cluster.refresh();
    return hosts.every(runs);
  });
  await Promise.all(hosts.map((host) => waitForSsh(cluster, host)));
}

async function waitForSsh(cluster: Cluster, { name }: Host): Promise<void> {
  const complaint =
    `ssh does not reach ${name}. If it reaches other hosts, reboot ${name} in the console. Otherwise your network may block port 22, ` +
    `or use another address for it. You can name the addresses, as in: ${COMMAND} up --from 203.0.113.0/24`;
  await until(5, complaint, async () => {
    return (await run('ssh', [...cluster.sshOptions, name, 'true'])).status === 0;
  });
}
