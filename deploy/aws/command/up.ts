/**
 * `up` and `replace`: the steps of docs/ec2.md. Each step does only what the plan still lacks. None terminates an instance,
 * and none installs on a host again.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { Cloud } from './cloud.js';
import { Cluster, KEY_FILE } from './cluster.js';
import { createPlan, findMissing, nodesOf, readPlan, savePlan, type Host } from './plan.js';
import { describePrice } from './price.js';
import { COMMAND, confirm, Failure, must, run, until } from './terminal.js';

export interface UpOptions {
  readonly nodes?: string;
  readonly type?: string;
  readonly yes?: true;
}

const NEXT_COMMANDS = [
  ['ssh client relevo get greeting', 'read the key'],
  ['terminate-leader', 'terminate the leader while the client writes'],
  ['files', 'compare keys.txt of the nodes'],
  ['replace', 'launch a new instance for each lost one'],
  ['dashboard', 'open a tunnel to the dashboard'],
  ['down', 'remove everything; until then, it costs money'],
] as const;

/** Makes the cluster, finishes it, or starts its stopped instances. A lost host of a cluster that has served stays lost. */
export async function up(cloud: Cloud, options: UpOptions): Promise<void> {
  const cluster = await openOrPlan(cloud, options);
  await bringUp(cluster, !cluster.plan.hasServed).catch((error: unknown) => {
    if (
      error instanceof Failure &&
      cluster.plan.hosts.some((host) => host.instanceId !== undefined)
    )
      error.message += `\nThe instances cost money until you run: ${COMMAND} down`;
    throw error;
  });
  console.log('\nNext:');
  for (const [words, what] of NEXT_COMMANDS) console.log(`  ${COMMAND} ${words.padEnd(32)}${what}`);
}

export async function replace(cloud: Cloud): Promise<void> {
  const cluster = await Cluster.open(cloud);
  cluster.requireFinished();
  await bringUp(cluster, true);
}

async function bringUp(cluster: Cluster, launchesMissing: boolean): Promise<void> {
  const { cloud, plan } = cluster;
  // This comes before the launch, so that a failed build costs nothing.
  const artefact = await buildArtefact(cloud.folder);
  const lost = await launchHosts(cluster, launchesMissing);
  const hosts = plan.hosts.filter((host) => !lost.includes(host));
  console.log('Waiting for ssh ...');
  await Promise.all(hosts.map((host) => waitForSsh(cluster, host)));
  await installHosts(
    cluster,
    hosts.filter((host) => host.installedOn !== host.instanceId),
    artefact,
  );
  if (lost.length > 0) {
    const names = lost.map(({ name }) => name).join(' and ');
    throw new Failure(`The other hosts run, but ${names} has no instance. Run: ${COMMAND} replace`);
  }
  const doctor = `The cluster is not healthy. To see why, run: ${COMMAND} ssh client relevo doctor`;
  await until(2, doctor, () => isHealthy(cluster));
  if (!plan.hasServed) {
    const answer = await cluster.must('client', 'relevo set greeting hello');
    console.log(`relevo set greeting hello: ${answer.trim()}`);
    plan.hasServed = true;
    savePlan(cloud.folder, plan);
  }
  console.log(`The cluster ${cloud.label} is healthy, with ${nodesOf(plan).length} nodes.`);
}

/** Returns the cluster that exists. Otherwise it says the price, asks, and saves a new plan and key. */
export async function openOrPlan(cloud: Cloud, options: UpOptions): Promise<Cluster> {
  const { folder, label } = cloud;
  if (await cloud.hasStack()) {
    const plan = readPlan(folder);
    if (plan === null) {
      throw new Failure(
        `The stack ${label} exists, but its key is not in ${folder}. Use the machine that made it, or choose another --name.`,
      );
    }
    const { type = plan.type, nodes = nodesOf(plan).length } = options;
    if (type === plan.type && Number(nodes) === nodesOf(plan).length)
      return new Cluster(cloud, plan);
    throw new Failure(
      `The cluster ${label} has ${nodesOf(plan).length} nodes of the type ${plan.type}. For another one, first run: ${COMMAND} down`,
    );
  }
  const nodeCount = Number(options.nodes ?? 3);
  const type = options.type ?? (await cloud.chooseType(nodeCount + 2));
  const plan = createPlan(nodeCount, type, await cloud.findSubnets(type));
  console.log(
    `${label}: ${nodeCount} nodes in three zones, a proxy and a client.\n${describePrice(plan)}`,
  );
  if (options.yes !== true) await confirm('Launch them?');
  console.log(
    `They cost money until \`${COMMAND} down\`, also after Ctrl+C. To continue then, run \`up\` again.`,
  );
  // Without a stack there are no instances, so these files belong to a cluster that is gone.
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const key = ['-q', '-t', 'ed25519', '-N', '', '-C', 'relevo', '-f', join(folder, KEY_FILE)];
  await must('Making the ssh key', 'ssh-keygen', key);
  savePlan(folder, plan);
  return new Cluster(cloud, plan);
}

