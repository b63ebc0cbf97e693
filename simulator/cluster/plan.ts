/**
 * The plan of a run: everything that is drawn from the seed before the start. It is serializable, so that the run can
 * be repeated with fewer faults or calls.
 */
import type { MemoryBudget } from '../../core/memory/budget.js';
import {
  FIRST_KINDS,
  LATER_KINDS,
  MEMBERSHIP_KINDS,
  OWN_DRAW_KINDS,
  type FaultKind,
  type PlannedFault,
} from './faults/kinds.js';
import type { NetworkConditions } from './network.js';
import { Random } from './random.js';

export interface Plan {
  readonly seed: number;
  readonly nodes: number;
  /** Nodes that are not members at first, and may join later. */
  readonly spares: number;
  readonly proxies: number;
  readonly clients: number;
  readonly callersPerClient: number;
  /** How long faults are injected, ms. */
  readonly faultsMs: number;
  /** The faults, ordered by time. */
  readonly strikes: readonly PlannedFault[];
  /** The numbers of the calls that are made; null: all of them. */
  readonly calls: readonly number[] | null;
  readonly electionTimeoutMsMin: number;
  readonly electionTimeoutMsMax: number;
  /** Each node has its own fixed timeout, and lost connections start no early elections: the written scenario (R7). */
  readonly fixedElectionTimeouts: boolean;
  /** Fixed timeouts by node number, ms. Null and missing ones: as above. */
  readonly electionTimeoutsMs?: readonly (number | null)[];
  readonly heartbeatMs: number;
  /** Nodes and proxies adapt their timeouts to the delays, as by default in production. Absent: no. */
  readonly adaptive?: boolean;
  /** Leaders begin epochs and record times. Absent: ids are log indexes, which keeps lessons and traces short. */
  readonly hasEpochs?: boolean;
  /** See `RaftConfig`. */
  readonly hintPauses?: number;
  readonly conditions: NetworkConditions;
  /** How often messages of the core are lost, duplicated, or delayed and reordered, and by how much. */
  readonly lossChance: number;
  readonly duplicateChance: number;
  readonly strayChance: number;
  readonly strayMs: number;
  /** The mean additional delay of a snapshot chunk, ms. */
  readonly chunkMs: number;
  /** The size of a snapshot chunk, and the limit for the entries of one message. */
  readonly chunkBytes: number;
  readonly batchBytesMax: number;
  /** The clocks run at 1 plus or minus up to this. */
  readonly clockSkewMax: number;
  readonly snapshotEntries: number;
  readonly snapshotQuietMs: number;
  readonly trailingEntries: number;
  readonly trailingBytes: number;
  /** A snapshot is due after this many bytes of commands. */
  readonly snapshotBytes: number;
  /** How much data the first node can hold, in bytes of memory; the others can hold more. 0: any amount. */
  readonly capacity: number;
  /** The memory of each node. Default: more than any run needs. */
  readonly memory?: MemoryBudget;
  /** The size of some values in bytes; 0: there are no large values. */
  readonly largeValueBytes: number;
  readonly historyRevisions: number;
  readonly sessionTimeoutMs: number;
  readonly callTimeoutMs: number;
  readonly queueTimeoutMs: number;
  readonly diskMsMean: number;
  /** The mean pause between two calls of a caller, ms. */
  readonly thinkMs: number;
  /** Each initial node has an extra client with this many callers that only read, and their mean pause, ms. */
  readonly readersPerNode: number;
  readonly readerThinkMs: number;
  /** How many unanswered requests a connection may have. Absent: a limit that no run reaches. */
  readonly requestsMax?: number;
  /** Clients that use leases. */
  readonly leaseHolders: number;
  /** Clients that watch keys. */
  readonly watchers: number;
  /** Clients that speak etcd's API to the proxies: how many of each kind. Absent: none. */
  readonly etcdClients?: EtcdClients | undefined;
  /** An administrator enables authentication, and an intruder tests it. Absent: no. */
  readonly hasUsers?: boolean;
  /** Clients that change members and move the leadership, if there are users. Absent: none. */
  readonly maintainers?: number;
  /** The share of clients that connect to the nodes instead of a proxy. */
  readonly directChance: number;
  /** Include large deletions and large binary values. */
  readonly large: boolean;
  /** The maximum work of a node in one event, in units. With a low value, large operations take several events. */
  readonly sliceUnits: number;
  /** Encode all messages with the production codecs. */
  readonly transcode: boolean;
}

export interface EtcdClients {
  /** They make the same calls as the other clients. */
  readonly callers?: number;
  /** Each has one stream with several watches. */
  readonly watchers?: number;
  /** They compete for a lock or in an election. */
  readonly contenders?: number;
}

/** Values that are set instead of drawn from the seed. */
export interface PlanOverrides {
  readonly nodes?: number;
  /** Inject only these kinds of faults. */
  readonly kinds?: readonly FaultKind[];
  readonly fixed?: Partial<Parameters>;
}

/** The parameters that can be set individually: speed, reliability and load of the world. */
export type Parameters = Omit<Plan, 'seed' | 'nodes' | 'strikes' | 'calls'>;

