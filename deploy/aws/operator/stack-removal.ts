/**
 * Deletes a stack in any state, for `destroy` and for a `deploy` after a failed attempt. CloudFormation alone would fail on
 * termination protection, on the DNS records that hosts have added, and on roles that the account may not delete.
 */
import { clusterStackName, dataStackName, logGroupName } from '../lib/plan.js';
import { listFailures, waitForStack, describeStack } from './stack.js';
import { OperatorError, queryAws } from './io.js';
import type { OperatorIo } from './io.js';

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

/** Deletes the hosts' stack, if there is one, and its logs. Rejects with an OperatorError that lists what is left of it. */
export async function removeHosts(io: OperatorIo, cluster: string): Promise<void> {
  await removeStack(io, clusterStackName({ cluster }));
  // An agent whose role may create log groups can bring this one back. The next deployment would fail on its name.
  const name = logGroupName({ cluster });
  const args = ['logs', 'describe-log-groups', '--log-group-name-prefix', name];
  const { logGroups = [] } = await queryAws<{ logGroups: { logGroupName: string }[] }>(io, args);
  if (!logGroups.some((group) => group.logGroupName === name)) return;
  await io.aws(['logs', 'delete-log-group', '--log-group-name', name]);
}

/** Deletes the data stack, if there is one. Its volumes, bucket and parameters remain. */
export async function removeDataStack(io: OperatorIo, cluster: string): Promise<void> {
  const name = dataStackName({ cluster });
  if ((await waitForStack(io, name))?.EnableTerminationProtection === true) {
    await io.aws([
      'cloudformation',
      'update-termination-protection',
      '--no-enable-termination-protection',
      '--stack-name',
      name,
    ]);
  }
  await removeStack(io, name);
}

/** Retries, because a host that is still booting can add its DNS record after the records were deleted. */
async function removeStack(io: OperatorIo, name: string): Promise<void> {
  // CloudFormation can abort a creation, but refuses to delete a stack during other operations.
  const isBeingCreated = (await describeStack(io, name))?.StackStatus === 'CREATE_IN_PROGRESS';
  if (!isBeingCreated && (await waitForStack(io, name)) === null) return;
  io.print(`deleting the stack ${name}; this takes a few minutes`);
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt += 1) {
    const resources = await listResources(io, name);
    const zones = resources.filter(({ ResourceType: type }) => type === 'AWS::Route53::HostedZone');
    for (const zone of zones) await deleteHostRecords(io, zone.PhysicalResourceId);
    const skipped = attempt === 1 ? [] : resources.filter(isStuckRole);
    const retain = skipped.map(({ LogicalResourceId: id }) => id);
    await io.aws([
      'cloudformation',
      'delete-stack',
      '--stack-name',
      name,
      ...(retain.length === 0 ? [] : ['--retain-resources', ...retain]),
    ]);
    for (const each of skipped)
      io.print(`cannot delete ${formatResource(each)}; if it exists, it costs nothing`);
    if ((await waitForStack(io, name)) === null) return;
  }
  const lines = [
    `cannot delete the stack ${name}:`,
    ...(await listFailures(io, name)),
    'These parts of it remain, and may cost money:',
    ...(await listResources(io, name)).map((each) => `  ${formatResource(each)}`),
    'Remove the cause, and run this command again.',
  ];
  throw new OperatorError(lines.join('\n'));
}

/** An account that may not create roles may not delete them either, not even those that it failed to create. */
const isStuckRole = ({ ResourceType: type, ResourceStatus: status }: StackResource): boolean =>
  type.startsWith('AWS::IAM::') && status === 'DELETE_FAILED';

const formatResource = (resource: StackResource): string =>
  `${resource.ResourceType} ${resource.PhysicalResourceId ?? resource.LogicalResourceId}`;

/** The resources that are not deleted yet. Unlike outputs, a stack has these in every state. */
async function listResources(io: OperatorIo, stack: string): Promise<readonly StackResource[]> {
  const { StackResourceSummaries: resources = [] } = await queryAws<{
    StackResourceSummaries: StackResource[];
  }>(io, ['cloudformation', 'list-stack-resources', '--stack-name', stack]);
  return resources.filter(({ ResourceStatus: status }) => status !== 'DELETE_COMPLETE');
}

/** The DNS records of the hosts do not belong to the stack, and Route 53 does not delete a zone that still has them. */
async function deleteHostRecords(io: OperatorIo, zone: string | undefined): Promise<void> {
  if (zone === undefined) return;
  const { ResourceRecordSets: records = [] } = await queryAws<{ ResourceRecordSets: RecordSet[] }>(
    io,
    ['route53', 'list-resource-record-sets', '--hosted-zone-id', zone],
    'NoSuchHostedZone',
  );
  // The wildcard (Route 53 writes it as \052) and the alias of the load balancer do belong to the stack.
  const changes = records
    .filter(({ Type: type, AliasTarget: alias }) => type === 'A' && alias === undefined)
    .filter(({ Name: name }) => !name.startsWith('\\052.'))
    .map((record) => ({ Action: 'DELETE', ResourceRecordSet: record }));
  if (changes.length === 0) return;
  await io.aws([
    'route53',
    'change-resource-record-sets',
    '--hosted-zone-id',
    zone,
    '--change-batch',
    JSON.stringify({ Changes: changes }),
  ]);
}
