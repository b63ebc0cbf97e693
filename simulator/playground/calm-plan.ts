/** A world without random faults, slow enough for people to follow its messages. */
import type { NetworkConditions } from '../cluster/network.js';
import type { Plan } from '../cluster/plan.js';
import type { Start } from './types.js';

export const CALM = Object.freeze({
  linkMs: 10,
  diskMs: 2,
  heartbeatMs: 100,
  electionTimeoutMsMin: 1_000,
  snapshotEntries: 1_000,
});

/**
 * Production waits long enough before an early election for links that take this long. With slower links, two nodes would
 * often campaign together. So the playground waits longer, in proportion.
 */
const FAST_LINK_MS = 0.4;

/** How much the delays of messages vary at first, as a part of their mean. */
export const JITTER = 0.1;

export function delaysOf(linkMs: number, jitter: number): Omit<NetworkConditions, 'keepAliveMs'> {
  const delayMin = linkMs * (1 - jitter);
  return { delayMin, delayMean: 0, spikeChance: 1, spikeMs: linkMs * 2 * jitter };
}

export function calmPlan(start: Start): Plan {
  const linkMs = start.linkMs ?? CALM.linkMs;
  const snapshotEntries = start.snapshotEntries ?? CALM.snapshotEntries;
  const heartbeatMs = start.heartbeatMs ?? CALM.heartbeatMs;
  const electionTimeoutMsMin =
    start.electionMsMin ?? Math.max(CALM.electionTimeoutMsMin, 10 * heartbeatMs);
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
    conditions: { ...delaysOf(linkMs, JITTER), keepAliveMs: 8_000 },
    lossChance: 0,
    duplicateChance: 0,
    strayChance: 0,
    strayMs: 0,
    chunkMs: 0,
    chunkBytes: 4_096,
    batchBytesMax: 65_536,
    clockSkewMax: 0,
    snapshotEntries,
    snapshotQuietMs: 1e9,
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
    diskMsMean: start.diskMs ?? CALM.diskMs,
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
