/**
 * `up`, `replace` and `upgrade`. Each changes the plan, and then does only what the hosts still lack.
 * None terminates an instance.
 *
 * The plan is saved after each step, so the next run continues where an interrupted one has stopped:
 *
 *   a host is    if the plan has                          its next step
 *   planned      no `instanceId`                          `launchHosts`
 *   launched     no `installed`                           `installHosts`
 *   installed    `installed` for its newest instance      `changeHosts`, if it should have something else
 *   changing     also `isChanging`                        that change again, before any other
 *   lost         an `instanceId` whose instance is gone   `launchHosts`; after `hasServed`, only by `replace`
 *   relaunched   `installed` for an earlier instance      `installHosts`, and for a node `rejoin`
 *
 * Two steps concern the whole cluster. `restore` stays in the plan until the first node has the data. `recovery` stays
 * until the cluster is healthy again, and only `replace` continues it.
 */
import { isDeepStrictEqual } from 'node:util';
import { PROGRAM } from '#core/identity/versions.js';
import { waitForArchive } from './backup.js';
import type { Cluster } from './cluster.js';
import type { Ec2 } from './ec2.js';
import { buildRelease, describeInstallation, makeCertificates, matchHost } from './installation.js';
import { InstancesEnded } from './ended-instances.js';
import { launchHosts, refuseEnded, startHosts } from './instances.js';
import {
  findLostNodes,
  isInstalled,
  isLowerVersion,
  namesOf,
  nodesOf,
  type Host,
  type Plan,
} from './plan.js';
import { planCluster, type UpOptions } from './planning.js';
import { isHealthyVoter, readHealth, requireRoot } from './queries.js';
import { chooseSurvivor, recoverFrom } from './recovery.js';
import { describeApp } from './status.js';
import { COMMAND, Failure, until, waitFor, type Consent } from './terminal.js';
import { findLeader } from './terminate-leader.js';

const NEXT_COMMANDS = [
  ['client', 'open the prompt of the client'],
  ['terminate-leader', "cut the leader's power while the client writes"],
  ['files', 'read the data files of the nodes'],
  ['replace', 'launch a new instance for each lost one'],
  ['dashboard', 'open a tunnel to the dashboard'],
  ['down', 'remove everything; until then, it costs money'],
] as const;

/** Makes, finishes, changes or starts the cluster. A lost host of a cluster that has served stays lost. */
export async function up(ec2: Ec2, options: UpOptions): Promise<void> {
  const cluster = await planCluster(ec2, options);
  const { plan } = cluster;
  // This comes before the launch, so that a failed build costs nothing.
  await ensureRelease(cluster);

  const missing = await startHosts(cluster);
  const lost = missing.filter((host) => host.instanceId !== undefined);
  if (plan.hasServed) refuseIfReplaceIsNeeded(cluster, lost);

  await completeHosts(cluster, missing);
  await printNextSteps(cluster);
}

async function printNextSteps(cluster: Cluster): Promise<void> {
  if (cluster.plan.appGroup !== undefined) console.log(`\n${describeApp(cluster)}`);
  console.log('\nNext:');
  for (const [words, what] of NEXT_COMMANDS) console.log(`  ${COMMAND} ${words.padEnd(20)}${what}`);

  const leader = await findLeader(cluster);
  if (leader !== null)
    console.log(
      `\nThe leader is ${leader}. It takes the writes, and the followers take the reads.`,
    );
}

/** Launches and installs a new instance for each terminated one. */
export async function replace(cluster: Cluster, consent: Consent): Promise<void> {
  const { plan } = cluster;
  cluster.requireFinished();
  const missing = await startHosts(cluster);
  if (plan.recovery === undefined) await renewCertificates(cluster);

  const lost = findLostNodes(plan, missing);
  // An interrupted run may have given the data to a new node, without noting that.
  if (needsSurvivor(plan, lost) && (await readHealth(cluster)).state === 'down')
    await chooseSurvivor(cluster, lost, consent);
  if (plan.recovery?.step === 'chosen') await recoverFrom(cluster, plan.recovery.survivor);
  // A missing login must show before a new instance costs money.
  else if (lost.length > 0) await requireRoot(cluster);

  await completeHosts(cluster, missing);
}

/** Whether a recovery must choose the node whose data stays. */
function needsSurvivor(plan: Plan, lost: readonly Host[]): boolean {
  const { recovery } = plan;
  // A new recovery begins if a majority is lost.
  if (recovery === undefined) return 2 * lost.length > nodesOf(plan).length;

  // An unfinished recovery keeps its survivor, unless that node is now lost too.
  return lost.some(({ name }) => name === recovery.survivor);
}

export interface UpgradeOptions {
  readonly allowDowngrade?: true;
}

/**
 * Gives this clone's release and new certificates to one host after the other. New hosts get that release only
 * when all others have it.
 */
