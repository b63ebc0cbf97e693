/** Starts and launches the instances of a plan. Nothing here terminates one. */
import type { Cluster } from './cluster.js';
import type { Host } from './plan.js';
import { BOOT_MS_MAX, explainSsh } from './ssh-failure.js';
import { Failure, STILL_COSTS, until, waitFor } from './terminal.js';

const AGAIN = 'The instances are still changing their state. Run the same command again.';
const SSH_MINUTES_MAX = 5;
const SSH_ADVICE_MS = 30_000;

/**
 * Makes the stack match the plan, and resolves when ssh reaches each instance that exists.
 * Returns the hosts without one.
 */
export async function startHosts(cluster: Cluster): Promise<Host[]> {
  const { ec2, plan } = cluster;
  await cluster.prepareStack();
  // Until an instance has ended, it keeps its address and its vCPUs. Until it has stopped, it cannot start.
  const settled = until(10, AGAIN, async () => {
    const all = await cluster.refresh();
    return all.every(({ state }) => state !== 'shutting-down' && state !== 'stopping') && all;
  });
  const instances = await waitFor('EC2 to end or stop instances, which can take minutes', settled);
  const stopped = instances.filter(({ state }) => state === 'stopped');
  if (stopped.length > 0) {
    console.log(`Starting ${stopped.length} stopped instances ...`);
    for (const instance of stopped) await ec2.start(instance);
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
  if (hosts.length === 0) return;
  console.log('Waiting for the instances to boot, which can take two minutes ...');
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
  const started = until(10, AGAIN, async () => {
    if (!hosts.every(runs)) await cluster.refresh();
    return hosts.every(runs);
  });
  await waitFor('EC2 to start the instances', started);
  await waitFor('the instances to boot and answer ssh', waitForSsh(cluster));
}

/** A blocked port looks like a slow boot. So this names both early, and advises again when no boot explains it. */
async function waitForSsh(cluster: Cluster): Promise<void> {
  const startedAt = performance.now();
  let nextAdviceMs = SSH_ADVICE_MS;
  let complaint = '';
  const allAnswer = async (): Promise<boolean> => {
    const { failures, othersAnswer } = await cluster.trySsh();
    if (failures.length === 0) return true;

    const waitedMs = performance.now() - startedAt;
    complaint = explainSsh(failures, othersAnswer, cluster.plan, waitedMs);
    if (waitedMs >= nextAdviceMs) {
      nextAdviceMs = waitedMs < BOOT_MS_MAX ? BOOT_MS_MAX : Infinity;
      console.error(
        `${complaint}\nThis command waits up to ${SSH_MINUTES_MAX} minutes in all. Ctrl+C is safe.\n${STILL_COSTS}`,
      );
    }
    return false;
  };
  await until(SSH_MINUTES_MAX, () => complaint, allAnswer);
}
