/**
 * Defines the two sizes of a deployment, which --profile selects: `minimal` for learning, and `production`. Everything that
 * differs between them is here.
 */

import { RetentionDays } from 'aws-cdk-lib/aws-logs';

export interface Machine {
  /** The EC2 instance type. The defaults have Arm processors, for which JavaScript needs no separate build. */
  readonly type: string;
  readonly rootGiB: number;
}

export interface Profile {
  readonly name: 'minimal' | 'production';
  readonly node: Machine;
  readonly dataGiB: number;
  readonly proxies: number;
  readonly proxy: Machine;
  /** A host that only runs the `relevo` command, or null if the profile has none. */
  readonly client: Machine | null;
  /** Private subnets reach the outside through NAT gateways; with none, hosts have public addresses. */
  readonly natGateways: number;
  /** One address for all proxies, for clients that take only one. */
  readonly hasLoadBalancer: boolean;
  readonly logRetention: RetentionDays;
  /** The average rate of 1 KiB writes that the cost estimate assumes. */
  readonly writesASecond: number;
}

const MINIMAL: Profile = {
  name: 'minimal',
  node: { type: 't4g.small', rootGiB: 8 },
  dataGiB: 10,
  proxies: 1,
  proxy: { type: 't4g.micro', rootGiB: 8 },
  // t4g.nano is too small: with half a GiB, the package manager of Amazon Linux 2023 runs out of memory.
  client: { type: 't4g.micro', rootGiB: 8 },
  natGateways: 0,
  hasLoadBalancer: false,
  logRetention: RetentionDays.ONE_WEEK,
  writesASecond: 1,
};

const PRODUCTION: Profile = {
  name: 'production',
  node: { type: 'm7g.large', rootGiB: 16 },
  dataGiB: 50,
  proxies: 2,
  proxy: { type: 'c7g.medium', rootGiB: 16 },
  client: null,
  natGateways: 1,
  hasLoadBalancer: true,
  logRetention: RetentionDays.THREE_MONTHS,
  writesASecond: 100,
};

export const PROFILES = { minimal: MINIMAL, production: PRODUCTION } as const;

/** Returns the profile with this name. Throws if there is none. */
export function getProfile(name: string): Profile {
  if (name === 'minimal' || name === 'production') return PROFILES[name];
  throw new Error(`profile=${name}: expected ${Object.keys(PROFILES).join(' or ')}`);
}
