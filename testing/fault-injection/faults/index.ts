/** The faults, by the names that cases and `--faults` use. */
import type { Case } from '../case.js';
import type { Need } from '../hosts/needs.js';
import { busyProcessors } from '../procedures/busy.js';
import { cutOffProxy } from '../procedures/cut-off-proxy.js';
import { deleteMany } from '../procedures/deletion.js';
import { fillDiskOf } from '../procedures/full-disk.js';
import { competeForLock } from '../procedures/locks.js';
import { liveLong } from '../procedures/long-life.js';
import { loseMajority } from '../procedures/majority-lost.js';
import { grow, moveNodes, replaceWipedNode, shrink } from '../procedures/members.js';
import { fillQuota } from '../procedures/quota.js';
import { OVERLOADS, recover, restartFullNodes } from '../small-host/index.js';
import { AIMED_FAULTS, isolateLeader, PROXY_FAULTS, resetEtcd } from './aimed-faults.js';
import { clockJump } from './clock-faults.js';
import { failingDisk, fullDisk, slowDisk, stalledDisk } from './disk-faults.js';
import type { Fault } from './fault.js';
import { clog, cutNetwork, delay, loss, narrow, reset } from './network-faults.js';
import { blackout, freeze, kill, powerCut, restart } from './process-faults.js';
import { VANISHING } from './vanishing.js';

export { AIMED_FAULTS, OVERLOADS, VANISHING };

/** These choose their victims and their strength at random, and can overlap. */
export const RANDOM_FAULTS = {
  kill,
  restart,
  freeze,
  blackout,
  power: powerCut,
  partition: cutNetwork,
  loss,
  reset,
  clog,
  delay,
  narrow,
  'slow-disk': slowDisk,
  'stalled-disk': stalledDisk,
  'failing-disk': failingDisk,
  'full-disk': fullDisk,
  clock: clockJump,
};

const ALL = {
  ...RANDOM_FAULTS,
  ...AIMED_FAULTS,
  ...PROXY_FAULTS,
  ...VANISHING,
  ...OVERLOADS,
  recover,
  'restart-full-nodes': restartFullNodes,
  busy: busyProcessors,
  'cut-off-proxy': cutOffProxy,
  'compete-for-lock': competeForLock,
  'isolate-leader': isolateLeader,
  'reset-etcd': resetEtcd,
  'replace-wiped-node': replaceWipedNode,
  grow,
  shrink,
  'move-nodes': moveNodes,
  'lose-majority': loseMajority,
  'fill-follower-disk': fillDiskOf('follower'),
  'fill-leader-disk': fillDiskOf('leader'),
  'delete-many': deleteMany,
  'fill-quota': fillQuota,
  'live-long': liveLong,
};

export type FaultName = keyof typeof ALL;
export const FAULTS: Readonly<Record<FaultName, Fault>> = ALL;

/** Each fault of the case, once. */
export function faultsOf({ firstFaults, faults, lastFaults }: Case<FaultName>): readonly Fault[] {
  return [...new Set([...firstFaults, ...faults, ...lastFaults])].map((name) => FAULTS[name]);
}

export function needsOf(row: Case<FaultName>): ReadonlySet<Need> {
  const all = new Set([...row.needs, ...faultsOf(row).flatMap(({ needs = [] }) => needs)]);
  return row.clients.includes('etcd-go') || row.robustness !== null ? all.add('go') : all;
}
