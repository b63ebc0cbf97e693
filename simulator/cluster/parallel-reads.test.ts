/**
 * Each condition of a parallel read is needed: without it, one of these scenarios returns an overwritten value.
 *
 * Two conditions have no scenario, because other code implies them. The origins are equal, because a proxy serves only
 * one (cluster-identity.ts). The nodes differ, because a leader gives no evidence with a value.
 * services/proxy/requests/parallel-reads.test.ts tests both with invented evidence.
 */
import { Outcome, RequestKind, type ReadEvidence, type Reply } from '#core/envelope/frames.js';
import { decode } from '#core/protobuf/index.js';
import {
  DescribeClusterResponse,
  RangeResponse,
  TxnResponse,
  WatchResponse,
} from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import type { EncodedRequest } from '#library/session/session-types.js';
import { describeReport } from '#services/node/replica.js';
import { ROUTER_RULES } from '#services/proxy/router.js';
import { worldRules } from '../mutants/catalogue/mutation.js';
import { OTHER_PROXY, PROXY, ScriptedCluster } from './testing/scripted-cluster.js';

type Result = () => Reply | undefined;

/** All writes use the other proxy, so the proxy that reads can't know about them. */
function write(cluster: ScriptedCluster, request: EncodedRequest): void {
  cluster.reportStates(OTHER_PROXY);
  const result = cluster.send(OTHER_PROXY, { ...request, caller: { certificate: 'root' } });
  expect(result()).toMatchObject({ outcome: Outcome.ok, message: '' });
}

const put = (cluster: ScriptedCluster, value: string): void =>
  write(cluster, encodeRequest('Put', { key: 'k', value }));

/** The first read goes to node 2, and the second one to node 3. */
const get = (cluster: ScriptedCluster, revision = 0): Result =>
  cluster.send(PROXY, {
    ...encodeRequest('Range', { key: 'k', revision }),
    caller: { certificate: 'app' },
  });

/** Lets all messages arrive, and returns the value or the code of the error. */
function finish(cluster: ScriptedCluster, result: Result): string | undefined {
  cluster.isolate();
  cluster.settle();
  cluster.reportStates(PROXY);
  const reply = result();
  if (reply?.outcome !== Outcome.ok) return reply?.code;
  return decode(RangeResponse, reply.payload).kvs[0]?.value;
}

function addVoter(cluster: ScriptedCluster, leader: number, node: number): void {
  cluster.changeMembers(leader, 'add-learner', node);
  cluster.changeMembers(leader, 'promote', node);
}

function enableAuth(cluster: ScriptedCluster): void {
  for (const name of ['root', 'app']) {
    write(cluster, encodeRequest('RoleAdd', { name }));
    write(cluster, encodeRequest('UserAdd', { name, options: { noPassword: true } }));
    write(cluster, encodeRequest('UserGrantRole', { user: name, role: name }));
  }
  write(cluster, encodeRequest('AuthEnable', {}));
}

const GRANT = encodeRequest('RoleGrantPermission', { name: 'app', perm: { key: 'k' } });
const REVOKE = encodeRequest('RoleRevokePermission', { role: 'app', key: 'k' });

/** Returns rules that skip one comparison: they replace a part of the leader's evidence. */
const assuming = (replace: (follower: ReadEvidence) => Partial<ReadEvidence>) =>
  worldRules({
    router: {
      provesCurrent: (follower, leader) =>
        ROUTER_RULES.provesCurrent(follower, { ...leader, ...replace(follower) }),
    },
  });

