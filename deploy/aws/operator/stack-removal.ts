/** Deletes a stack, whatever state it is in. */
import { clusterStackName, dataStackName, logGroupName } from '../lib/plan.js';
import { logGroupsOf } from './retained-data.js';
import { failuresOf, settled, stackNamed } from './stack.js';
import { ask, Complaint } from './io.js';
import type { World } from './io.js';

const ATTEMPTS_MAX = 3;

interface StackResource {
  readonly LogicalResourceId: string;
  readonly PhysicalResourceId?: string;
  readonly ResourceType: string;
  readonly ResourceStatus: string;
}

interface RecordSet {
  readonly Name: string;
  readonly Type: string;
  readonly AliasTarget?: unknown;
}

/** Deletes the hosts' stack, if there is one, and its logs. Rejects with a Complaint that lists what is left of it. */
export async function removeHosts(world: World, cluster: string): Promise<void> {
  await removeStack(world, clusterStackName({ cluster }));
  // An agent whose role may create log groups can bring this one back. The next deployment would fail on its name.
  if ((await logGroupsOf(world, cluster)).length === 0) return;
  await world.aws(['logs', 'delete-log-group', '--log-group-name', logGroupName({ cluster })]);
}

/** Deletes the data stack, if there is one. Its volumes, bucket and parameters remain. */
export async function removeDataStack(world: World, cluster: string): Promise<void> {
  const name = dataStackName({ cluster });
  if ((await settled(world, name))?.EnableTerminationProtection === true) {
    await world.aws([
      'cloudformation',
      'update-termination-protection',
      '--no-enable-termination-protection',
      '--stack-name',
      name,
    ]);
  }
  await removeStack(world, name);
}

/** More than one attempt, because a host that is still booting can set its name after the names were deleted. */
async function removeStack(world: World, name: string): Promise<void> {
  // CloudFormation can abort a creation, but refuses to delete a stack during other operations.
  const isBeingCreated = (await stackNamed(world, name))?.StackStatus === 'CREATE_IN_PROGRESS';
  if (!isBeingCreated && (await settled(world, name)) === null) return;
  world.say(`deleting the stack ${name}; this takes a few minutes`);
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt += 1) {
    const resources = await resourcesOf(world, name);
    const zones = resources.filter(({ ResourceType: type }) => type === 'AWS::Route53::HostedZone');
    for (const zone of zones) await deleteNames(world, zone.PhysicalResourceId);
    const skipped = attempt === 1 ? [] : resources.filter(isStuckRole);
    const retain = skipped.map(({ LogicalResourceId: id }) => id);
    await world.aws([
      'cloudformation',
      'delete-stack',
      '--stack-name',
      name,
      ...(retain.length === 0 ? [] : ['--retain-resources', ...retain]),
    ]);
    for (const each of skipped) world.say(`cannot delete ${shown(each)}; if it exists, it is free`);
    if ((await settled(world, name)) === null) return;
  }
  const lines = [
    `cannot delete the stack ${name}:`,
    ...(await failuresOf(world, name)),
    'These parts of it remain, and may cost money:',
    ...(await resourcesOf(world, name)).map((each) => `  ${shown(each)}`),
    'Remove the cause, and run this command again.',
  ];
  throw new Complaint(lines.join('\n'));
}

/** An account that may not create roles may not delete them either, not even those that it failed to create. */
const isStuckRole = ({ ResourceType: type, ResourceStatus: status }: StackResource): boolean =>
  type.startsWith('AWS::IAM::') && status === 'DELETE_FAILED';

const shown = (resource: StackResource): string =>
  `${resource.ResourceType} ${resource.PhysicalResourceId ?? resource.LogicalResourceId}`;

/** The resources that are not deleted yet. Unlike outputs, a stack has these in every state. */
async function resourcesOf(world: World, stack: string): Promise<readonly StackResource[]> {
  const { StackResourceSummaries: resources = [] } = await ask<{
    StackResourceSummaries: StackResource[];
  }>(world, ['cloudformation', 'list-stack-resources', '--stack-name', stack]);
  return resources.filter(({ ResourceStatus: status }) => status !== 'DELETE_COMPLETE');
}

/** The names that the hosts set do not belong to the stack, and Route 53 does not delete a zone that has names. */
async function deleteNames(world: World, zone: string | undefined): Promise<void> {
  if (zone === undefined) return;
  const { ResourceRecordSets: records = [] } = await ask<{ ResourceRecordSets: RecordSet[] }>(
    world,
    ['route53', 'list-resource-record-sets', '--hosted-zone-id', zone],
    'NoSuchHostedZone',
  );
  // The wildcard (Route 53 writes it as \052) and the alias of the load balancer do belong to the stack.
  const changes = records
    .filter(({ Type: type, AliasTarget: alias }) => type === 'A' && alias === undefined)
    .filter(({ Name: name }) => !name.startsWith('\\052.'))
    .map((record) => ({ Action: 'DELETE', ResourceRecordSet: record }));
  if (changes.length === 0) return;
  await world.aws([
    'route53',
    'change-resource-record-sets',
    '--hosted-zone-id',
    zone,
    '--change-batch',
    JSON.stringify({ Changes: changes }),
  ]);
}
