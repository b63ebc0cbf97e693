/** Turns a seed into a plan. */
import { aimOf } from './aims.js';
import {
  FAULT_KINDS,
  INDEPENDENT_KINDS,
  MEMBERSHIP_KINDS,
  type PlannedFault,
} from './faults/kinds.js';
import type { NetworkConditions } from './network.js';
import { ownRandom, type Plan, type PlanOverrides } from './plan.js';
import type { Random } from './random.js';

/** The values that decide how much a run costs. The seed picks from each list. */
const HEAVY = {
  nodes: [1, 3, 3, 3, 3, 3, 3, 5, 5, 5, 5, 7],
  faultsMsMin: 4_000,
  faultsMsMax: 15_000,
  /** The share of `faultsMs` before the first fault. */
  calmShare: [0],
  /** For all callers together. */
  callsPerSecondMax: [Infinity],
  sessionTimeoutMs: [2_000, 10_000, 60_000],
  readerThinkMs: [20, 50, 200],
  snapshotEntries: [20, 50, 100, 100, 1_000],
  trailingEntries: [0, 10, 100],
  historyRevisions: [20, 200, 10_000],
  capacity: [0, 0, 0, 0, 15_000, 40_000],
  crowdCallChance: 1,
  floodScale: 1,
};

/** A light world has the same faults, but fewer calls. Its limits are lower too, so that the calls still reach them. */
const LIGHT: typeof HEAVY = {
  nodes: [1, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 5, 5, 7],
  faultsMsMin: 3_000,
  faultsMsMax: 6_000,
  // Many faults need a cluster that has a leader and data. In a short run, earlier faults would often prevent that.
  calmShare: [0, 0.25, 0.25, 0.25],
  callsPerSecondMax: [20, 40, 100],
  sessionTimeoutMs: [2_000, 5_000, 15_000],
  readerThinkMs: [100, 200, 500],
  snapshotEntries: [10, 20, 40, 40, 1_000],
  trailingEntries: [0, 5, 40],
  historyRevisions: [10, 50, 10_000],
  capacity: [0, 0, 0, 0, 8_000, 20_000],
  crowdCallChance: 0.3,
  floodScale: 0.1,
};

/** Every world has these, unless the caller chooses the faults. */
const UNLESS_CHOSEN: PlanOverrides['fixed'] = {
  hasEpochs: true,
  followsMembers: true,
  revokesRights: true,
  floodsLongReads: true,
};

export function drawPlan(seed: number, overrides: PlanOverrides = {}): Plan {
  const { heavy = false, nodes, kinds, fixed } = overrides;
  const isFree = !heavy && nodes === undefined && kinds === undefined && fixed === undefined;
  const aim = isFree ? aimOf(seed) : null;
  if (aim === null) return drawWith(seed, overrides);
  return drawWith(seed, { ...aim, fixed: { adaptive: true, ...UNLESS_CHOSEN, ...aim.fixed } });
}