describe.each([
  {
    name: 'the follower has missed a write of a second proxy',
    mutant: assuming(({ index }) => ({ index })),
    play: (cluster: ScriptedCluster): void => {
      cluster.isolate(2);
      put(cluster, 'new');
    },
  },
  {
    name: 'the follower has missed a revoked right, which makes no revision',
    mutant: assuming(({ index }) => ({ index })),
    expected: 'permission-denied',
    play: (cluster: ScriptedCluster): void => {
      enableAuth(cluster);
      write(cluster, GRANT);
      cluster.isolate(2);
      write(cluster, REVOKE);
      expect(cluster.node(2).store.revision).toBe(cluster.node(1).store.revision);
    },
  },
  {
    name: 'the leader is deposed and replaced, and does not know it',
    mutant: assuming(({ term }) => ({ term })),
    play: (cluster: ScriptedCluster): void => {
      cluster.isolate(1);
      cluster.elect(3);
      addVoter(cluster, 3, 4);
      cluster.changeMembers(3, 'remove', 1);
      cluster.isDelayed = ({ from, to }) => from !== to && from < PROXY && [1, 2].includes(to);
      put(cluster, 'new');
    },
  },
  {
    name: 'the cluster has grown to five voters, and the other three have elected a leader',
    mutant: assuming(() => ({ voters: [1, 2, 3] })),
    play: (cluster: ScriptedCluster): void => {
      addVoter(cluster, 1, 4);
      addVoter(cluster, 1, 5);
      cluster.isolate(1, 2);
      cluster.elect(3);
      put(cluster, 'new');
    },
  },
  {
    name: 'the follower has become a learner, and the other two voters have elected a leader',
    mutant: assuming(() => ({ voters: [1, 2, 3] })),
    play: (cluster: ScriptedCluster): void => {
      addVoter(cluster, 1, 4);
      cluster.changeMembers(1, 'remove', 2);
      cluster.changeMembers(1, 'add-learner', 2);
      cluster.isolate(1, 2);
      cluster.elect(3);
      put(cluster, 'new');
    },
  },
  {
    name: 'a new leader does not know yet that the last write is committed',
    mutant: worldRules({ core: { mayAnswerReads: () => true } }),
    play: (cluster: ScriptedCluster): void => {
      const { lastIndex } = cluster.node(3).raft;
      const hasEntry = () => cluster.node(3).raft.lastIndex > lastIndex;
      cluster.isDelayed = ({ from, to }) => from === 1 && (to === 2 || (to === 3 && hasEntry()));
      put(cluster, 'new');
      cluster.isDelayed = ({ from, type }) => from === 1 || type === 'append-request';
      cluster.elect(3);
      cluster.reportStates(PROXY, [3]);
    },
  },
  {
    name: 'the answer to a ping from before the write is still on its way',
    mutant: worldRules({ router: { maySharePing: () => true } }),
    play: (cluster: ScriptedCluster): void => {
      cluster.isDelayed = ({ from, to }) => from === 1 && (to === PROXY || to === 3);
      get(cluster);
      put(cluster, 'new');
    },
  },
])('$name', ({ mutant, play, expected = 'new' }) => {
  function readAfterScenario(cluster: ScriptedCluster): string | undefined {
    put(cluster, 'old');
    play(cluster);
    return finish(cluster, get(cluster));
  }

  test('the read is current', () => {
    expect(readAfterScenario(new ScriptedCluster())).toBe(expected);
  });

  test('mutant: without the condition, the read is stale', () => {
    expect(readAfterScenario(new ScriptedCluster(mutant))).toBe('old');
  });
});

test('only a leader has a commit index for reads', () => {
  const cluster = new ScriptedCluster();
  const indexes = [1, 2].map((id) => cluster.node(id).raft.readIndex);
  expect(indexes).toEqual([cluster.node(1).raft.commitIndex, null]);
});

test('the followers answer in turn without a message between nodes, and the leader counts no read', () => {
  const cluster = new ScriptedCluster();
  put(cluster, 'old');
  cluster.isolate(1);
  const replies = [get(cluster)(), get(cluster)(), get(cluster)()];
  expect(replies).toMatchObject([2, 3, 2].map((servedBy) => ({ servedBy, linearizable: true })));
  expect([1, 2, 3].map((id) => cluster.node(id).counters.readsServed)).toEqual([0, 2, 1]);
  expect(cluster.router(PROXY).view()).toMatchObject({ parallelReads: 3, readIndexReads: 0 });
});

test('the proxy learns the distance of the leader, so that a read needs only one round trip', () => {
  const cluster = new ScriptedCluster();
  put(cluster, 'old');

  function countResends(roundTripMs: number, reads: number): number {
    const before = cluster.router(PROXY).view().resends;
    for (let count = 0; count < reads; count++) {
      cluster.isDelayed = ({ from, to }) => from === 1 && to === PROXY;
      const result = get(cluster);
      cluster.passAtProxies(roundTripMs);
      expect(finish(cluster, result)).toBe('old');
    }
    return cluster.router(PROXY).view().resends - before;
  }

  expect(countResends(70, 5)).toBe(1);
  // The estimate rises by a quarter with each read.
  for (const roundTripMs of [150, 1, 150]) {
    countResends(roundTripMs, 13);
    expect(countResends(roundTripMs, 3)).toBe(0);
  }
});

test('a parallel read keeps the heartbeats frequent, so that a frozen leader is noticed soon', () => {
  const cluster = new ScriptedCluster({}, { adaptive: true });
  const busyUntil = () => cluster.node(1).raft.dump().detector?.busyUntil ?? 0;
  const before = busyUntil();
  get(cluster);
  expect(cluster.router(PROXY).view().parallelReads).toBe(1);
  expect(busyUntil()).toBeGreaterThan(before);
});

test('a follower that has missed the start of authentication logs no key that was written since', () => {
  const cluster = new ScriptedCluster();
  cluster.isolate(2);
  enableAuth(cluster);
  write(cluster, GRANT);
  put(cluster, 'secret');
  get(cluster);
  get(cluster);
  const lines = cluster.reports.flatMap((report) =>
    report.type === 'request' ? describeReport(report).text : [],
  );
  expect(lines.map((line) => line.split(' as of ')[0])).toEqual(['answers get', 'answers get']);
});

