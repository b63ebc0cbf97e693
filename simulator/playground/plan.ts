/**
 * Builds the simulator's `Plan` (the parameters of a run) for a playground. Unlike the plan of a random test, it has no
 * random faults and no automatic clients, and its links are slow enough for people to follow the messages.
 */
import type { NetworkConditions } from '../cluster/network.js';
import type { Plan } from '../cluster/plan.js';
import type { Start } from './types.js';

/** The values for settings that `Start` leaves out. */
export const DEFAULTS = Object.freeze({
  linkMs: 10,
  diskMs: 2,
  heartbeatMs: 100,
  electionTimeoutMsMin: 1_000,
  snapshotEntries: 1_000,
});

/**
 * Production waits long enough before an early election for links that take this long.
 * With slower links, two nodes would often campaign together. So the playground waits longer, in proportion.
 */
const FAST_LINK_MS = 0.4;

/** A stream over a cut link breaks after this time. */
const KEEP_ALIVE_MS = 8_000;
const HEARTBEATS_PER_TIMEOUT = 10;
const NEVER_MS = 1e9;

/** How much the delays of messages vary at first, as a part of their mean. */
export const JITTER = 0.1;

/** Returns network conditions with delays of `linkMs`, plus or minus the share `jitter` of it. */
export function computeDelays(
  linkMs: number,
  jitter: number,
): Omit<NetworkConditions, 'keepAliveMs'> {
  const delayMin = linkMs * (1 - jitter);
  return { delayMin, delayMean: 0, spikeChance: 1, spikeMs: linkMs * 2 * jitter };
}

export function createPlan(start: Start): Plan {
  const linkMs = start.linkMs ?? DEFAULTS.linkMs;
  const snapshotEntries = start.snapshotEntries ?? DEFAULTS.snapshotEntries;
  const heartbeatMs = start.heartbeatMs ?? DEFAULTS.heartbeatMs;
  const electionTimeoutMsMin =
    start.electionMsMin ??
    Math.max(DEFAULTS.electionTimeoutMsMin, HEARTBEATS_PER_TIMEOUT * heartbeatMs);
  return {
    seed: start.seed,
    nodes: start.nodes,
    spares: 0,
    proxies: 1,
    clients: 0,
    callersPerClient: 0,
    faultsMs: 0,
    strikes: [],
    calls: null,
    electionTimeoutMsMin,
    electionTimeoutMsMax: 2 * electionTimeoutMsMin,
    fixedElectionTimeouts: false,
    ...(start.electionMs === undefined ? {} : { electionTimeoutsMs: start.electionMs }),
    heartbeatMs,
    // Adaptive timers measure the links themselves.
    ...(start.adaptive === true ? { adaptive: true } : { hintPauses: linkMs / FAST_LINK_MS }),
    conditions: { ...computeDelays(linkMs, JITTER), keepAliveMs: KEEP_ALIVE_MS },
    lossChance: 0,
    duplicateChance: 0,
    strayChance: 0,
    strayMs: 0,
    chunkMs: 0,
    chunkBytes: 4_096,
    batchBytesMax: start.unbatched === true ? 1 : 65_536,
    clockSkewMax: 0,
    snapshotEntries,
    snapshotQuietMs: NEVER_MS,
    // Keep only a short log, so that a node that was down for long needs the snapshot.
    trailingEntries: Math.floor(snapshotEntries / 10),
    trailingBytes: 1 << 20,
    snapshotBytes: 1 << 20,
    largeValueBytes: 0,
    historyRevisions: 10_000,
    capacity: 0,
    sessionTimeoutMs: 60_000,
    callTimeoutMs: 30_000,
    queueTimeoutMs: 15_000,
    diskMsMean: start.diskMs ?? DEFAULTS.diskMs,
    thinkMs: 0,
    readersPerNode: 0,
    readerThinkMs: 0,
    leaseHolders: 0,
    watchers: 0,
    directChance: 0,
    transcode: false,
    large: false,
    sliceUnits: 1_000,
  };
}
