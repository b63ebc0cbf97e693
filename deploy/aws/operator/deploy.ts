/** Creates a cluster in an account, or updates it. */
import { costOf, HOURS_A_MONTH, PRICES, total } from '../lib/cost.js';
import { clusterStackName, dataStackName, imageOf, restoredNamePath, ZONES } from '../lib/plan.js';
import type { Place, Plan } from '../lib/plan.js';
import type { Templates } from '../lib/resources.js';
import { templatesOf } from '../lib/synthesis.js';
import { artefact, upload } from './artefact.js';
import { giveCertificates, makeCertificates } from './certificates.js';
import { listed, remainsOf } from './retained-data.js';
import { removeDataStack, removeHosts } from './stack-removal.js';
import { bucketOf, deployStack, isDefunct, outputOf, parameterOf, settled } from './stack.js';
import type { Stack } from './stack.js';
import { ask, commandFor, Complaint } from './io.js';
import type { World } from './io.js';

export interface DeployOptions {
  readonly certificates: string;
  readonly artefact: string | undefined;
  readonly isPlain: boolean;
  /** An existing role, whose instance profile all hosts get. */
  readonly role: string | undefined;
  /** The address that gets the alarms. Undefined: it stays the same. */
  readonly email: string | undefined;
}

/** Creates or changes both stacks. What an earlier attempt left is deleted first. */
export async function deploy(
  world: World,
  given: Plan,
  options: DeployOptions,
  yes: boolean,
): Promise<void> {
  const { cluster } = given;
  const hosts = await usable(world, cluster, clusterStackName(given));
  const plan = await completed(world, given, options.role, hosts);
  const templates = templatesOf(plan);
  const { Account: account = '?' } = await ask<{ Account: string }>(world, [
    'sts',
    'get-caller-identity',
  ]);
  const question = `Deploy ${cluster} (${plan.profile.name}) to account ${account}, for about ${priceOf(plan, templates)}?`;
  if (!yes && !(await world.agrees(question)))
    throw new Complaint('cancelled; nothing was changed');

  const made = await artefact(world, options.artefact);
  if (hosts === null) await removeHosts(world, cluster);
  await deployData(world, plan, templates);
  const bucket = await bucketOf(world, cluster);
  await upload(world, bucket, made);
  if (!options.isPlain) {
    await makeCertificates(world, plan, options.certificates);
    const count = await giveCertificates(world, plan, options.certificates);
    world.say(
      `${count} certificate files sent to the hosts; the authorities remain in ${options.certificates}`,
    );
  }
  await deployHosts(world, plan, templates, bucket, {
    ArtefactKey: made.key,
    ArtefactSha256: made.sha256,
    Tls: options.isPlain ? 'off' : 'on',
    ...(options.email !== undefined && { AlarmEmail: options.email }),
  });
  world.say('Deployed. The hosts need one or two minutes to start. Then:');
  for (const command of ['status', 'shell client', 'dashboard', 'destroy']) {
    if (command !== 'shell client' || plan.client !== null)
      world.say(`  ${commandFor(cluster, command)}`);
  }
}

/** The stack, if CloudFormation can update it; null if it must be created. */
async function usable(world: World, cluster: string, name: string): Promise<Stack | null> {
  const stack = await settled(world, name);
  if (stack?.StackStatus === 'UPDATE_ROLLBACK_FAILED') {
    throw new Complaint(
      `the stack ${name} could not undo its last update; run aws cloudformation continue-update-rollback ` +
        `--stack-name ${name}, or ${commandFor(cluster, 'destroy')}, and then deploy again`,
    );
  }
  return stack === null || isDefunct(stack) ? null : stack;
}

/** Running hosts keep the instance type and profile that are not given again. Their network and roles can't change. */
async function completed(
  world: World,
  given: Plan,
  role: string | undefined,
  hosts: Stack | null,
): Promise<Plan> {
  const { cluster, place } = given;
  const network = outputOf(hosts, 'NetworkOf');
  if (network !== undefined && network !== (place?.vpcId ?? 'own')) {
    const before = network === 'own' ? 'without --vpc' : `with --vpc ${network}`;
    throw new Complaint(`${cluster} is in another network; run deploy ${before}, as before`);
  }
  const wanted = role === undefined ? given.instanceProfile : await instanceProfileOf(world, role);
  const current = parameterOf(hosts, 'InstanceProfile');
  if (current === '' && wanted !== '') {
    throw new Complaint(
      `the running hosts of ${cluster} would lose their roles; run ${commandFor(cluster, 'destroy')} first, which keeps the data`,
    );
  }
  return {
    ...given,
    instanceProfile: wanted === '' ? (current ?? '') : wanted,
    instanceType: given.instanceType || (parameterOf(hosts, 'InstanceType') ?? ''),
  };
}

async function instanceProfileOf(world: World, role: string): Promise<string> {
  const { InstanceProfiles: [first] = [] } = await ask<{
    InstanceProfiles: { InstanceProfileName: string }[];
  }>(world, ['iam', 'list-instance-profiles-for-role', '--role-name', role]);
  if (first !== undefined) return first.InstanceProfileName;
  throw new Complaint(`the role ${role} is in no instance profile, so an instance cannot use it`);
}