const watch = (cluster: ScriptedCluster, startRevision = 0): Result =>
  cluster.send(PROXY, {
    ...encodeRequest('Watch', { createRequest: { key: 'k', startRevision } }),
    caller: { certificate: 'app' },
  });

const describeCluster = (cluster: ScriptedCluster): Result =>
  cluster.send(PROXY, { ...encodeRequest('DescribeCluster', {}), kind: RequestKind.read });

const compare = (cluster: ScriptedCluster): Result =>
  cluster.send(PROXY, encodeRequest('Txn', { compare: [{ key: 'k', version: 0 }] }));

/** Lets all messages arrive, and returns the newest reply. */
function lastReply(cluster: ScriptedCluster, result: Result): Reply {
  cluster.isolate();
  cluster.settle();
  cluster.reportStates(PROXY);
  return result() as Reply;
}

describe.each([
  { name: 'a new watch', ask: watch, type: WatchResponse },
  { name: 'a read-only transaction', ask: compare, type: TxnResponse },
  { name: 'the description of the cluster', ask: describeCluster, type: DescribeClusterResponse },
])('$name', ({ ask, type }) => {
  const revisionOf = ({ payload }: Reply) =>
    decode(type as typeof WatchResponse, payload).header?.revision;

  test('needs no message between nodes', () => {
    const cluster = new ScriptedCluster();
    cluster.isolate(1);
    expect(ask(cluster)()).toMatchObject({ outcome: Outcome.ok, servedBy: 2, linearizable: true });
  });

  test.each([
    ['is current', {}, 0],
    ['is stale in a mutant', assuming(({ index }) => ({ index })), 1],
  ])('at a follower that has missed a write %s', (_, rules, missed) => {
    const cluster = new ScriptedCluster(rules);
    cluster.isolate(2);
    put(cluster, 'new');
    const result = ask(cluster);
    const reply = result() ?? lastReply(cluster, result);
    expect(revisionOf(reply)).toBe(cluster.node(1).store.revision - missed);
  });
});

test('a follower that has missed a revoked right begins no watch for the client', () => {
  const cluster = new ScriptedCluster();
  enableAuth(cluster);
  write(cluster, GRANT);
  cluster.isolate(2);
  write(cluster, REVOKE);
  const result = watch(cluster);
  expect(result()?.outcome).not.toBe(Outcome.ok);
  expect(lastReply(cluster, result).code).toBe('permission-denied');
});

test('a watch of past changes needs only one attempt', () => {
  const cluster = new ScriptedCluster();
  put(cluster, 'old');
  expect(decode(WatchResponse, lastReply(cluster, watch(cluster, 1)).payload).events).toHaveLength(
    1,
  );
  expect(cluster.router(PROXY).view().resends).toBe(0);
});

test('a large value takes one round trip too', () => {
  const cluster = new ScriptedCluster();
  put(cluster, 'v'.repeat(500_000));
  expect(finish(cluster, get(cluster))).toHaveLength(500_000);
  expect(cluster.router(PROXY).view()).toMatchObject({ parallelReads: 1, readIndexReads: 0 });
});

describe('the follower itself chooses ReadIndex', () => {
  const ONE_ATTEMPT = { parallelReads: 0, readIndexReads: 1, resends: 0 };

  test('while it has an entry that it has not applied', () => {
    const cluster = new ScriptedCluster();
    const { raft } = cluster.node(2);
    cluster.isDelayed = ({ from, to }) =>
      from === 1 && to === 2 && raft.lastIndex > raft.commitIndex;
    put(cluster, 'new');
    expect(finish(cluster, get(cluster))).toBe('new');
    expect(cluster.router(PROXY).view()).toMatchObject(ONE_ATTEMPT);
  });

  test('for a revision that it lacks', () => {
    const cluster = new ScriptedCluster();
    cluster.isolate(2);
    put(cluster, 'new');
    expect(finish(cluster, get(cluster, cluster.node(1).store.revision))).toBe('new');
    expect(cluster.router(PROXY).view()).toMatchObject(ONE_ATTEMPT);
  });

  test('for a user without the right, who may have just got it', () => {
    const cluster = new ScriptedCluster();
    put(cluster, 'secret');
    enableAuth(cluster);
    expect(finish(cluster, get(cluster))).toBe('permission-denied');
    cluster.isolate(3);
    write(cluster, GRANT);
    expect(finish(cluster, get(cluster))).toBe('secret');
    expect(cluster.router(PROXY).view()).toMatchObject(ONE_ATTEMPT);
  });
});
