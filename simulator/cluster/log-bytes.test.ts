import { fromText } from '#core/kv/index.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { replicaConfig } from '#services/replica/testing/config.js';
import { PROXY, ScriptedCluster } from './testing/scripted-cluster.js';

test.each(['abc', '中'])('a snapshot follows after the same bytes of %s', (threeBytes) => {
  const { leader } = replicaConfig();
  const snapshot = { ...leader.snapshot, bytesMax: 100_000 };
  const cluster = new ScriptedCluster({}, { leader: { ...leader, snapshot } });
  const value = fromText(threeBytes.repeat(10_000));
  const snapshots = [1, 2, 3, 4].map(() => {
    cluster.send(PROXY, encodeRequest('Put', { key: 'k', value }));
    cluster.send(PROXY, encodeRequest('Compact', { revision: cluster.node(1).store.revision }));
    cluster.settle();
    return cluster.node(1).counters.snapshotsSaved;
  });
  expect(snapshots).toEqual([0, 0, 0, 1]);
});
