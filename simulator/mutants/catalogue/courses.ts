/**
 * The worlds in which the simulator looks for each mutant. Random worlds rarely reach most of these situations,
 * and spend their time on other things.
 */
import type { FaultKind, PlanOverrides } from '../../cluster/index.js';

type Fixed = NonNullable<PlanOverrides['fixed']>;

/** A short run with few callers, without random losses and delays that could end the effects of the faults. */
const BARE: Fixed = {
  faultsMs: 3_000,
  electionTimeoutMsMin: 300,
  conditions: { delayMin: 0.2, delayMean: 0.5, spikeChance: 0, spikeMs: 20, keepAliveMs: 3_000 },
  lossChance: 0,
  duplicateChance: 0,
  strayChance: 0,
  diskMsMean: 1,
  spares: 0,
  proxies: 1,
  clients: 1,
  callersPerClient: 2,
  thinkMs: 100,
  readersPerNode: 0,
  leaseHolders: 0,
  counterClients: 0,
  watchers: 0,
  capacity: 0,
  large: false,
  largeValueBytes: 0,
  transcode: false,
};

/** Three nodes in a bare world, with only these kinds of faults. */
export function courseOf(kinds: readonly FaultKind[], fixed: Fixed = {}): PlanOverrides {
  return { nodes: 3, kinds, fixed: { ...BARE, ...fixed } };
}

/** Each message takes at least `ms`, and twice that on average. */
export function delayed(ms: number): Fixed {
  return {
    conditions: { delayMin: ms, delayMean: ms, spikeChance: 0, spikeMs: 20, keepAliveMs: 3_000 },
  };
}

/**
 * An old leader that gets reads, but does not know that it was replaced. Elections take long, and many readers pause
 * for about the same time. So some read between the new leader's first write and the late answers that the old leader
 * takes for confirmations. Writers connect directly to the nodes, so that they soon reach the new leader.
 */
export const MISLED = courseOf(['mislead-leader'], {
  faultsMs: 6_000,
  electionTimeoutMsMin: 1_000,
  readersPerNode: 4,
  readerThinkMs: 500,
  clients: 3,
  callersPerClient: 1,
  directChance: 1,
});

/** Many clients use leases, and leaders change. */
export const LEASES = courseOf(['crash-leader'], { leaseHolders: 6, diskMsMean: 5 });

/** Keys and leases expire while the wall clocks differ and step. */
export const WRONG_CLOCKS = courseOf(['crash-leader'], {
  leaseHolders: 4,
  counterClients: 4,
  wallClockErrorMsMax: 1_000,
  faultsMs: 4_000,
});

/** Keys expire, and nothing else happens. */
export const EXPIRING_KEYS = courseOf([], { counterClients: 4 });

/** Many keep-alives meet the end of their lease, which takes long because disks are slow. Nothing else happens. */
export const LATE_KEEP_ALIVES = courseOf([], { leaseHolders: 8, diskMsMean: 20, faultsMs: 5_000 });

/** Many clients watch what others write, and lose their nodes and proxies. */
export const WATCHES = courseOf(['crash-node', 'crash-proxy'], {
  watchers: 6,
  proxies: 2,
  thinkMs: 40,
  faultsMs: 2_000,
});

/** Many watches begin at followers that are behind, because writes are frequent and messages slow. */
export const WATCHES_BEHIND = courseOf([], {
  ...delayed(8),
  watchers: 12,
  proxies: 2,
  clients: 2,
  thinkMs: 10,
  faultsMs: 1_500,
});

/**
 * Slow clients watch. Their watches move only once, when a node is kept down at the end of the faults. A second move
 * would hide the bug.
 */
export const WATCHES_MOVED = courseOf([], {
  ...delayed(8),
  watchers: 20,
  thinkMs: 2,
  faultsMs: 2_500,
  historyRevisions: 10_000,
  snapshotEntries: 1_000,
  sliceUnits: 1_000,
  requestsMax: 8_192,
});

/** Many watches of single keys, and revisions that are sent in several messages. */
export const WATCHES_IN_PARTS = courseOf([], {
  watchers: 12,
  large: true,
  sliceUnits: 10,
  faultsMs: 1_000,
});

/** An isolated leader keeps entries that no other node has, and returns. Its callers wait for it. */
export const CUT_OFF = courseOf(['isolate-leader'], {
  clients: 3,
  directChance: 1,
  callTimeoutMs: 10_000,
  snapshotEntries: 1_000,
});

/** The same, while the isolated leader should change the membership. */
export const CUT_OFF_CHANGING = courseOf(['isolate-leader', 'add-member', 'remove-member'], {
  spares: 3,
  electionTimeoutMsMin: 1_000,
  faultsMs: 8_000,
  thinkMs: 500,
  snapshotEntries: 1_000,
});

/**
 * The log of the isolated leader grows beyond the next snapshot of the others, because many callers use the node that
 * they know. Snapshots are far enough apart that it returns before the one after that.
 */
export const CUT_OFF_BEHIND_SNAPSHOT = courseOf(['mislead-leader'], {
  electionTimeoutMsMin: 1_000,
  faultsMs: 5_000,
  snapshotEntries: 25,
  snapshotQuietMs: 60_000,
  trailingEntries: 0,
  callersPerClient: 20,
  thinkMs: 1_000,
  callTimeoutMs: 500,
  directChance: 1,
});

/**
 * All nodes crash, and the newest commit index is not on their disks. The new leader does not know what is committed
 * until it has committed an entry of its own. Slow disks extend this time, and readers wait at each node.
 */
export const UNKNOWING = courseOf(['crash-all'], {
  faultsMs: 5_000,
  diskMsMean: 25,
  readersPerNode: 2,
  readerThinkMs: 300,
  thinkMs: 5,
  callTimeoutMs: 10_000,
  directChance: 1,
});

/** Followers are often behind, because they lose messages, and the proxy sends them many reads. */
export const FOLLOWERS_BEHIND = courseOf([], {
  lossChance: 0.3,
  diskMsMean: 5,
  callersPerClient: 4,
  thinkMs: 20,
  directChance: 0,
  faultsMs: 1_500,
});

/** Nodes restart from their snapshots. */
export const RESTARTS = courseOf(['crash-node'], { snapshotEntries: 5 });

/** Connections break while writes wait for slow disks, so the writes are sent again. */
export const RESENT = courseOf(['break-streams'], {
  diskMsMean: 20,
  callersPerClient: 4,
  thinkMs: 10,
  sessionTimeoutMs: 60_000,
});

/** Writes wait for a disk and lose their connection. They are sent again through another proxy, which soon gives up. */
export const SENT_AND_GIVEN_UP = courseOf(['stall-disk', 'hang-leader-disk', 'break-streams'], {
  electionTimeoutMsMin: 1_000,
  faultsMs: 5_000,
  callTimeoutMs: 10_000,
  queueTimeoutMs: 300,
  proxies: 2,
  directChance: 0,
  callersPerClient: 4,
});

/** Some messages take so long that the proxy gives up a request before its answer arrives. */
export const LATE_ANSWERS = courseOf([], {
  conditions: { delayMin: 1, delayMean: 1, spikeChance: 0.05, spikeMs: 400, keepAliveMs: 3_000 },
  callTimeoutMs: 500,
  directChance: 0,
  callersPerClient: 4,
});
