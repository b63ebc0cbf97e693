/** Parameters for situations that several bugs need, and that random worlds rarely reach. */
import type { PlanOverrides } from '../../cluster/index.js';

/** No random losses and delays, so that they do not end the effects of the faults. */
const CALM: PlanOverrides['fixed'] = {
  conditions: { delayMin: 0.2, delayMean: 0.5, spikeChance: 0, spikeMs: 20, keepAliveMs: 3_000 },
  lossChance: 0,
  duplicateChance: 0,
  strayChance: 0,
  diskMsMean: 1,
};

/**
 * An old leader that gets reads, but does not know that it was replaced. Elections take long, and many readers pause
 * for about the same time. So some read between the new leader's first write and the late answers that the old leader
 * takes for confirmations. Writers connect directly to the nodes, so that they soon reach the new leader.
 */
export const MISLED: PlanOverrides = {
  nodes: 3,
  kinds: ['mislead-leader'],
  fixed: {
    ...CALM,
    electionTimeoutMsMin: 1_000,
    readersPerNode: 4,
    readerThinkMs: 500,
    clients: 3,
    callersPerClient: 2,
    thinkMs: 30,
    directChance: 1,
  },
};

/** Many clients use leases, and leaders change. */
export const LEASES: PlanOverrides = {
  nodes: 3,
  kinds: ['crash-leader'],
  fixed: {
    leaseHolders: 6,
    electionTimeoutMsMin: 300,
    diskMsMean: 5,
    clients: 1,
    callersPerClient: 1,
    thinkMs: 200,
    readersPerNode: 0,
  },
};

/** Many keep-alives meet the end of their lease, which takes long because disks are slow. Nothing else happens. */
export const LATE_KEEP_ALIVES: PlanOverrides = {
  nodes: 3,
  kinds: [],
  fixed: {
    ...CALM,
    leaseHolders: 8,
    diskMsMean: 20,
    electionTimeoutMsMin: 300,
    faultsMs: 10_000,
    clients: 1,
    callersPerClient: 1,
    thinkMs: 200,
    readersPerNode: 0,
  },
};

/** Many clients watch what others write, and lose their nodes and proxies. */
export const WATCHES: PlanOverrides = {
  nodes: 3,
  kinds: ['crash-node', 'crash-proxy'],
  fixed: {
    ...CALM,
    watchers: 6,
    leaseHolders: 0,
    proxies: 2,
    electionTimeoutMsMin: 300,
    faultsMs: 5_000,
    clients: 2,
    callersPerClient: 2,
    thinkMs: 20,
    readersPerNode: 0,
    large: false,
  },
};

/** Many watches begin at followers that are behind, because writes are frequent and messages slow. */
export const WATCHES_BEHIND: PlanOverrides = {
  nodes: 3,
  kinds: [],
  fixed: {
    ...WATCHES.fixed,
    conditions: { delayMin: 5, delayMean: 10, spikeChance: 0, spikeMs: 20, keepAliveMs: 3_000 },
    watchers: 12,
    thinkMs: 10,
    faultsMs: 2_000,
  },
};

/**
 * Slow clients watch. Their watches move only once, when a node is kept down at the end of the faults. A second move
 * would hide the bug.
 */
export const WATCHES_MOVED: PlanOverrides = {
  nodes: 3,
  kinds: [],
  fixed: {
    ...WATCHES.fixed,
    conditions: { delayMin: 10, delayMean: 5, spikeChance: 0, spikeMs: 20, keepAliveMs: 3_000 },
    watchers: 20,
    proxies: 1,
    clients: 1,
    callersPerClient: 2,
    thinkMs: 2,
    faultsMs: 2_500,
    spares: 0,
    capacity: 0,
    historyRevisions: 10_000,
    snapshotEntries: 1_000,
    sliceUnits: 1_000,
    largeValueBytes: 0,
    transcode: false,
    requestsMax: 8_192,
  },
};

/** Many watches of single keys, and revisions that are sent in several messages. */
export const WATCHES_IN_PARTS: PlanOverrides = {
  nodes: 3,
  kinds: [],
  fixed: {
    ...WATCHES.fixed,
    watchers: 12,
    large: true,
    sliceUnits: 10,
    clients: 1,
    thinkMs: 100,
    faultsMs: 1_000,
    capacity: 0,
    spares: 0,
  },
};

/** An isolated leader keeps entries that no other node has, and returns. */
export const CUT_OFF: PlanOverrides = {
  nodes: 3,
  kinds: ['isolate-leader', 'crash-leader'],
  fixed: { thinkMs: 30 },
};

/** The same, while the isolated leader should change the membership. */
export const CUT_OFF_CHANGING: PlanOverrides = {
  kinds: ['isolate-leader', 'add-member', 'remove-member'],
  fixed: { spares: 3, clients: 2, thinkMs: 100 },
};

/**
 * The log of the isolated leader grows beyond the next snapshot of the others. Snapshots come after few entries, and
 * many callers with short timeouts use the node that they know.
 */
export const CUT_OFF_BEHIND_SNAPSHOT: PlanOverrides = {
  nodes: 3,
  kinds: ['isolate-leader', 'mislead-leader'],
  fixed: {
    snapshotEntries: 5,
    snapshotQuietMs: 200,
    trailingEntries: 0,
    clients: 5,
    callersPerClient: 5,
    thinkMs: 200,
    callTimeoutMs: 500,
    directChance: 1,
  },
};

/**
 * A leader commits, answers and dies, and its messages to the others are lost or late. The new leader does not know
 * what is committed until it has committed an entry of its own. Slow disks extend this time, and readers wait at each
 * node.
 */
export const UNKNOWING: PlanOverrides = {
  nodes: 3,
  kinds: ['crash-leader'],
  fixed: {
    lossChance: 0.3,
    diskMsMean: 20,
    readersPerNode: 3,
    readerThinkMs: 50,
    clients: 2,
    thinkMs: 5,
    directChance: 0.7,
  },
};

/** Messages are duplicated while no candidate can win quickly. So a few votes may be counted as a majority. */
export const DOUBLED: PlanOverrides = {
  nodes: 5,
  kinds: ['partition', 'crash-leader'],
  fixed: { duplicateChance: 0.3 },
};

/** An old leader returns from isolation while its peers have moved on to a new term. */
export const OLD_LEADER: PlanOverrides = {
  nodes: 3,
  kinds: ['isolate-leader', 'mislead-leader'],
  fixed: { thinkMs: 30 },
};

/** Pending writes lose their connection, and are sent again through another proxy, which soon gives up. */
export const SENT_AND_GIVEN_UP: PlanOverrides = {
  nodes: 3,
  kinds: ['crash-leader', 'break-streams'],
  fixed: {
    electionTimeoutMsMin: 1_000,
    callTimeoutMs: 10_000,
    queueTimeoutMs: 300,
    proxies: 2,
    directChance: 0,
    thinkMs: 30,
  },
};
