/**
 * Finds and explains the instances that EC2 has ended while a command needs them. EC2 accepts a launch or a start
 * before it attaches the disk, so such a failure shows only later, in the list of instances.
 */
import type { Instance } from './ec2.js';
import { namesOf, type Host } from './plan.js';
import { COMMAND, Failure } from './terminal.js';

/** Its message also says what still costs money. */
export class InstancesEnded extends Failure {}

/** An instance that has stopped or ended, or is about to, with the name of its host. */
type End = Instance & Pick<Host, 'name'>;

/** The codes are those of `StateReason` in the reference of the EC2 API. */
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [
    /KMS|Client\.InternalError/,
    'Your AWS user probably may not use the KMS key that encrypts the disks, or that key is disabled. docs/ec2.md lists the rights.',
  ],
  [
    /VolumeLimitExceeded/,
    'The disks exceed a quota. Delete volumes that you do not need, or raise the storage for gp3 volumes in Service Quotas.',
  ],
  [
    /UserInitiated/,
    'A user or a program of your account has asked for that. An account for a course may allow only nine instances.',
  ],
  [/^Server\./, 'The cause is at AWS, so another try may succeed.'],
];

/**
 * EC2's list can lag behind its own answers ("Eventual consistency in the Amazon EC2 API"). So two things are no end:
 * a new instance that is not listed yet, and one of `started` that is still listed as it was before its start.
 */
export function findEnds(
  hosts: readonly Pick<Host, 'name' | 'instanceId'>[],
  listed: readonly Instance[],
  started: readonly Instance[],
): End[] {
  return hosts.flatMap(({ name, instanceId }) => {
    const instance = listed.find(({ id }) => id === instanceId);
    if (instance === undefined || ['pending', 'running'].includes(instance.state)) return [];
    const before = started.find(({ id }) => id === instanceId);
    const isStale = !isLost(instance) && instance.startedAt === before?.startedAt;
    return isStale ? [] : [{ ...instance, name }];
  });
}

/** Returns the reasons of AWS, their remedies, the costs, and the next commands. `hosts`: all that had an instance. */
export function explainEnds(
  ends: readonly End[],
  hosts: readonly Pick<Host, 'name'>[],
  hasServed: boolean,
  region: string,
): string {
  const reasons = ends.map((end) => {
    const lookUp = `aws ec2 describe-instances --region ${region} --instance-ids ${end.id} --query 'Reservations[].Instances[].StateReason'`;
    const reason = end.reason ?? `AWS gives no reason yet. To ask again, run: ${lookUp}`;
    return `EC2 has ${isLost(end) ? 'terminated' : 'stopped'} ${end.name} (${end.id}): ${reason}`;
  });
  const remedies = REMEDIES.filter(([code]) => ends.some(({ reason }) => code.test(reason ?? '')));
  const lost = ends.filter(isLost);
  // A stopped instance still has its disk.
  const paid = hosts.filter((host) => !lost.some(({ name }) => name === host.name));
  return [
    ...reasons,
    ...remedies.map(([, remedy]) => remedy),
    paid.length === 0
      ? 'No instance is left, so the cluster costs nothing now.'
      : `You still pay for ${namesOf(paid)}.`,
    `To continue when the cause is gone, run: ${COMMAND} ${hasServed && lost.length > 0 ? 'replace' : 'up'}`,
    `To remove the cluster, with its data, run: ${COMMAND} down`,
  ].join('\n');
}

const isLost = ({ state }: Instance): boolean =>
  state === 'shutting-down' || state === 'terminated';