export async function upgrade(cluster: Cluster, options: UpgradeOptions): Promise<void> {
  const { folder, plan } = cluster;
  cluster.requireFinished();
  if (plan.protocol !== PROGRAM.protocol) {
    throw new Failure(
      `The cluster speaks version ${plan.protocol} of the protocol, and this clone version ${PROGRAM.protocol}, so they cannot run together. ` +
        'Make a backup, and restore it into a new cluster: see docs/ec2.md#back-up-and-restore',
    );
  }

  const isDowngrade = isLowerVersion(PROGRAM.release, plan.version);
  if (isDowngrade && options.allowDowngrade !== true) {
    throw new Failure(
      `This clone has version ${PROGRAM.release}, which is lower than the cluster's ${plan.version}, so nothing was changed. ` +
        `Update the clone. To go back on purpose, run: ${COMMAND} upgrade --allow-downgrade`,
    );
  }

  const lost = plan.hosts.filter(
    (host) => cluster.instanceOf(host) === undefined || !isInstalled(host),
  );
  refuseIfReplaceIsNeeded(cluster, lost);
  // An instance that was shutting down is gone only now.
  refuseIfReplaceIsNeeded(cluster, await startHosts(cluster));

  const release = await buildRelease(folder);
  if (release === plan.release) console.log('The cluster already has the release of this clone.');
  await makeCertificates(cluster, 'all');

  const raiseVersion = (): void => {
    if (!isDowngrade) plan.version = PROGRAM.release;
  };
  // The higher version counts as soon as one host keeps it. If the first host rolls back, none has it.
  await changeHosts(cluster, () => release, raiseVersion);

  plan.release = release;
  plan.version = PROGRAM.release;
  cluster.save();
  console.log(
    `All hosts have release ${PROGRAM.release} (${release.slice(0, 12)}), and certificates for another year.`,
  );
  await finish(cluster);
}

/**
 * With expired certificates, the running hosts can neither become healthy nor accept a new node.
 * This restarts none of them.
 */
async function renewCertificates(cluster: Cluster): Promise<void> {
  const { hosts } = cluster.plan;
  // A certificate contains the address, which a host gets at its first launch.
  if (hosts.some(({ address }) => address === undefined)) return;
  await makeCertificates(cluster, 'expiring');

  for (const host of hosts) {
    const { installed } = host;
    // `reconcileHosts` later gives a new or changing host its certificates, with all else that it lacks.
    if (
      installed === undefined ||
      !isInstalled(host) ||
      !cluster.isRunning(host) ||
      host.isChanging
    )
      continue;

    const wanted = describeInstallation(cluster, host, installed.release);
    // `rest` is the checksum of all that changes without a restart, which includes the certificates.
    const isUpToDate = wanted.rest === installed.rest;
    const wouldRestart = wanted.settings !== installed.settings;
    if (isUpToDate || wouldRestart) continue;

    console.log(`Updating ${host.name} ...`);
    await matchHost(cluster, host, installed.release);
    noteInstalled(cluster, host, installed.release);
  }
}

function refuseIfReplaceIsNeeded({ plan }: Cluster, lost: readonly Host[]): void {
  if (plan.recovery !== undefined)
    throw new Failure(`A recovery is not finished. Run: ${COMMAND} replace`);
  if (lost.length > 0)
    throw new Failure(`The cluster has lost ${namesOf(lost)}. Run: ${COMMAND} replace`);
}

/** Returns the release for a new host. A new cluster has none, so this builds that of this clone, and saves it. */
async function ensureRelease(cluster: Cluster): Promise<string> {
  cluster.plan.release ??= await buildRelease(cluster.folder);
  cluster.save();
  return cluster.plan.release;
}

/** Launches the missing hosts, and makes all hosts match the plan. */
async function completeHosts(cluster: Cluster, missing: readonly Host[]): Promise<void> {
  await launchHosts(cluster, missing);
  try {
    await reconcileHosts(cluster);
  } catch (error) {
    // If EC2 has ended an instance, the error is only a symptom. If EC2 does not answer, the error is all we know.
    await refuseEnded(cluster, cluster.plan.hosts).catch((cause: unknown) => {
      if (cause instanceof InstancesEnded) throw cause;
    });
    throw error;
  }
}

/** Makes the hosts match the plan. All instances must run. An installed host keeps its release. */
async function reconcileHosts(cluster: Cluster): Promise<void> {
  const { plan } = cluster;
  const release = await ensureRelease(cluster);
  const ownRelease = (host: Host) => host.installed?.release ?? release;
  await makeCertificates(cluster, 'expiring');

  const newHosts = plan.hosts.filter((host) => !isInstalled(host));
  if (newHosts.length > 0) {
    // A new node needs a majority of the others.
    for (const host of plan.hosts)
      if (host.isChanging && isInstalled(host))
        await waitFor(`the update of ${host.name}`, matchHost(cluster, host, ownRelease(host)));
    await installHosts(cluster, newHosts, release);
  }

  await changeHosts(cluster, ownRelease);
  await finish(cluster);
}