/** Resolves when the instances run. Returns the hosts that it has left without one. */
export async function launchHosts(cluster: Cluster, launchesMissing: boolean): Promise<Host[]> {
  const { cloud, plan } = cluster;
  await cloud.prepareStack(readFileSync(join(cloud.folder, `${KEY_FILE}.pub`), 'utf8').trim());
  const again = 'The instances are still changing their state. Run the same command again.';
  // Until an instance has ended, it keeps its address and its vCPUs. Until it has stopped, it cannot start.
  const instances = await until(10, again, async () => {
    const all = await cluster.refresh();
    const ending = all.filter(({ state }) => state === 'shutting-down' || state === 'stopping');
    return ending.length === 0 && all;
  });
  const stopped = instances.filter(({ state }) => state === 'stopped').map(({ id }) => id);
  if (stopped.length > 0) {
    console.log(`Starting ${stopped.length} stopped instances ...`);
    await cloud.start(stopped);
  }
  const missing = findMissing(plan, instances);
  for (const host of launchesMissing ? missing : []) {
    const token = `${plan.id}-${host.name}-${host.instanceId ?? 'first'}`;
    const { id, address } = await cloud.launch({ ...host, type: plan.type, token });
    [host.instanceId, host.address] = [id, address];
    savePlan(cloud.folder, plan);
    console.log(`Launched ${host.name}: ${id}, ${address}`);
  }
  const lost = launchesMissing ? [] : missing;
  await until(10, again, async () => {
    await cluster.refresh();
    return plan.hosts.every((host) => {
      const instance = cluster.instanceOf(host);
      if (instance?.state === 'shutting-down') {
        throw new Failure(
          `AWS is terminating ${host.name} (${instance.id}); the console says why. An account for a course may allow only nine instances.`,
        );
      }
      return (
        lost.includes(host) || (instance?.state === 'running' && instance.publicAddress !== null)
      );
    });
  });
  return lost;
}

async function isHealthy(cluster: Cluster): Promise<boolean> {
  return (await cluster.run('client', 'relevo cluster')).status === 0;
}

async function waitForSsh(cluster: Cluster, { name }: Host): Promise<void> {
  const complaint =
    `ssh does not reach ${name}. Your network may block port 22, or use another address for it. ` +
    `You can name the addresses, as in: ${COMMAND} up --from 203.0.113.0/24`;
  await until(5, complaint, async () => {
    return (await run('ssh', [...cluster.sshOptions, name, 'true'])).status === 0;
  });
}

/** Returns the package for the hosts. A cluster keeps its first one, so that a new host gets the release of the others. */
async function buildArtefact(folder: string): Promise<string> {
  const find = () => readdirSync(folder).find((name) => name.endsWith('.tgz.sha256'));
  if (find() === undefined) {
    console.log('Building the artefact ...');
    const words = ['tools/package/pack.js', '--no-types', '--out', folder];
    await must('The build', process.execPath, words);
  }
  return join(folder, find()?.replace(/\.sha256$/, '') ?? '');
}

async function installHosts(cluster: Cluster, hosts: readonly Host[], artefact: string) {
  const { cloud, plan } = cluster;
  const nodes = nodesOf(plan);
  const certificates = await makeCertificates(cluster);
  const install = async (host: Host): Promise<void> => {
    const { name, role } = host;
    const folder = join(
      certificates,
      { node: 'nodes', proxy: 'proxies', client: 'clients' }[role],
      name,
    );
    const files = [artefact, `${artefact}.sha256`, 'deploy/aws/instance/install.sh', folder];
    await must(`The copy to ${name}`, 'scp', [...cluster.sshOptions, '-r', ...files, `${name}:`]);
    const targets = role === 'client' ? plan.hosts.filter((each) => each.role === 'proxy') : nodes;
    const addresses = targets.map(({ address }) => address).join();
    const nodeRole = plan.hasServed ? 'follower --join' : host === nodes[0] ? 'leader' : 'follower';
    const words = `${role === 'node' ? nodeRole : role} ${addresses} --certificates ${name}`;
    await cluster.must(name, `sudo bash install.sh ${words} && rm -r ${name}`);
    console.log(`Installed ${name}.`);
  };
  // All installations must have ended before a failure ends this program, or the next run would meet them.
  const results = await Promise.allSettled(hosts.map(install));
  for (const result of results) if (result.status === 'rejected') throw result.reason;
  for (const host of hosts) {
    // The others refuse a node with a new disk, because it has forgotten its votes. It must become a member again.
    const isNewDisk = host.role === 'node' && host.installedOn !== undefined;
    // The cluster is healthy if an interrupted run has done that already.
    if (isNewDisk && !(await isHealthy(cluster))) {
      await cluster.must('client', `relevo member replace ${nodes.indexOf(host) + 1}`);
      console.log(`${host.name} has the data, and is a voter again.`);
    }
    host.installedOn = host.instanceId ?? '';
    savePlan(cloud.folder, plan);
  }
}

/** Returns their folder. The addresses of the hosts never change, so the certificates are made once. */
async function makeCertificates({ cloud, plan }: Cluster): Promise<string> {
  const folder = join(cloud.folder, 'certificates');
  if (existsSync(join(folder, 'clients', 'client'))) return folder;
  const nodes = nodesOf(plan).map(({ name, address }, at) => `${at + 1}=${name}@${address}`);
  const proxy = plan.hosts.find(({ role }) => role === 'proxy');
  await must('Making the certificates', process.execPath, [
    ...['dist/services/client/main.js', 'certs', folder, '--days', '365', '--clients', 'client'],
    ...['--proxies', `proxy@${proxy?.address}`, '--nodes', nodes.join()],
  ]);
  return folder;
}
