/** A `Leader` whose Raft does nothing. The test decides when the proposals are appended and applied. */
import { clampTime, type Store } from '#core/kv/index.js';
import { Solo } from '#core/raft/testing/solo.js';
import { Leader, type LeaderDependencies } from '../leader.js';

type Parts = Pick<LeaderDependencies, 'config' | 'ports' | 'counters' | 'replies' | 'passwordJobs'>;

export function createLeader(parts: Parts, store: Store, keptSnapshots: number[][] = []): Leader {
  const { appliedIndex } = store;
  const growth = { appliedIndex, markerIndex: 0, commandsSinceMarker: 0, bytesSinceMarker: 0 };
  const leader = new Leader(
    {
      ...parts,
      config: { ...parts.config, nodes: new Map() },
      raft: new Solo().raft,
      clock: {
        get timeMs() {
          return clampTime(parts.ports.wallClockMs?.());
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
      members: { connected: new Map(), knowsReadOnly: () => true },
      applier: {
        store,
        hasEntries: false,
        entriesAllowed: 1,
        memory: { writeRate: () => Infinity },
        growth: () => ({ ...growth, keys: 0, stateBytes: 0, snapshotBytes: 0, writing: false }),
      },
    },
    0,
  );
  // The tests expect only the entries of their clients, without the leader's epoch.
  leader.proposals.takeQueued();
  return leader;
}