async function installHosts(
  cluster: Cluster,
  hosts: readonly Host[],
  release: string,
): Promise<void> {
  // Empty nodes would form an empty cluster, so they come after the restored one.
  const [first] = hosts;
  if (first !== undefined) await restoreIfPlanned(cluster, first, release);

  // No instance is missing any more, so the nodes without their data are the relaunched ones.
  const relaunched = findLostNodes(cluster.plan, /* missing */ []);
  await installInParallel(cluster, hosts, relaunched, release);
  for (const node of relaunched) await rejoin(cluster, node, release);
}

async function restoreIfPlanned(cluster: Cluster, node: Host, release: string): Promise<void> {
  const { plan } = cluster;
  if (plan.restore === undefined) return;

  await waitFor(`the restore on ${node.name}`, matchHost(cluster, node, release));
  console.log(`Restored ${plan.restore.source} on ${node.name}.`);

  plan.restore = undefined;
  plan.isRestored = true;
  noteInstalled(cluster, node, release);
}

async function installInParallel(
  cluster: Cluster,
  hosts: readonly Host[],
  relaunched: readonly Host[],
  release: string,
): Promise<void> {
  const install = async (host: Host): Promise<void> => {
    await matchHost(cluster, host, release);
    if (!relaunched.includes(host)) noteInstalled(cluster, host, release);
    console.log(`Installed ${host.name}.`);
  };

  // All installations must have ended before a failure ends this program, or the next run would meet them.
  const installations = hosts.filter((host) => !isInstalled(host)).map(install);
  const results = await waitFor(
    'the installation of Node.js and Relevo',
    Promise.allSettled(installations),
  );
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}

/**
 * Makes a relaunched node a member again. Only then does it count as installed:
 * 1. The node starts with a new disk. It has forgotten its votes, so the others refuse it.
 * 2. The run is interrupted here.
 * 3. `installed` still names the earlier instance, so the next run knows that the node must rejoin.
 */
async function rejoin(cluster: Cluster, node: Host, release: string): Promise<void> {
  const id = nodesOf(cluster.plan).indexOf(node) + 1;
  // An interrupted run may have done this already. If it has done only a part, `member replace` continues.
  if (!(await isHealthyVoter(cluster, id)))
    await waitFor(
      `${node.name} to get the data`,
      cluster.runOrThrow(cluster.client, `relevo member replace ${id}`),
    );
  noteInstalled(cluster, node, release);
  console.log(`${node.name} has the data, and is a voter again.`);
}

/**
 * Changes one running host at a time, and stops at the first failure. The cluster must be healthy before
 * and after each restart. A host that an earlier run has left unfinished comes first and does not wait,
 * because it may be why the cluster is not healthy. `onChanged` may change the plan after each host's success.
 */
async function changeHosts(
  cluster: Cluster,
  releaseFor: (host: Host) => string,
  onChanged?: () => void,
): Promise<void> {
  const { hosts } = cluster.plan;
  for (const host of new Set([...hosts.filter(({ isChanging }) => isChanging), ...hosts])) {
    const { installed, isChanging = false } = host;
    const wanted = describeInstallation(cluster, host, releaseFor(host));
    if (!isChanging && isDeepStrictEqual(installed, wanted)) continue;

    const restarts =
      installed?.release !== wanted.release || installed.settings !== wanted.settings;
    if (restarts && !isChanging) await waitUntilHealthy(cluster);
    console.log(`Updating ${host.name} ...`);
    host.isChanging = true;
    cluster.save();
    await waitFor(`the update of ${host.name}`, matchHost(cluster, host, wanted.release));
    onChanged?.();
    cluster.save();

    if (restarts) await waitUntilHealthy(cluster);
    noteInstalled(cluster, host, wanted.release);
  }
}

function noteInstalled(cluster: Cluster, host: Host, release: string): void {
  host.installed = describeInstallation(cluster, host, release);
  delete host.isChanging;
  cluster.save();
}

async function waitUntilHealthy(cluster: Cluster): Promise<void> {
  let report = '';
  const complaint = () =>
    `${report}The cluster is not healthy. To see why, run: ${COMMAND} client doctor`;
  const healthy = until(2, complaint, async () => {
    const health = await readHealth(cluster);
    report = health.report;
    return health.state === 'healthy';
  });
  await waitFor('all nodes to be healthy', healthy);
}

async function finish(cluster: Cluster): Promise<void> {
  const { ec2, plan } = cluster;
  await waitUntilHealthy(cluster);
  if (!plan.hasServed && plan.isRestored !== true) {
    const answer = await cluster.runOrThrow(cluster.client, 'relevo set greeting hello');
    console.log(`relevo set greeting hello: ${answer.trim()}`);
  }

  plan.hasServed = true;
  delete plan.recovery;
  cluster.save();
  console.log(`The cluster ${ec2.label} is healthy, with ${nodesOf(plan).length} nodes.`);
  if (plan.archive !== undefined) await waitForArchive(cluster);
}
