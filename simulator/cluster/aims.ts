/**
 * Worlds that aim at the situations of `sometimes.ts` that random light worlds reach only once in many seeds. Every
 * fourth seed has one of `AIMS`, and another fourth of the seeds have one of `RECOVERY_AIMS`.
 * Whatever a world does not set is still drawn.
 */
import { COURSES } from './etcd-api/courses.js';
import type { PlanOverrides } from './plan.js';

const SEEDS_PER_AIM = 4;
/** This many seeds in a row have each of `RECOVERY_AIMS` once. */
const RECOVERY_PERIOD = 20;
/** One of this many seeds has one of `CLOCK_AIMS`. */
const CLOCK_PERIOD = 20;

const FEW_CLIENTS: PlanOverrides['fixed'] = {
  electionTimeoutMsMin: 300,
  readersPerNode: 0,
  leaseHolders: 0,
  watchers: 0,
  large: false,
  capacity: 0,
};

const AIMS: readonly PlanOverrides[] = [
  // A follower loses entries while its leader stays.
  {
    nodes: 3,
    kinds: ['older-disk'],
    fixed: {
      ...FEW_CLIENTS,
      clients: 1,
      callersPerClient: 1,
      thinkMs: 100,
      diskMsMean: 1,
      faultsMs: 12_000,
    },
  },
  // The cluster is well enough to change its members.
  {
    nodes: 5,
    kinds: ['add-member', 'remove-member', 'rot', 'wipe', 'add-in-isolation'],
    fixed: {
      ...FEW_CLIENTS,
      spares: 3,
      clients: 1,
      segmentBytes: 1_000,
      thinkMs: 100,
      etcdClients: { inquirers: 1 },
    },
  },
  // Writes arrive after their repetition, or after the end of their session.
  {
    nodes: 3,
    kinds: ['hold-streams', 'late-requests', 'freeze-proxy', 'freeze-leader'],
    fixed: { ...FEW_CLIENTS, sessionTimeoutMs: 500, callTimeoutMs: 500, directChance: 0 },
  },
  // Watches get revisions of a hundred keys in several messages.
  {
    nodes: 3,
    kinds: ['crash-node'],
    fixed: { ...FEW_CLIENTS, watchers: 6, large: true, sliceUnits: 10, faultsMs: 3_000 },
  },
  // Floods of full size use up a caller's share of the memory.
  { nodes: 3, kinds: ['flood'], fixed: { ...FEW_CLIENTS, floodScale: 1, faultsMs: 1_500 } },
  COURSES.watches,
  COURSES.logins,
];

/** Nodes write many snapshots, one line at a time, and keep no log behind them. */
const SLOW_SNAPSHOTS: PlanOverrides['fixed'] = {
  ...FEW_CLIENTS,
  conditions: { delayMin: 0.2, delayMean: 0.5, spikeChance: 0, spikeMs: 20, keepAliveMs: 1_000 },
  lossChance: 0,
  duplicateChance: 0,
  strayChance: 0,
  diskMsMean: 0.5,
  chunkMs: 0,
  faultsMs: 4_000,
  clients: 2,
  callersPerClient: 2,
  thinkMs: 60,
  largeValueBytes: 0,
  sliceUnits: 1,
  snapshotEntries: 10,
  trailingEntries: 0,
  historyRevisions: 50,
};

/** Replays take seconds. Meanwhile the leader ends, or sends a snapshot. */
export const SLOW_REPLAYS: PlanOverrides = {
  nodes: 3,
  kinds: ['end-leader-in-replay'],
  strikeEveryMs: 2_500,
  fixed: {
    ...SLOW_SNAPSHOTS,
    replaySliceMs: 40,
    snapshotEntries: 500,
    snapshotQuietMs: 60_000,
    snapshotBytes: 1 << 20,
    faultsMs: 8_500,
    thinkMs: 30,
  },
};

const RECOVERY_AIMS: readonly PlanOverrides[] = [
  // The leader's snapshot overtakes the one that a follower writes.
  {
    nodes: 3,
    kinds: ['freeze-in-snapshot', 'damage-chunk'],
    strikeEveryMs: 400,
    fixed: { ...SLOW_SNAPSHOTS, watchers: 1 },
  },
  // The same with a few KiB for old versions and for the log: writes wait, and a follower drops its keys.
  {
    nodes: 3,
    kinds: ['freeze-in-snapshot'],
    strikeEveryMs: 300,
    fixed: {
      ...SLOW_SNAPSHOTS,
      memory: { runtime: 0, clients: 1 << 26, data: 0, snapshots: 1_200, log: 4_000 },
      historyRevisions: 35,
      chunkBytes: 262_144,
      watchers: 1,
    },
  },
  // Transfers take so long that newer snapshots replace theirs. Meanwhile rights end, and calls wait for memory.
  {
    nodes: 3,
    kinds: ['freeze-in-snapshot', 'delete-old-snapshot', 'damage-chunk'],
    strikeEveryMs: 400,
    fixed: {
      ...SLOW_SNAPSHOTS,
      sliceUnits: 1_000,
      chunkMs: 70,
      chunkBytes: 1_024,
      hasUsers: true,
      hasCostlyCalls: true,
      etcdClients: { callers: 2 },
    },
  },
  // Deposed leaders crash while they truncate their log, and followers while they replace it. Floods find many keys.
  {
    nodes: 3,
    kinds: ['isolate-leader', 'crash-in-repair', 'failing-disk', 'flood'],
    strikeEveryMs: 2_000,
    fixed: {
      ...SLOW_SNAPSHOTS,
      sliceUnits: 1_000,
      snapshotEntries: 100,
      segmentBytes: 1_000,
      faultsMs: 6_000,
      thinkMs: 100,
      directChance: 0,
    },
  },
  SLOW_REPLAYS,
];

const KEYS_WITH_DEADLINES: PlanOverrides['fixed'] = {
  ...FEW_CLIENTS,
  clients: 1,
  callersPerClient: 1,
  thinkMs: 100,
  spares: 0,
  counterClients: 3,
  tokenClients: 2,
  faultsMs: 6_000,
  diskMsMean: 1,
  asksToLead: true,
  lossChance: 0,
  clockSkewMax: 0.01,
};

/** One clock is hours wrong while leaders die and hand over. */
const ONE_WRONG_CLOCK: PlanOverrides = {
  nodes: 3,
  kinds: ['crash-leader', 'stop-node', 'transfer'],
  fixed: { ...KEYS_WITH_DEADLINES, farClocks: 'one' },
};

const CLOCK_AIMS: readonly PlanOverrides[] = [
  ONE_WRONG_CLOCK,
  { ...ONE_WRONG_CLOCK, nodes: 5 },
  ONE_WRONG_CLOCK,
  { nodes: 3, kinds: ['crash-leader'], fixed: { ...KEYS_WITH_DEADLINES, farClocks: 'all' } },
];

/** Returns null if the seed has no aim. */
export function aimOf(seed: number): PlanOverrides | null {
  if (seed % CLOCK_PERIOD === CLOCK_PERIOD - 1)
    return CLOCK_AIMS[Math.floor(seed / CLOCK_PERIOD) % CLOCK_AIMS.length] ?? null;
  if (seed % SEEDS_PER_AIM === 2)
    return RECOVERY_AIMS[Math.floor((seed % RECOVERY_PERIOD) / SEEDS_PER_AIM)] ?? null;
  if (seed % SEEDS_PER_AIM !== 0) return null;
  return AIMS[(seed / SEEDS_PER_AIM) % AIMS.length] ?? null;
}
