/** A cluster in an AWS account. Its instances carry a tag with its name, so `down` finds each, whoever launched it. */
import { existsSync, readdirSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { homedir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { callAws, explainFullZone, findRegion, FULL_ZONE } from './aws.js';
import { FILES, readPlan, type Choices } from './plan.js';
import { Stack, TAG } from './stack.js';
import { COMMAND, Failure, until, waitFor } from './terminal.js';

const ZONES = 3;
const TOKEN_OF_TERMINATED = 'IdempotentInstanceTerminated';
/** How many tokens one launch may try. */
const TOKENS_MAX = 10;
const CHECK_IP = 'https://checkip.amazonaws.com';
/** It has a folder ACCOUNT-REGION-NAME for each cluster that this machine has made. */
const HOME = join(homedir(), '.relevo', 'aws');

export interface Selection {
  /** The name of the stack. */
  readonly name: string;
  readonly region?: string | undefined;
}

export interface Instance {
  readonly id: string;
  readonly state: 'pending' | 'running' | 'stopping' | 'stopped' | 'shutting-down' | 'terminated';
  /** Why it has stopped or ended, such as `Client.VolumeLimitExceeded: Volume limit exceeded`. */
  readonly reason: string | null;
  /** The time of its launch or its last start, as EC2 writes it. */
  readonly startedAt: string;
  readonly zone: string;
  /** It changes at each start. It is null while the instance is stopped. */
  readonly publicAddress: string | null;
}

interface Launch {
  readonly name: string;
  readonly type: string;
  readonly subnet: string;
  /** The private address. Without one, AWS chooses. */
  readonly address?: string | undefined;
  /** A launch with the same token returns the same instance, so an interrupted one can be repeated. */
  readonly token: string;
}

interface Described {
  readonly InstanceId: string;
  readonly State: { readonly Name: Instance['state'] };
  readonly StateReason?: { readonly Message?: string };
  readonly LaunchTime: string;
  readonly Placement: { readonly AvailabilityZone: string };
  readonly PrivateIpAddress: string;
  readonly PublicIpAddress?: string;
}

interface Subnet {
  readonly SubnetId: string;
  readonly VpcId: string;
  readonly AvailabilityZone: string;
  readonly MapPublicIpOnLaunch: boolean;
}

/** All methods reject with a `Failure` that names the remedy. */
export class Ec2 {
  /** For messages, such as `relevo in eu-west-1`. */
  readonly label: string;
  /** The folder on this machine with the cluster's plan and secrets. */
  readonly folder: string;
  readonly #stack: Stack;

  private constructor(
    private readonly name: string,
    readonly region: string,
    private readonly account: string,
  ) {
    this.label = `${name} in ${region}`;
    this.folder = join(HOME, `${account}-${region}-${name}`);
    this.#stack = new Stack(region, name);
  }

  /**
   * Checks the credentials. Without a region, it takes that of this machine's cluster with this name,
   * or else the user's default.
   */
  static async open({ name, region }: Selection): Promise<Ec2> {
    const named = listKnown().filter((known) => known.name === name);
    const anyRegion = region ?? named[0]?.region ?? (await findRegion(process.env));
    const { Account } = await callAws<{ Account: string }>(anyRegion, 'sts get-caller-identity');
    const regions = named.filter(({ account }) => account === Account).map((known) => known.region);
    if (region === undefined && regions.length > 1)
      throw new Failure(
        `You have several clusters ${name}. Add --region ${regions.join(' or --region ')}`,
      );
    return new Ec2(name, region ?? regions[0] ?? (await findRegion(process.env)), Account);
  }

  /** For a user who has selected a cluster that does not exist. */
  describeOthers(): string {
    const others = listKnown().map(
      ({ account, region, name }) =>
        `\n  --region ${region} --name ${name}${account === this.account ? '' : ` (in the account ${account})`}`,
    );
    return others.length === 0
      ? 'A cluster in another region or with another name needs --region or --name.'
      : `These options select the clusters that this machine has made:${others.join('')}`;
  }

  /** Returns the id of the security group with this id or name in the default VPC. */
  async findGroup(group: string): Promise<string> {
    const [{ VpcId }] = await this.#defaultSubnets();
    const { SecurityGroups } = await this.#call<{
      SecurityGroups: { GroupId: string; GroupName: string }[];
    }>('describe-security-groups', { filters: `Name=vpc-id,Values=${VpcId}` });
    const found = SecurityGroups.find(({ GroupId, GroupName }) =>
      [GroupId, GroupName].includes(group),
    );
    if (found !== undefined) return found.GroupId;
    const names = SecurityGroups.map(({ GroupName }) => GroupName).join(', ');
    throw new Failure(
      `The default VPC of ${this.region} has no security group ${group}. Its groups are: ${names}`,
    );
  }

  /**
   * Returns the default subnets of three zones for each of these types that three zones offer.
   * Rejects if there is no such type.
   */
  async findSubnets(types: readonly string[]): Promise<Map<string, string[]>> {
    const subnets = (await this.#defaultSubnets())
      .filter((subnet) => subnet.MapPublicIpOnLaunch)
      .sort((a, b) => a.AvailabilityZone.localeCompare(b.AvailabilityZone));
    const { InstanceTypeOfferings: offerings } = await this.#call<{
      InstanceTypeOfferings: { InstanceType: string; Location: string }[];
    }>('describe-instance-type-offerings', {
      'location-type': 'availability-zone',
      filters: `Name=instance-type,Values=${types.join()}`,
    });

    const found = new Map<string, string[]>();
    for (const type of types) {
      const zones = offerings.flatMap((each) => (each.InstanceType === type ? each.Location : []));
      const usable = subnets.filter((subnet) => zones.includes(subnet.AvailabilityZone));
      if (usable.length >= ZONES)
        found.set(
          type,
          usable.slice(0, ZONES).map(({ SubnetId }) => SubnetId),
        );
    }
    if (found.size > 0) return found;
    throw new Failure(
      `The nodes need ${ZONES} zones with ${types.join(' or ')} and a public default subnet, but ${this.region} has fewer. ` +
        'Choose another --region or --type.',
    );
  }

  /** Rejects if a stack of this name exists, but is not a cluster. */
  async hasStack(): Promise<boolean> {
    return (await this.#stack.describe()) !== null;
  }

  /** Creates the stack, or changes who may reach the hosts. Returns false if there was nothing to do. */
  async prepareStack(publicKey: string, { from, appGroup = '' }: Choices): Promise<boolean> {
    const SshFrom = from ?? `${await findOwnAddress()}/32`;
    return this.#stack.prepare({
      PublicKey: publicKey,
      SshFrom,
      AppGroup: appGroup,
      NodeAppGroup: appGroup,
    });
  }

  /** Leaves out the terminated instances. */
  async list(): Promise<Instance[]> {
    return (await this.listAll()).filter(({ state }) => state !== 'terminated');
  }

  /** EC2 lists a terminated instance for about an hour. */
  async listAll(): Promise<Instance[]> {
    const { Reservations } = await this.#call<{ Reservations: { Instances: Described[] }[] }>(
      'describe-instances',
      { filters: `Name=tag:${TAG},Values=${this.name}` },
    );
    return Reservations.flatMap(({ Instances }) => Instances).map((described) => ({
      id: described.InstanceId,
      state: described.State.Name,
      reason: described.StateReason?.Message || null,
      startedAt: described.LaunchTime,
      zone: described.Placement.AvailabilityZone,
      publicAddress: described.PublicIpAddress ?? null,
    }));
  }

  /**
   * Returns the id and the private address. The instance may be missing from `list` for a while.
   *
   * EC2 refuses the token of a terminated instance. This then tries the next token of a fixed series, so a repeated
   * call passes the same tokens, and finds the instance that an interrupted call has launched.
   */
  async launch(launch: Launch) {
    for (let count = 1; count <= TOKENS_MAX; count += 1) {
      const token = count === 1 ? launch.token : `${launch.token}-${count}`;
      try {
        return await this.#launchOnce({ ...launch, token });
      } catch (error) {
        if (!String(error).includes(TOKEN_OF_TERMINATED)) throw error;
      }
    }
    throw new Failure(
      `The last ${TOKENS_MAX} instances for ${launch.name} were terminated (${TOKEN_OF_TERMINATED}). The EC2 console shows why. ` +
        'AWS remembers them for at least a day, so run the same command again after that.',
    );
  }

  async #launchOnce({ name, type, subnet, address, token }: Launch) {
    const Tags = [
      { Key: 'Name', Value: name },
      { Key: TAG, Value: this.name },
    ];
    const options = {
      'launch-template': `LaunchTemplateName=${this.name}`,
      'instance-type': type,
      'subnet-id': subnet,
      'private-ip-address': address,
      'client-token': token,
      'tag-specifications': JSON.stringify([{ ResourceType: 'instance', Tags }]),
    };
    // A terminated instance may keep its address for a moment.
    const inUse = `${name} needs the address ${address}, but that is in use. Run the same command again later.`;
    const launched = until(2, inUse, () =>
      this.#call<{ Instances: [Described] }>('run-instances', options).catch(
        async (error: unknown) => {
          if (String(error).includes('InvalidIPAddress.InUse')) return null;
          if (String(error).includes(FULL_ZONE)) throw explainFullZone(await this.#zoneOf(subnet));
          throw error;
        },
      ),
    );
    const { Instances } = await waitFor(`EC2 to launch ${name}`, launched);
    return { id: Instances[0].InstanceId, address: Instances[0].PrivateIpAddress };
  }

  async start({ id, zone }: Instance): Promise<void> {
    await this.#call('start-instances', { 'instance-ids': id }).catch((error: unknown) => {
      throw String(error).includes(FULL_ZONE) ? explainFullZone(zone) : error;
    });
  }

  /** EC2 first shuts the systems down in order. */
  async terminate(ids: readonly string[]): Promise<void> {
    await this.#call('terminate-instances', { 'instance-ids': ids });
  }

  /**
   * Terminates the instance without a shutdown. Does nothing if the `aws` command is too old for that, or if AWS
   * refuses it for the instance's type. AWS does so for Xen, but lists `Hypervisor: xen` for Nitro too.
   */
  async cutPower(id: string): Promise<'done' | 'old-command' | 'unsupported-type'> {
    try {
      await this.#call('terminate-instances', { 'instance-ids': id, 'skip-os-shutdown': [] });
      return 'done';
    } catch (error) {
      if (String(error).includes('Unknown options: --skip-os-shutdown')) return 'old-command';
      if (String(error).includes('SkipOsShutdown is not supported')) return 'unsupported-type';
      throw error;
    }
  }

  /** Terminates all instances of the cluster, deletes its stack, and waits until they are gone. */
  async remove(): Promise<void> {
    const terminateAll = async (): Promise<boolean> => {
      const instances = await this.list();
      const alive = instances.filter(({ state }) => state !== 'shutting-down');
      if (alive.length > 0) await this.terminate(alive.map(({ id }) => id));
      return instances.length === 0;
    };
    const complaint = `Some instances have not ended yet. Run again: ${COMMAND} down`;
    await waitFor(
      'EC2 to end the instances, which can take minutes',
      until(15, complaint, terminateAll),
    );
    // An instance that was launched a moment ago may be listed only now. The security group cannot go while it exists.
    await this.#stack.delete(terminateAll);
  }

  async #zoneOf(subnet: string): Promise<string> {
    const found = await this.#call<{ Subnets: [Subnet] }>('describe-subnets', {
      'subnet-ids': subnet,
    });
    return found.Subnets[0].AvailabilityZone;
  }

  async #defaultSubnets(): Promise<[Subnet, ...Subnet[]]> {
    const { Subnets } = await this.#call<{ Subnets: Subnet[] }>('describe-subnets', {
      filters: 'Name=default-for-az,Values=true',
    });
    const [first, ...others] = Subnets;
    if (first !== undefined) return [first, ...others];
    throw new Failure(
      `${this.region} has no default VPC. Create it with: aws ec2 create-default-vpc --region ${this.region}`,
    );
  }

  #call<Answer>(call: string, options: Parameters<typeof callAws>[2]): Promise<Answer> {
    return callAws(this.region, `ec2 ${call}`, options);
  }
}

/** Whether this machine has launched instances for the cluster. It does not ask AWS, which may be what has failed. */
export function hasLaunched({ name, region }: Selection): boolean {
  return listKnown()
    .filter((known) => known.name === name && known.region === (region ?? known.region))
    .flatMap(({ folder }) => readPlan(join(HOME, folder))?.hosts ?? [])
    .some(({ instanceId }) => instanceId !== undefined);
}

/** Lists the clusters that this machine has made. */
function listKnown() {
  return (existsSync(HOME) ? readdirSync(HOME) : []).flatMap((folder) => {
    const [, account, region, name] = /^(\d+)-([a-z-]+\d+)-(.+)$/.exec(folder) ?? [];
    return existsSync(join(HOME, folder, FILES.plan)) ? { account, region, name, folder } : [];
  });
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
