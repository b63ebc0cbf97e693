/** Starts and launches the instances of a plan. Nothing here terminates one. */
import type { Cluster } from './cluster.js';
import type { Instance } from './ec2.js';
import { explainEnds, findEnds, InstancesEnded } from './ended-instances.js';
import type { Host } from './plan.js';
import { BOOT_MS_MAX, explainSsh } from './ssh-failure.js';
import { STILL_COSTS, until, waitFor } from './terminal.js';

const AGAIN = 'The instances are still changing their state. Run the same command again.';
const SSH_MINUTES_MAX = 5;

/**
 * Makes the stack match the plan, and resolves when ssh reaches each instance that exists.
 * Returns the hosts without one.
 */
export async function startHosts(cluster: Cluster): Promise<Host[]> {
  const { ec2, plan } = cluster;
  await cluster.prepareStack();
  const instances = await listSettled(cluster);
  const stopped = instances.filter(({ state }) => state === 'stopped');
  if (stopped.length > 0) {
    console.log(`Starting ${stopped.length} stopped instances ...`);
    for (const instance of stopped) await ec2.start(instance);
  }
  const missing = plan.hosts.filter((host) => cluster.instanceOf(host) === undefined);
  await waitForHosts(
    cluster,
    plan.hosts.filter((host) => !missing.includes(host)),
    stopped,
  );
  return missing;
}

/** Until an instance has ended, it keeps its address and its vCPUs. Until it has stopped, it cannot start. */
async function listSettled(cluster: Cluster): Promise<readonly Instance[]> {
  const look = async () => {
    const all = await cluster.refresh();
    return all.some(({ state }) => state === 'shutting-down' || state === 'stopping') ? null : all;
  };
  return (
    (await look()) ??
    waitFor('EC2 to end or stop instances, which can take minutes', until(10, AGAIN, look))
  );
}

/** Launches these hosts, which must be all without an instance. Resolves when ssh reaches each host of the plan. */
export async function launchHosts(cluster: Cluster, hosts: readonly Host[]): Promise<void> {
  const { ec2, plan } = cluster;
  for (const host of hosts) {
    // If EC2 ends an instance at its launch, the next host may get its address. Nothing is installed with it by then.
    if (plan.hosts.some((other) => other !== host && other.address === host.address))
      delete host.address;
    const token = `${plan.id}-${host.name}-${host.instanceId ?? 'first'}`;
    const { id, address } = await ec2.launch({ ...host, type: plan.type, token });
    host.instanceId = id;
    // A repeated launch may return an instance that has ended meanwhile, and has no address any more.
    host.address ??= address;
    cluster.save();
    console.log(`Launched ${host.name}: ${id}, ${host.address}`);
  }
  if (hosts.length === 0) return;
  console.log('Waiting for the instances to boot, which can take two minutes ...');
  await waitForHosts(cluster, plan.hosts);
}

/**
 * Lists the instances again. Throws `InstancesEnded` if EC2 has ended or stopped that of one of these hosts.
 * `started`: the instances that this command has started, as EC2 listed them before.
 */
export async function refuseEnded(
  cluster: Cluster,
  hosts: readonly Host[],
  started: readonly Instance[] = [],
): Promise<void> {
  const ends = findEnds(hosts, await cluster.refresh(), started);
  if (ends.length === 0) return;
  throw new InstancesEnded(explainEnds(ends, hosts, cluster.plan.hasServed, cluster.ec2.region));
}

async function waitForHosts(
  cluster: Cluster,
  hosts: readonly Host[],
  started: readonly Instance[] = [],
): Promise<void> {
  const runs = (host: Host): boolean => {
    const instance = cluster.instanceOf(host);
    return instance?.state === 'running' && instance.publicAddress !== null;
  };
  const allRun = () => hosts.every(runs);
  const askEc2 = () => refuseEnded(cluster, hosts, started);
  const running = until(10, AGAIN, async () => {
    if (!allRun()) await askEc2();
    return allRun();
  });
  await waitFor('EC2 to start the instances', running);
  await waitFor('the instances to boot and answer ssh', waitForSsh(cluster, allRun, askEc2));
}

/** A blocked port looks like a boot. So this advises only when no boot explains the wait. */
async function waitForSsh(
  cluster: Cluster,
  allRun: () => boolean,
  askEc2: () => Promise<void>,
): Promise<void> {
  const startedAt = performance.now();
  let hasAdvised = false;
  let complaint = AGAIN;
  const allAnswer = async (): Promise<boolean> => {
    const { failures, othersAnswer } = await cluster.trySsh();
    // `trySsh` skips an instance that the last list has missed.
    if (failures.length === 0 && allRun()) return true;
    await askEc2();

    const waitedMs = performance.now() - startedAt;
    if (failures.length === 0 || waitedMs < BOOT_MS_MAX) return false;
    complaint = explainSsh(failures, othersAnswer, cluster.plan, waitedMs);
    if (!hasAdvised)
      console.error(
        `${complaint}\nThis command waits up to ${SSH_MINUTES_MAX} minutes in all. Ctrl+C is safe.\n${STILL_COSTS}`,
      );
    hasAdvised = true;
    return false;
  };
  await until(SSH_MINUTES_MAX, () => complaint, allAnswer);
}