export function drawPlan(seed: number, overrides: PlanOverrides = {}): Plan {
  const source = new Random(seed);
  const random = source.fork();
  // Draws that were added later. They must not change the earlier ones.
  const later = source.fork();
  const { fixed = {} } = overrides;
  const nodes = overrides.nodes ?? random.pick([1, 3, 3, 3, 3, 3, 3, 5, 5, 5, 5, 7]);
  const faultsMs = fixed.faultsMs ?? random.integer(4_000, 15_000);
  const spares = fixed.spares ?? (nodes > 1 && random.chance(0.5) ? 3 : 0);
  const electionTimeoutMsMin = fixed.electionTimeoutMsMin ?? random.pick([300, 500, 1_000]);
  const capacity = ownRandom(seed, 'capacity').pick([0, 0, 0, 0, 15_000, 40_000]);
  return {
    seed,
    nodes,
    spares,
    proxies: random.integer(1, 2),
    clients: random.integer(1, 5),
    callersPerClient: random.integer(1, 5),
    faultsMs,
    strikes: [
      ...drawStrikes(random, faultsMs, spares > 0, FIRST_KINDS, [0.1, 0.2, 0.3, 0.5], overrides),
      ...drawStrikes(later, faultsMs, spares > 0, LATER_KINDS, [0.4], overrides),
      ...OWN_DRAW_KINDS.flatMap((kind) =>
        drawStrikes(ownRandom(seed, kind), faultsMs, spares > 0, [kind], [0.2], overrides),
      ),
    ].sort((a, b) => a.at - b.at),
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
    snapshotEntries: random.pick([20, 50, 100, 100, 1_000]),
    snapshotQuietMs: random.pick([200, 2_000]),
    trailingEntries: random.pick([0, 10, 100]),
    historyRevisions: random.pick([20, 200, 10_000]),
    sessionTimeoutMs: random.pick([2_000, 10_000, 60_000]),
    callTimeoutMs: random.pick([500, 3_000, 10_000, 30_000]),
    queueTimeoutMs: random.pick([1_000, 15_000]),
    diskMsMean: random.pick([0.1, 1, 5, 20]),
    thinkMs: random.pick([2, 5, 30]),
    directChance: random.pick([0, 0.3, 0.7]),
    transcode: random.chance(0.2),
    readersPerNode: later.pick([0, 1, 1, 2]),
    readerThinkMs: later.pick([20, 50, 200]),
    trailingBytes: 1 << 20,
    snapshotBytes: 1 << 20,
    largeValueBytes: 0,
    // Shorter than many outages, so that sessions expire while they have pending writes.
    ...(later.chance(0.15) && { sessionTimeoutMs: 500 }),
    large: later.chance(0.3),
    sliceUnits: later.pick([10, 10, 1_000]),
    // The byte limits, and not the number of entries, decide when snapshots are written and how much of the log stays.
    ...(later.chance(0.2) && {
      largeValueBytes: later.pick([2_000, 20_000]),
      trailingBytes: later.pick([0, 10_000, 50_000]),
      snapshotBytes: later.pick([20_000, 100_000]),
    }),
    ...(ownRandom(seed, 'requests').chance(0.25) && { requestsMax: seed % 2 === 0 ? 2 : 8 }),
    leaseHolders: ownRandom(seed, 'leases').pick([0, 0, 2, 4]),
    watchers: ownRandom(seed, 'watchers').pick([0, 0, 1, 3]),
    capacity,
    // A caller that chooses the faults looks for something else, unless it asks for these clients.
    ...(overrides.kinds === undefined && drawEtcdClients(seed, fixed.capacity ?? capacity)),
    ...(overrides.kinds === undefined && { adaptive: ownRandom(seed, 'timers').chance(0.6) }),
    ...(overrides.kinds === undefined && { hasEpochs: true }),
    ...fixed,
  };
}

/** A cluster that is full can't add users. */
function drawEtcdClients(
  seed: number,
  capacity: number,
): Pick<Plan, 'etcdClients' | 'hasUsers' | 'maintainers'> {
  const random = ownRandom(seed, 'etcd');
  if (!random.chance(0.3)) return {};
  const etcdClients = {
    callers: random.pick([0, 1, 2]),
    watchers: random.pick([0, 1, 2]),
    contenders: random.pick([0, 2, 3]),
  };
  const hasUsers = capacity === 0 && random.chance(0.4);
  return { etcdClients, hasUsers, maintainers: hasUsers ? random.pick([0, 1, 2]) : 0 };
}

/** A source for later additions, so that they do not change the earlier draws. */
export function ownRandom(seed: number, kind: string): Random {
  let mixed = seed;
  for (const letter of kind) mixed = (Math.imul(mixed, 31) + letter.charCodeAt(0)) >>> 0;
  return new Random(mixed);
}

/** Enables each kind at random, with a random frequency. */
function drawStrikes(
  random: Random,
  faultsMs: number,
  spares: boolean,
  kinds: readonly FaultKind[],
  shares: readonly number[],
  only: PlanOverrides,
): readonly PlannedFault[] {
  const strikes: PlannedFault[] = [];
  const share = random.pick(shares);
  for (const kind of kinds) {
    // Drawn even for disabled kinds, so that each kind keeps its draws.
    const draw = random.fork();
    const isOn = draw.chance(share);
    if (!(only.kinds?.includes(kind) ?? isOn) || (MEMBERSHIP_KINDS.has(kind) && !spares)) continue;
    const mean = draw.between(300, 5_000);
    for (let at = draw.exponential(mean); at < faultsMs; at += draw.exponential(mean)) {
      strikes.push({ at, kind, seed: draw.bits() });
    }
  }
  return strikes;
}

/** The kinds of faults in the plan. */
export function kindsOf(plan: Plan): ReadonlySet<FaultKind> {
  return new Set(plan.strikes.map(({ kind }) => kind));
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
