/** A `Leader` whose Raft does nothing. The test decides when the proposals are appended and applied. */
import { clampTime, type Store } from '#core/kv/index.js';
import { Solo } from '#core/raft/testing/solo.js';
import { Leader } from '../leader.js';
import { createParts, type LeaderDependencies, type LeaderParts } from '../parts.js';

type Given = Pick<LeaderDependencies, 'config' | 'ports' | 'counters' | 'replies' | 'passwordJobs'>;

/** A test may also look at the leader's parts. */
export interface OpenLeader {
  readonly leader: Leader;
  readonly parts: LeaderParts;
}

export function createLeader(
  given: Given,
  store: Store,
  keptSnapshots: number[][] = [],
): OpenLeader {
  const { appliedIndex } = store;
  const growth = { appliedIndex, markerIndex: 0, commandsSinceMarker: 0, bytesSinceMarker: 0 };
  const dependencies: LeaderDependencies = {
    ...given,
    config: { ...given.config, nodes: new Map() },
    raft: new Solo().raft,
    clock: {
      get timeMs() {
        return clampTime(given.ports.wallClockMs?.());
      },
      get readTimeMs() {
        return this.timeMs ?? 0;
      },
      isInDoubt: false,
      successors: [],
    },
    storage: {
      logBytesBetween: () => 0,
      keepSnapshots: (indexes) => void keptSnapshots.push([...indexes]),
    },
    health: { disk: { isStalled: false, isSlowest: false }, isCatchingUp: false },
    cluster: {
      describe: () => [],
      list: () => ({ members: [], lastIndex: 0, firstVoters: [], nextId: 2 }),
    },
    storeId: 'store',
    members: { connected: new Map() },
    applier: {
      store,
      hasEntries: false,
      entriesAllowed: 1,
      memory: { writeRate: () => Infinity },
      growth: () => ({ ...growth, keys: 0, stateBytes: 0, snapshotBytes: 0, writing: false }),
    },
  };
  const parts = createParts(dependencies, 0);
  const leader = new Leader(dependencies, 0, parts);
  // The tests expect only the entries of their clients, without the leader's epoch.
  parts.proposals.takeQueued();
  return { leader, parts };
}