function priceOf({ profile, instanceType }: Plan, templates: Templates): string {
  const hourly = total(costOf(templates, profile.writesASecond));
  const price = `${hourly.toFixed(2)} USD an hour, ${(hourly * HOURS_A_MONTH).toFixed(0)} a month`;
  const isKnown = instanceType === '' || instanceType in PRICES.hour;
  return isKnown ? price : `${price}, PLUS the instances (the price of ${instanceType} is unknown)`;
}

async function deployData(world: World, plan: Plan, templates: Templates): Promise<void> {
  const { cluster } = plan;
  const name = dataStackName(plan);
  const stack = await usable(world, cluster, name);
  if (stack === null) {
    await removeDataStack(world, cluster);
    const remains = await remainsOf(world, cluster);
    if (remains.length > 0) {
      throw new Complaint(
        `the stack ${name} is gone, but its data remains:\n${listed(remains)}\n` +
          `Delete it with ${commandFor(cluster, 'destroy --data')}, or choose another name with --cluster.`,
      );
    }
  }
  const zones = await zonesFor(world, plan, parameterOf(stack, 'Zones'));
  world.say(
    `zones ${zones}; ${stack === null ? 'creating' : 'keeping'} the volumes and the bucket`,
  );
  await deployStack(world, name, templates.data, { Zones: zones });
  await world.aws([
    'cloudformation',
    'update-termination-protection',
    '--enable-termination-protection',
    '--stack-name',
    name,
  ]);
}

async function deployHosts(
  world: World,
  plan: Plan,
  templates: Templates,
  bucket: string,
  given: Readonly<Record<string, string>>,
): Promise<void> {
  const { cluster, instanceType, instanceProfile, profile } = plan;
  const { Parameter: restored } = await ask<{ Parameter: { Value: string } }>(
    world,
    ['ssm', 'get-parameter', '--name', restoredNamePath(plan)],
    'ParameterNotFound',
  );
  const parameters = {
    ...given,
    InstanceType: instanceType,
    ImageId: imageOf(instanceType || profile.node.type),
    InstanceProfile: instanceProfile,
    ...(restored !== undefined && { ClusterName: restored.Value }),
  };
  world.say('deploying the hosts; this takes about five minutes');
  try {
    await deployStack(world, clusterStackName(plan), templates.hosts, parameters, [
      '--capabilities',
      'CAPABILITY_IAM',
      '--s3-bucket',
      bucket,
      '--s3-prefix',
      'templates',
    ]);
  } catch (error) {
    if (!(error instanceof Complaint)) throw error;
    const remedy = /iam:(?:CreateRole|GetRole|CreateInstanceProfile)/.test(error.message)
      ? 'This account may not create roles. Run deploy again with --role NAME; in AWS Academy, --role LabRole.'
      : 'Remove the cause, and run deploy again.';
    throw new Complaint(
      `${error.message}\n${remedy}\n` +
        `The volumes exist and cost money. To give up and delete all data: ${commandFor(cluster, 'destroy --data')}`,
    );
  }
}

/**
 * Three zones that offer the instance types, separated by commas. `known` are the zones of the volumes, which never
 * change.
 */
async function zonesFor(world: World, plan: Plan, known: string | undefined): Promise<string> {
  const { place, profile, instanceType } = plan;
  const fixed = place === null ? known : await zonesIn(world, place);
  if (known !== undefined && known !== fixed) {
    throw new Complaint(
      `the subnets are in ${fixed ?? ''}, but the volumes are in ${known}; give one subnet in each of these zones, in that order`,
    );
  }
  const type = instanceType || profile.node.type;
  const offered = await zonesWith(world, type);
  const zones = fixed?.split(',') ?? offered.slice(0, ZONES);
  if (zones.length < ZONES || zones.some((zone) => !offered.includes(zone))) {
    throw new Complaint(
      `this region offers ${type} in ${offered.join(', ') || 'no zone'}, but the cluster needs it in ` +
        `${fixed ?? `${ZONES} zones`}; choose another type with --instance-type`,
    );
  }
  return zones.join(',');
}

/** The zones of the subnets, in the same order. */
async function zonesIn(world: World, { vpcId, subnetIds }: Place): Promise<string> {
  const out = await world.aws([
    'ec2',
    'describe-subnets',
    '--subnet-ids',
    ...subnetIds,
    '--query',
    'Subnets[].[SubnetId,AvailabilityZone,VpcId]',
    '--output',
    'json',
  ]);
  const found = JSON.parse(out) as [string, string, string][];
  const zones = subnetIds.map((id) => found.find(([subnet]) => subnet === id)?.[1] ?? '');
  if (found.some(([, , vpc]) => vpc !== vpcId) || new Set(zones).size < ZONES) {
    throw new Complaint(
      `${subnetIds.join(', ')}: expected subnets in ${ZONES} different zones of ${vpcId}`,
    );
  }
  return zones.join(',');
}

/** Sorted by name. */
async function zonesWith(world: World, type: string): Promise<readonly string[]> {
  const out = await world.aws([
    'ec2',
    'describe-instance-type-offerings',
    '--location-type',
    'availability-zone',
    '--filters',
    `Name=instance-type,Values=${type}`,
    '--query',
    'InstanceTypeOfferings[].Location',
    '--output',
    'json',
  ]);
  return (JSON.parse(out) as string[]).sort();
}