function drawWith(seed: number, overrides: PlanOverrides): Plan {
  const random = ownRandom(seed, 'plan');
  const { fixed = {} } = overrides;
  const size = overrides.heavy === true ? HEAVY : LIGHT;
  const nodes = overrides.nodes ?? random.pick(size.nodes);
  const faultsMs = fixed.faultsMs ?? random.integer(size.faultsMsMin, size.faultsMsMax);
  const spares = fixed.spares ?? (nodes > 1 && random.chance(0.5) ? 3 : 0);
  const electionTimeoutMsMin = fixed.electionTimeoutMsMin ?? random.pick([300, 500, 1_000]);
  const capacity = fixed.capacity ?? random.pick(size.capacity);
  const clients = fixed.clients ?? random.integer(1, 5);
  const callersPerClient = fixed.callersPerClient ?? random.integer(1, 5);
  const thinkMsMin = (1_000 * clients * callersPerClient) / random.pick(size.callsPerSecondMax);
  const period = { from: faultsMs * random.pick(size.calmShare), to: faultsMs };
  return {
    seed,
    nodes,
    spares,
    proxies: random.integer(1, 2),
    clients,
    callersPerClient,
    faultsMs,
    strikes: drawStrikes(seed, random, period, spares > 0, overrides),
    calls: null,
    electionTimeoutMsMin,
    electionTimeoutMsMax: 2 * electionTimeoutMsMin,
    fixedElectionTimeouts: random.chance(0.1),
    heartbeatMs: electionTimeoutMsMin / 10,
    conditions: drawConditions(random),
    ...drawRoughness(random),
    chunkMs: random.pick([0, 0, 5, 100]),
    chunkBytes: random.pick([1_024, 8_192, 262_144]),
    batchBytesMax: random.pick([1, 1_000, 262_144]),
    clockSkewMax: random.pick([0, 0, 0.01, 0.1]),
    snapshotEntries: random.pick(size.snapshotEntries),
    snapshotQuietMs: random.pick([200, 2_000]),
    trailingEntries: random.pick(size.trailingEntries),
    historyRevisions: random.pick(size.historyRevisions),
    sessionTimeoutMs: random.pick(size.sessionTimeoutMs),
    callTimeoutMs: random.pick([500, 3_000, 10_000, 30_000]),
    queueTimeoutMs: random.pick([1_000, 15_000]),
    diskMsMean: random.pick([0.1, 1, 5, 20]),
    thinkMs: Math.max(thinkMsMin, random.pick([2, 5, 30])),
    directChance: random.pick([0, 0.3, 0.7]),
    transcode: random.chance(0.2),
    readersPerNode: random.pick([0, 1, 1, 2]),
    readerThinkMs: random.pick(size.readerThinkMs),
    trailingBytes: 1 << 20,
    snapshotBytes: 1 << 20,
    largeValueBytes: 0,
    // Shorter than many outages, so that sessions expire while they have pending writes.
    ...(random.chance(0.15) && { sessionTimeoutMs: 500 }),
    large: random.chance(0.3),
    crowdCallChance: size.crowdCallChance,
    floodScale: size.floodScale,
    sliceUnits: random.pick([10, 10, 1_000]),
    // The byte limits, and not the number of entries, decide when snapshots are written and how much of the log stays.
    ...(random.chance(0.2) && {
      largeValueBytes: random.pick([2_000, 20_000]),
      trailingBytes: random.pick([0, 10_000, 50_000]),
      snapshotBytes: random.pick([20_000, 100_000]),
    }),
    ...(random.chance(0.25) && { requestsMax: random.pick([2, 8]) }),
    leaseHolders: random.pick([0, 0, 2, 4]),
    watchers: random.pick([0, 0, 1, 3]),
    capacity,
    // A caller that chooses the faults looks for something else, unless it asks for these clients.
    ...(overrides.kinds === undefined && drawEtcdClients(random, capacity)),
    ...(overrides.kinds === undefined && { adaptive: random.chance(0.6) }),
    ...(overrides.kinds === undefined && UNLESS_CHOSEN),
    // The lowest limit also takes transactions and logins through the steps.
    ...(overrides.kinds === undefined &&
      seed % 4 === 1 && { longCommandBytes: seed % 3 === 0 ? 300 : 1_500 }),
    ...(overrides.kinds === undefined && {
      wallClockErrorMsMax: random.pick([0, 200, 3_000, 36_000_000]),
      stressesParallelReads: random.chance(0.5),
      hasCostlyCalls: random.chance(0.5),
      segmentBytes: random.chance(0.6) ? random.pick([1_000, 8_000]) : undefined,
      asksToLead: random.chance(0.5),
      inquiresInWrites: random.chance(0.5),
    }),
    tokenClients: overrides.kinds === undefined ? ownRandom(seed, 'tokens').pick([0, 2]) : 0,
    closesCluster: overrides.kinds === undefined && ownRandom(seed, 'read-only').chance(0.2),
    replaySliceMs: overrides.kinds === undefined ? ownRandom(seed, 'replay').pick([1, 5, 20]) : 0,
    ...fixed,
  };
}

/** A cluster that is full can't add users. */
function drawEtcdClients(
  random: Random,
  capacity: number,
): Pick<Plan, 'etcdClients' | 'hasUsers' | 'maintainers'> {
  if (!random.chance(0.35)) return { etcdClients: { inquirers: 1 } };
  const etcdClients = {
    callers: random.pick([0, 1, 2]),
    watchers: random.pick([0, 1, 2]),
    contenders: random.pick([0, 2, 3]),
    inquirers: 1,
  };
  const hasUsers = capacity === 0 && random.chance(0.6);
  return { etcdClients, hasUsers, maintainers: hasUsers ? random.pick([0, 1, 2]) : 0 };
}

/** Enables each kind at random, with a random frequency. An enabled kind strikes at least once. */
function drawStrikes(
  seed: number,
  random: Random,
  { from, to }: { readonly from: number; readonly to: number },
  spares: boolean,
  { kinds: only, strikeEveryMs }: PlanOverrides,
): readonly PlannedFault[] {
  const strikes: PlannedFault[] = [];
  const share = random.pick([0.1, 0.2, 0.3, 0.5]);
  for (const kind of FAULT_KINDS) {
    const isIndependent = INDEPENDENT_KINDS.some((each) => each === kind);
    // Drawn even for disabled kinds, so that each kind keeps its draws.
    const draw = isIndependent ? ownRandom(seed, kind) : random.fork();
    const isOn = draw.chance(share);
    if (!(only?.includes(kind) ?? isOn) || (MEMBERSHIP_KINDS.has(kind) && !spares)) continue;
    const mean = strikeEveryMs ?? draw.between(300, 5_000);
    const first = from + (draw.exponential(mean) % (to - from));
    for (let at = first; at < to; at += draw.exponential(mean)) {
      strikes.push({ at, kind, seed: draw.bits() });
    }
  }
  return strikes.sort((a, b) => a.at - b.at);
}

function drawRoughness(
  random: Random,
): Pick<Plan, 'lossChance' | 'duplicateChance' | 'strayChance' | 'strayMs'> {
  const rough = random.chance(0.4);
  return {
    lossChance: rough ? random.between(0, 0.3) : 0,
    duplicateChance: rough ? random.between(0, 0.3) : 0,
    strayChance: rough ? random.between(0, 0.3) : 0,
    strayMs: random.pick([5, 50, 500]),
  };
}

function drawConditions(random: Random): NetworkConditions {
  return {
    delayMin: random.pick([0.05, 0.2, 1, 5]),
    delayMean: random.pick([0.1, 0.5, 2, 10]),
    spikeChance: random.pick([0, 0, 0.01, 0.05]),
    spikeMs: random.pick([20, 100, 400]),
    keepAliveMs: random.pick([1_000, 3_000, 8_000]),
  };
}
