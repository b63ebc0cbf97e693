import { nodeId } from '#core/raft/index.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { WHOLE_HISTORY } from '#services/node/testing/leader.js';
import { PROXY, ScriptedCluster } from './testing/scripted-cluster.js';

const FREQUENT_SNAPSHOTS = {
  trailingEntries: 0,
  leader: {
    snapshot: { entriesMax: 1, bytesMax: Infinity, quietMs: Infinity },
    history: WHOLE_HISTORY,
    sessionTimeoutMs: Infinity,
  },
};

test('a removal that a snapshot has discarded does not let a wiped node in', () => {
  const cluster = new ScriptedCluster({}, FREQUENT_SNAPSHOTS);
  cluster.isolate(1);
  // These writes put the removal behind the index of the next leader's snapshot.
  for (let count = 0; count < 10; count++)
    cluster.send(PROXY, encodeRequest('Put', { key: 'k', value: 'v' }));
  cluster.changeMembers(1, 'remove', 2);
  const oldLeader = cluster.node(1);
  expect(oldLeader.raft.membership.voters).toEqual([1, 3]);

  cluster.elect(2);
  cluster.settle();
  // The entries of the new leader do not arrive, so node 1 needs its snapshot.
  cluster.isDelayed = ({ to, type }) => to === 1 && type === 'append-request';
  cluster.settle(20);

  expect(oldLeader.counters.snapshotsInstalled).toBe(1);
  const wiped = { storeId: 'empty', recordedAt: 0, recordedStores: [], origin: 0 };
  expect(oldLeader.peerPolicy.checkDirectory(nodeId(2), wiped)).toContain('its disk was wiped');
});
