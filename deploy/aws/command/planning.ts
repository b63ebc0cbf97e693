/** Turns the options of `up` into a plan. It checks and asks first, and creates nothing at AWS. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeAtomically } from '#runtime/lifecycle/atomic-file.js';
import { checkChoices, mergeChoices, readUserFiles, type ChoiceOptions } from './choices.js';
import { Cluster } from './cluster.js';
import type { Ec2 } from './ec2.js';
import { createPlan, FILES, layOutHosts, nodesOf, proxiesOf, readPlan, type Plan } from './plan.js';
import { describePrice } from './price.js';
import { DEFAULT_TYPES, describeType, fitHosts, readAccount } from './quota.js';
import { COMMAND, confirm, Failure, runOrThrow } from './terminal.js';

export interface UpOptions extends ChoiceOptions {
  readonly nodes?: string;
  readonly proxies?: string;
  readonly type?: string;
  readonly yes?: true;
}

/** Saves the new or changed plan, and returns its cluster. */
export async function planCluster(ec2: Ec2, options: UpOptions): Promise<Cluster> {
  const { folder } = ec2;
  const earlier = await findPlan(ec2);
  if (earlier !== null) refuseOtherCluster(ec2, earlier, options);
  const choices = mergeChoices(earlier ?? {}, options);
  if (options.appGroup !== undefined && options.appGroup !== 'off')
    choices.appGroup = await ec2.findGroup(options.appGroup);
  const files = readUserFiles(choices, earlier === null ? null : folder);
  await checkChoices(choices, files);
  const plan = await (earlier === null ? planNew(ec2, options) : addProxy(ec2, earlier, options));
  writeAtomically(
    { path: join(folder, FILES.settings), text: files.settings },
    { path: join(folder, FILES.archiveEnv), text: files.archiveEnv },
  );
  const cluster = new Cluster(ec2, { ...plan, ...choices });
  cluster.save();
  return cluster;
}

/** Returns null for a new cluster. */
async function findPlan(ec2: Ec2): Promise<Plan | null> {
  const plan = readPlan(ec2.folder);
  if (await ec2.hasStack()) {
    if (plan !== null) return plan;
    throw new Failure(
      `The cluster ${ec2.label} exists, but its key is not in ${ec2.folder}. Use the machine that made it, or choose another --name.`,
    );
  }
  // Instances need the stack. So if the plan has any, it belongs to a cluster that is gone.
  return plan?.hosts.every(({ instanceId }) => instanceId === undefined) === true ? plan : null;
}

function refuseOtherCluster({ label }: Ec2, plan: Plan, options: UpOptions): void {
  const [nodes, proxies] = [nodesOf(plan).length, proxiesOf(plan).length];
  const remedy = `For another cluster, choose another --name, or first run: ${COMMAND} down`;
  if ((options.type ?? plan.type) !== plan.type || Number(options.nodes ?? nodes) !== nodes)
    throw new Failure(
      `The cluster ${label} has ${nodes} nodes of the type ${plan.type}. ${remedy}`,
    );
  if (Number(options.proxies ?? proxies) < proxies)
    throw new Failure(`The cluster ${label} has ${proxies} proxies. ${remedy}`);
  if (options.restore !== undefined && plan.hosts.some(({ installed }) => installed !== undefined))
    throw new Failure(
      `--restore is only for a new cluster, and ${label} has data. To continue with that data, leave out --restore. ${remedy}`,
    );
}

async function planNew(ec2: Ec2, options: UpOptions): Promise<Plan> {
  const { folder, label, region } = ec2;
  const [nodes, proxies] = [Number(options.nodes ?? 3), Number(options.proxies ?? 1)];
  const types =
    options.type === undefined ? DEFAULT_TYPES : [await describeType(region, options.type)];
  const servers = nodes + proxies;
  const subnets = await ec2.findSubnets(types.map(({ name }) => name));
  const offered = types.filter(({ name }) => subnets.has(name));
  const remedy =
    options.type === undefined
      ? `${region} does not offer ${DEFAULT_TYPES[0]?.name} in three zones. Choose another --region, or upgrade the plan.`
      : 'Leave out --type, or upgrade the plan.';
  const { type, count } = fitHosts(
    await readAccount(region),
    offered,
    [servers + 1, servers],
    remedy,
  );
  const hasClient = count > servers;
  const plan = createPlan(
    type,
    layOutHosts({ nodes, proxies, hasClient }, subnets.get(type) ?? []),
  );
  console.log(
    `${label}: ${nodes} nodes in three zones, ${proxies === 1 ? 'a proxy' : 'two proxies'} and ${hasClient ? 'a' : 'no'} client.`,
  );
  if (!hasClient)
    console.log(
      `Your quota allows only ${count} instances, so \`client\` will use relevo on the proxy's host.`,
    );
  console.log(describePrice(plan));
  await confirm('Launch them?', options);
  console.log(
    `They cost money until \`${COMMAND} down\`, also after Ctrl+C. To continue then, run: ${COMMAND} up`,
  );
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const key = ['-q', '-t', 'ed25519', '-N', '', '-C', 'relevo', '-f', join(folder, FILES.sshKey)];
  await runOrThrow('Making the ssh key', 'ssh-keygen', key);
  return plan;
}

/** Returns the plan unchanged, unless `--proxies` asks for a second proxy. */
async function addProxy({ region }: Ec2, plan: Plan, options: UpOptions): Promise<Plan> {
  const proxies = Number(options.proxies ?? 1);
  if (proxies <= proxiesOf(plan).length) return plan;
  fitHosts(await readAccount(region), [await describeType(region, plan.type)], [1]);
  const subnets = [...new Set(plan.hosts.map(({ subnet }) => subnet))];
  const servers = layOutHosts({ nodes: nodesOf(plan).length, proxies, hasClient: false }, subnets);
  const larger = {
    ...plan,
    hosts: plan.hosts.toSpliced(servers.length - 1, 0, ...servers.slice(-1)),
  };
  console.log(describePrice(larger));
  await confirm('Launch a second proxy?', options);
  return larger;
}
