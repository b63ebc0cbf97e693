/** Estimates what a deployment costs, from its templates and AWS's list prices. `deploy` shows the result before it asks. */
import { extractHosts, extractVolumes } from './facts.js';
import { ofType } from './resources.js';
import type { Templates } from './resources.js';

/** On-demand list prices of us-east-1 in November 2026, in US dollars. Other regions differ. */
export const PRICES = {
  hour: {
    't4g.nano': 0.0042,
    't4g.micro': 0.0084,
    't4g.small': 0.0168,
    't4g.medium': 0.0336,
    't4g.large': 0.0672,
    't2.micro': 0.0116,
    't2.small': 0.023,
    't2.medium': 0.0464,
    't3.micro': 0.0104,
    't3.small': 0.0208,
    't3.medium': 0.0416,
    't3.large': 0.0832,
    'c7g.medium': 0.0361,
    'm7g.large': 0.0816,
  } as Readonly<Record<string, number>>,
  addressHour: 0.005,
  balancerHour: 0.0225,
  natHour: 0.045,
  gibMonth: 0.08,
  bucketGibMonth: 0.023,
  /** The price of 1 GB between two zones, for sender and receiver together. */
  zoneGB: 0.02,
} as const;

/** The size of a 1 KiB write on the network, including the protocol overhead. */
const WRITE_BYTES = 1_400;
/** The traffic of heartbeats and status messages between two hosts. */
const IDLE_BYTES_A_SECOND = 4_000;

export const HOURS_A_MONTH = 730;
const SECONDS_AN_HOUR = 3_600;
const GB = 1e9;

export interface CostLine {
  readonly label: string;
  readonly dollarsAnHour: number;
  /** Whether the cost continues after the hosts' stack is deleted. */
  readonly isKept: boolean;
}

/**
 * Estimates the cost for a given rate of 1 KiB writes. It leaves out reads, logs, backups and API requests, which
 * depend on use, and instances of a type that `PRICES` lacks.
 */
export function estimateCost(templates: Templates, writesASecond: number): readonly CostLine[] {
  const { hosts } = templates;
  const machines = extractHosts(templates);
  const addresses = JSON.stringify(hosts).match(/"AssociatePublicIpAddress":true/g)?.length ?? 0;
  const nats = ofType(hosts, 'AWS::EC2::NatGateway').length;
  const balancers = ofType(hosts, 'AWS::ElasticLoadBalancingV2::LoadBalancer').length;
  const rootGiB = [...JSON.stringify(hosts).matchAll(/"VolumeSize":(\d+)/g)]
    .map(([, size]) => Number(size))
    .reduce((sum, size) => sum + size, 0);
  const dataGiB = extractVolumes(templates).reduce((sum, { sizeGiB }) => sum + sizeGiB, 0);
  const bytesASecond = WRITE_BYTES * writesASecond + IDLE_BYTES_A_SECOND;
  const gbAnHour = (countZoneCrossings(templates) * bytesASecond * SECONDS_AN_HOUR) / GB;
  const disk = (gib: number): number => (gib * PRICES.gibMonth) / HOURS_A_MONTH;
  return [
    ...machines.map(({ name, instanceType }) =>
      hostsLine(`${name}, ${instanceType}`, PRICES.hour[instanceType] ?? 0),
    ),
    hostsLine(`${addresses} public addresses`, addresses * PRICES.addressHour),
    hostsLine(`${nats} NAT gateways`, nats * PRICES.natHour),
    hostsLine(`${balancers} load balancers`, balancers * PRICES.balancerHour),
    hostsLine(
      `traffic between zones at ${writesASecond} writes a second`,
      gbAnHour * PRICES.zoneGB,
    ),
    hostsLine(`${rootGiB} GiB of root disks`, disk(rootGiB)),
    { label: `${dataGiB} GiB of data volumes`, dollarsAnHour: disk(dataGiB), isKept: true },
  ].filter(({ dollarsAnHour }) => dollarsAnHour > 0);
}

/** How often a write goes from one zone to another: to each follower, and from a proxy to the leader. */
function countZoneCrossings(templates: Templates): number {
  const [leader, ...followers] = extractVolumes(templates);
  const isElsewhere = ({ zone }: { readonly zone: number }): boolean => zone !== leader?.zone;
  const proxies = extractHosts(templates).filter(({ name }) => name.startsWith('proxy-'));
  const share = proxies.filter(isElsewhere).length / Math.max(1, proxies.length);
  return followers.filter(isElsewhere).length + share;
}

export const sumHourlyCost = (lines: readonly CostLine[]): number =>
  lines.reduce((sum, { dollarsAnHour }) => sum + dollarsAnHour, 0);

/** Returns a line for a cost that ends when the hosts' stack is deleted. */
const hostsLine = (label: string, dollarsAnHour: number): CostLine => ({
  label,
  dollarsAnHour,
  isKept: false,
});
