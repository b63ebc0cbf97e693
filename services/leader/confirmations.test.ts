/** The decisions of a leader that depend on what its followers have confirmed. */
import { decode } from '#core/protobuf/index.js';
import { LeaseKeepAliveResponse } from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { PROXY, ScriptedCluster } from '#simulator/cluster/testing/scripted-cluster.js';

test('a new leader expires no lease until it has applied the entries of earlier leaders', () => {
  // The shortest time to live grows with the election timeout.
  const cluster = new ScriptedCluster(
    {},
    { electionTimeoutMsMin: 5_000, electionTimeoutMsMax: 5_000 },
  );
  cluster.send(PROXY, encodeRequest('LeaseGrant', { ID: 7, TTL: 20 }));
  expect(cluster.node(2).store.leaseOf(7)).toMatchObject({ ttl: 20 });

  // Heartbeats keep node 2 in the lead, but it commits nothing. So no keep-alive can succeed.
  cluster.isDelayed = ({ from, to, type }) => from === 1 || to === 1 || type === 'append-request';
  cluster.elect(2);
  cluster.settle(300);
  expect([cluster.node(2).raft.role, cluster.node(2).hasAppliedOwnTerm]).toEqual(['leader', false]);

  cluster.isDelayed = () => false;
  cluster.settle();
  cluster.reportStates(PROXY);
  const renewal = cluster.send(PROXY, encodeRequest('LeaseKeepAlive', { ID: 7 }))();
  expect(renewal && decode(LeaseKeepAliveResponse, renewal.payload)).toMatchObject({ TTL: 20 });

  cluster.settle(210);
  expect(cluster.node(2).store.leaseOf(7)).toBeUndefined();
});

test('a learner that has the whole log becomes a voter only while it answers', () => {
  const cluster = new ScriptedCluster();
  const { raft } = cluster.node(1);
  // Node 4 gets the log, but cannot be promoted until the other voters have confirmed that it was added.
  cluster.isolate(2, 3);
  const etcd = { peerUrls: ['http://n4:2380'] };
  cluster.send(PROXY, encodeRequest('ChangeMember', { action: 'add', id: 4, etcd }));
  expect(raft.progress()).toContainEqual(
    expect.objectContaining({ node: 4, matchIndex: raft.lastIndex }),
  );

  cluster.isolate(2, 3, 4);
  cluster.settle();
  cluster.isolate(4);
  cluster.settle();
  expect(raft.commitIndex).toBe(raft.lastIndex);
  expect(raft.membership).toMatchObject({ voters: [1, 2, 3], learners: [4] });

  cluster.isolate();
  cluster.settle();
  expect(raft.membership).toMatchObject({ voters: [1, 2, 3, 4], learners: [] });
});
