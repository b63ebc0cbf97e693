/**
 * Small worlds in which the clients of etcd's API do most of the work, so that a few seeds reach their rare situations.
 */
import type { PlanOverrides } from '../plan.js';

const SMALL: PlanOverrides['fixed'] = {
  conditions: { delayMin: 2, delayMean: 5, spikeChance: 0, spikeMs: 20, keepAliveMs: 1_000 },
  lossChance: 0,
  duplicateChance: 0,
  strayChance: 0,
  diskMsMean: 1,
  faultsMs: 5_000,
  electionTimeoutMsMin: 500,
  callTimeoutMs: 3_000,
  spares: 0,
  capacity: 0,
  snapshotEntries: 1_000,
  clients: 1,
  callersPerClient: 1,
  thinkMs: 100,
  readersPerNode: 0,
  leaseHolders: 0,
  watchers: 0,
  large: false,
  largeValueBytes: 0,
  transcode: false,
};

export const COURSES = {
  /** These watches get revisions that the nodes send in several messages. */
  watches: {
    nodes: 3,
    kinds: ['crash-node'],
    fixed: { ...SMALL, large: true, sliceUnits: 10, etcdClients: { callers: 1, watchers: 3 } },
  },
  locks: {
    nodes: 3,
    kinds: ['crash-node'],
    fixed: { ...SMALL, etcdClients: { contenders: 6 } },
  },
  logins: {
    nodes: 3,
    kinds: [],
    fixed: {
      ...SMALL,
      faultsMs: 8_000,
      hasUsers: true,
      etcdClients: { watchers: 1, contenders: 1 },
    },
  },
  operators: {
    nodes: 3,
    kinds: ['isolate-leader', 'limp-leader'],
    fixed: { ...SMALL, faultsMs: 8_000, hasUsers: true, maintainers: 2 },
  },
} as const satisfies Record<string, PlanOverrides>;
