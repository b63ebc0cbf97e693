/** A cluster in an AWS account. Its instances carry a tag with its name, so `down` finds each, whoever launched it. */
import { isIPv4 } from 'node:net';
import { homedir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { callAws, findRegion } from './aws.js';
import type { Cloud, Instance, Launch } from './cloud.js';
import { Stack } from './stack.js';
import { COMMAND, Failure, until } from './terminal.js';

const TAG = 'relevo-cluster';
const ZONES = 3;
/** "Running On-Demand Standard instances", in vCPUs. */
const VCPU_QUOTA = 'L-1216C47A';
const CHECK_IP = 'https://checkip.amazonaws.com';

export interface Ec2Options {
  /** The name of the stack. */
  readonly name: string;
  readonly region?: string | undefined;
  /** The CIDR block that may use ssh. The default is the public address of this machine. */
  readonly from?: string | undefined;
}

interface Described {
  readonly InstanceId: string;
  readonly State: { readonly Name: Instance['state'] | 'terminated' };
  readonly Placement: { readonly AvailabilityZone: string };
  readonly PrivateIpAddress: string;
  readonly PublicIpAddress?: string;
}

interface Subnet {
  readonly SubnetId: string;
  readonly AvailabilityZone: string;
  readonly MapPublicIpOnLaunch: boolean;
}

export class Ec2 implements Cloud {
  readonly label: string;
  readonly folder: string;
  readonly #stack: Stack;

  private constructor(
    private readonly options: Ec2Options,
    private readonly region: string,
    account: string,
  ) {
    this.label = `${options.name} in ${region}`;
    this.folder = join(homedir(), '.relevo', 'aws', `${account}-${region}-${options.name}`);
    this.#stack = new Stack(region, options.name);
  }

  /** Checks the region and the credentials. */
  static async open(options: Ec2Options): Promise<Ec2> {
    const region = options.region ?? (await findRegion(process.env));
    const { Account } = await callAws<{ Account: string }>(region, 'sts get-caller-identity');
    return new Ec2(options, region, Account);
  }

  async chooseType(hostCount: number): Promise<string> {
    const options = { 'service-code': 'ec2', 'quota-code': VCPU_QUOTA };
    // Many accounts may not read their quotas. The launch then shows whether they suffice.
    const answer = await callAws<{ Quota: { Value: number } }>(
      this.region,
      'service-quotas get-service-quota',
      options,
    ).catch(() => null);
    const vcpus = answer?.Quota.Value ?? Infinity;
    // A t3.micro has two vCPUs, and a t2.micro one.
    if (vcpus >= hostCount) return vcpus >= 2 * hostCount ? 't3.micro' : 't2.micro';
    throw new Failure(
      `Your quota in ${this.region} is ${vcpus} vCPUs, but ${hostCount} hosts need at least ${hostCount}. ` +
        'Raise "Running On-Demand Standard instances" in Service Quotas, or try another --region.',
    );
  }

  async findSubnets(type: string): Promise<string[]> {
    const { Subnets } = await this.#call<{ Subnets: Subnet[] }>('describe-subnets', {
      filters: 'Name=default-for-az,Values=true',
    });
    if (Subnets.length === 0) {
      throw new Failure(
        `${this.region} has no default VPC. Create it with: aws ec2 create-default-vpc --region ${this.region}`,
      );
    }
    const offered = await this.#call<{ InstanceTypeOfferings: { Location: string }[] }>(
      'describe-instance-type-offerings',
      { 'location-type': 'availability-zone', filters: `Name=instance-type,Values=${type}` },
    );
    const zones = offered.InstanceTypeOfferings.map(({ Location }) => Location);
    const usable = Subnets.filter(
      (subnet) => subnet.MapPublicIpOnLaunch && zones.includes(subnet.AvailabilityZone),
    ).sort((a, b) => a.AvailabilityZone.localeCompare(b.AvailabilityZone));
    if (usable.length >= ZONES) return usable.slice(0, ZONES).map(({ SubnetId }) => SubnetId);
    throw new Failure(
      `The nodes need ${ZONES} zones with ${type} and a public default subnet, but ${this.region} has ${usable.length}. ` +
        'Choose another --region or --type.',
    );
  }

  async hasStack(): Promise<boolean> {
    return (await this.#stack.describe()) !== null;
  }

  async prepareStack(publicKey: string): Promise<void> {
    await this.#stack.prepare(publicKey, this.options.from ?? `${await findOwnAddress()}/32`);
  }

  async list(): Promise<Instance[]> {
    const { Reservations } = await this.#call<{ Reservations: { Instances: Described[] }[] }>(
      'describe-instances',
      { filters: `Name=tag:${TAG},Values=${this.options.name}` },
    );
    return Reservations.flatMap(({ Instances }) => Instances).flatMap(
      ({ InstanceId: id, State: { Name: state }, Placement, PublicIpAddress = null }) =>
        state === 'terminated'
          ? []
          : { id, state, zone: Placement.AvailabilityZone, publicAddress: PublicIpAddress },
    );
  }

  async launch({ name, type, subnet, address, token }: Launch) {
    const Tags = [
      { Key: 'Name', Value: name },
      { Key: TAG, Value: this.options.name },
    ];
    const options = {
      'launch-template': `LaunchTemplateName=${this.options.name}`,
      'instance-type': type,
      'subnet-id': subnet,
      'private-ip-address': address,
      'client-token': token,
      'tag-specifications': JSON.stringify([{ ResourceType: 'instance', Tags }]),
    };
    // A terminated instance may keep its address for a moment.
    const inUse = `${name} needs the address ${address}, but that is in use. Run the same command again later.`;
    const { Instances } = await until(2, inUse, () =>
      this.#call<{ Instances: [Described] }>('run-instances', options).catch((error: unknown) => {
        if (String(error).includes('InvalidIPAddress.InUse')) return null;
        throw error;
      }),
    );
    return { id: Instances[0].InstanceId, address: Instances[0].PrivateIpAddress };
  }

  async start(ids: readonly string[]): Promise<void> {
    await this.#call('start-instances', { 'instance-ids': ids });
  }

  async terminate(ids: readonly string[]): Promise<void> {
    await this.#call('terminate-instances', { 'instance-ids': ids });
  }

  async remove(): Promise<void> {
    const terminateAll = async (): Promise<boolean> => {
      const instances = await this.list();
      const alive = instances.filter(({ state }) => state !== 'shutting-down');
      if (alive.length > 0) await this.terminate(alive.map(({ id }) => id));
      return instances.length === 0;
    };
    await until(15, `Some instances have not ended yet. Run again: ${COMMAND} down`, terminateAll);
    // An instance that was launched a moment ago may be listed only now. The security group cannot go while it exists.
    await this.#stack.delete(terminateAll);
  }

  #call<Answer>(call: string, options: Parameters<typeof callAws>[2]): Promise<Answer> {
    return callAws(this.region, `ec2 ${call}`, options);
  }
}

async function findOwnAddress(): Promise<string> {
  const address = await fetch(CHECK_IP, { signal: AbortSignal.timeout(10_000) })
    .then(async (response) => (await response.text()).trim())
    .catch(() => '');
  if (isIPv4(address)) return address;
  throw new Failure(
    `${CHECK_IP} does not tell the public address of this machine. The EC2 console shows it as "My IP". Give it yourself, as in: ${COMMAND} up --from 203.0.113.7/32`,
  );
}
