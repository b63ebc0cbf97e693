/** Finds out what the account may launch, before anything costs money. */
import { callAws } from './aws.js';
import { Failure } from './terminal.js';

/** "Running On-Demand Standard instances", in vCPUs, and the families that it counts. */
const VCPU_QUOTA = 'L-1216C47A';
const STANDARD_FAMILIES = /^(?:[acdhimrtz]|im|is)\d/;

export interface Account {
  readonly region: string;
  /** In vCPUs. It is Infinity if the account may not read it. */
  readonly quota: number;
  /** The vCPUs of the instances that run already. */
  readonly used: number;
  /** An older `aws` command cannot ask for it, and many users may not. */
  readonly plan: 'FREE' | 'PAID' | 'unknown';
}

export interface InstanceType {
  readonly name: string;
  readonly vcpus: number;
  readonly isInFreePlan: boolean;
}

/** The usual type, and one for a small quota. */
export const DEFAULT_TYPES: readonly InstanceType[] = [
  { name: 't3.micro', vcpus: 2, isInFreePlan: true },
  { name: 't2.micro', vcpus: 1, isInFreePlan: false },
];

/**
 * Returns the first of `types` that fits with one of `counts`, and the first such count. So fewer hosts come before
 * t2.micro, which is not in the free plan, and whose power AWS cannot cut.
 * Throws a `Failure` with the request for a higher quota if nothing fits, and with `remedy` if the free plan
 * allows none of the types.
 */
export function fitHosts(
  { region, quota, used, plan }: Account,
  types: readonly InstanceType[],
  counts: readonly number[],
  remedy = 'Upgrade the plan.',
): { readonly type: string; readonly count: number } {
  const allowed = types.filter(({ isInFreePlan }) => isInFreePlan || plan !== 'FREE');
  const offers = allowed.flatMap((type) =>
    counts.map((count) => ({ type, count, needed: used + count * type.vcpus })),
  );
  const [wanted] = offers;
  if (wanted === undefined) {
    throw new Failure(`The free plan does not allow ${types[0]?.name}. ${remedy}`);
  }
  const best = offers.find(({ needed }) => needed <= quota);
  if (best !== undefined) return { type: best.type.name, count: best.count };
  throw new Failure(
    `Your quota in ${region} is ${quota} vCPUs, and ${used} are in use. The new hosts need ${wanted.needed - used} ` +
      `(${wanted.count} × ${wanted.type.name}). Nothing was created. Ask AWS for a higher quota, which may take a day:\n` +
      `  aws service-quotas request-service-quota-increase --region ${region} --service-code ec2 --quota-code ${VCPU_QUOTA} --desired-value ${wanted.needed}`,
  );
}

interface Running {
  readonly InstanceType: string;
  /** Spot instances have it, and have a quota of their own. */
  readonly InstanceLifecycle?: string;
  readonly CpuOptions?: { readonly CoreCount: number; readonly ThreadsPerCore: number };
}

/** If the account may not read a limit, the launch shows whether it suffices. */
export async function readAccount(region: string): Promise<Account> {
  const [quota, plan, { Reservations }] = await Promise.all([
    callAws<{ Quota: { Value: number } }>(region, 'service-quotas get-service-quota', {
      'service-code': 'ec2',
      'quota-code': VCPU_QUOTA,
    }).catch(() => null),
    // This service has only one region.
    callAws<{ accountPlanType: Account['plan'] }>(
      'us-east-1',
      'freetier get-account-plan-state',
    ).catch(() => null),
    callAws<{ Reservations: { Instances: Running[] }[] }>(region, 'ec2 describe-instances', {
      filters: 'Name=instance-state-name,Values=pending,running',
    }),
  ]);
  const used = Reservations.flatMap(({ Instances }) => Instances)
    .filter(
      (each) => STANDARD_FAMILIES.test(each.InstanceType) && each.InstanceLifecycle === undefined,
    )
    .reduce((sum, { CpuOptions: cpu }) => sum + (cpu ? cpu.CoreCount * cpu.ThreadsPerCore : 0), 0);
  return {
    region,
    quota: quota?.Quota.Value ?? Infinity,
    used,
    plan: plan?.accountPlanType ?? 'unknown',
  };
}

interface DescribedType {
  readonly FreeTierEligible: boolean;
  readonly VCpuInfo: { readonly DefaultVCpus: number };
  readonly ProcessorInfo: { readonly SupportedArchitectures: readonly string[] };
}

/** Rejects with a `Failure` if the type does not exist, or cannot run the image. */
export async function describeType(region: string, name: string): Promise<InstanceType> {
  const known = DEFAULT_TYPES.find((type) => type.name === name);
  if (known !== undefined) return known;
  const {
    InstanceTypes: [type],
  } = await callAws<{ InstanceTypes: [DescribedType] }>(region, 'ec2 describe-instance-types', {
    'instance-types': name,
  });
  if (!type.ProcessorInfo.SupportedArchitectures.includes('x86_64'))
    throw new Failure(`${name} has no x86 processor. Choose a type such as t3.small.`);
  return { name, vcpus: type.VCpuInfo.DefaultVCpus, isInFreePlan: type.FreeTierEligible };
}
