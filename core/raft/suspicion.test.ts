/** Adaptive timers. */
import { logIndex, nodeId, term, type HeartbeatTiming } from './index.js';
import { Cluster } from './testing/cluster.js';
import { at, entriesOf, members, Solo } from './testing/solo.js';

const ADAPTIVE = { adaptive: true };
const TIMING: HeartbeatTiming = { intervalMs: 25, sentAtUs: 7, roundTripUs: 400 };

function heartbeat(node: Solo, timing = TIMING): Solo {
  const commitIndex = logIndex(0);
  node.from(2, { type: 'heartbeat-request', term: term(1), commitIndex, round: 0, timing });
  return node;
}

function askForPreVote(node: Solo, last = at(0, 0)): boolean {
  node.from(3, { type: 'pre-vote-request', term: term(1), last, hinted: true });
  return node.sentOne('pre-vote-reply').granted;
}

describe('a follower', () => {
  test('asks for pre-votes soon after the promised heartbeat is missing', () => {
    const node = heartbeat(new Solo(ADAPTIVE));
    node.wait(100);
    expect(node.raft.role).toBe('follower');
    node.wait(40);
    expect(node.raft.role).toBe('pre-candidate');
  });

  test('waits longer for a leader that is far away', () => {
    const node = new Solo(ADAPTIVE);
    for (let count = 0; count < 2; count += 1) {
      heartbeat(node, { ...TIMING, roundTripUs: 200_000 }).wait(26);
    }
    node.wait(250);
    expect(node.raft.role).toBe('follower');
  });

  test.each([
    [2, 'follower'],
    [3, 'pre-candidate'],
  ])('waits while a long message arrives only from its leader: node %d', (peer, role) => {
    const node = heartbeat(new Solo(ADAPTIVE));
    for (let ms = 0; ms < 500; ms += 20) {
      node.wait(20);
      node.step({ type: 'receiving', peer: nodeId(peer) });
    }
    expect(node.raft.role).toBe(role);
  });

  test('waits for a long message with fixed timers too', () => {
    const node = new Solo();
    node.heartbeat(2, 1);
    for (let ms = 0; ms < 10_000; ms += 100) {
      node.wait(100);
      node.step({ type: 'receiving', peer: nodeId(2) });
      expect(node.raft.role).toBe('follower');
    }
  });

  test('ends its pre-vote if the long message of its leader goes on', () => {
    const node = heartbeat(new Solo(ADAPTIVE));
    node.wait(140);
    node.step({ type: 'receiving', peer: nodeId(3) });
    expect(node.raft.role).toBe('pre-candidate');
    node.step({ type: 'receiving', peer: nodeId(2) });
    expect([node.raft.role, node.raft.leader]).toEqual(['follower', 2]);
    node.wait(1_000);
    expect(node.raft.role).toBe('pre-candidate');
  });

  test.each([0, 140])('ignores the last bytes of a leader that has died, %i ms later', (ms) => {
    // With five voters, the pre-vote begins only after a pause.
    const node = heartbeat(new Solo(ADAPTIVE, { membership: members([1, 2, 3, 4, 5]) }));
    node.step({ type: 'connection-lost', peer: nodeId(2) });
    node.wait(ms);
    expect(node.raft.role).toBe(ms === 0 ? 'follower' : 'pre-candidate');
    node.step({ type: 'receiving', peer: nodeId(2) });
    expect(askForPreVote(node)).toBe(true);
  });

  test('votes for a voter that has won its pre-vote, although the leader is back', () => {
    const node = heartbeat(new Solo(ADAPTIVE));
    node.from(3, { type: 'vote-request', term: term(2), last: at(0, 0), transfer: false });
    expect(node.raft.votedFor).toBe(3);
  });

  test('campaigns itself if the log of that candidate has become too old', () => {
    const node = heartbeat(new Solo(ADAPTIVE));
    node.append(2, 1, [0, 0], entriesOf([1]));
    node.from(3, { type: 'vote-request', term: term(2), last: at(0, 0), transfer: false });
    node.wait(30);
    expect(node.raft.role).toBe('pre-candidate');
  });

  test('keeps a fixed timeout, whatever the leader promises', () => {
    const node = heartbeat(new Solo());
    node.wait(999);
    expect([node.raft.role, node.raft.detection]).toEqual(['follower', null]);
  });

  test('uses its election timer if the leader has fixed timers', () => {
    const node = new Solo(ADAPTIVE);
    node.heartbeat(2, 1);
    node.wait(999);
    expect([node.raft.role, node.raft.detection]).toEqual(['follower', null]);
    node.wait(1_001);
    expect(node.raft.role).toBe('pre-candidate');
  });

  test('after its own pause neither campaigns nor helps another node to', () => {
    const node = heartbeat(new Solo(ADAPTIVE));
    node.now += 10_000;
    node.tick();
    expect([node.raft.role, askForPreVote(node)]).toEqual(['follower', false]);
  });

  test('with the newer log asks again when a more patient node has lost the leader too', () => {
    const start = { entries: entriesOf([1]), vote: { term: term(1), votedFor: null } };
    const node = heartbeat(new Solo(ADAPTIVE, start));
    node.wait(600);
    expect(askForPreVote(node)).toBe(false);
    node.wait(30);
    expect(node.sent('pre-vote-request', 3)).not.toHaveLength(0);
  });

  test('learns from a leader that was only late, and not from one that has restarted', () => {
    const mistakes = [false, true].map((hasEnded) => {
      const node = heartbeat(new Solo(ADAPTIVE));
      node.wait(400);
      if (hasEnded) node.step({ type: 'connection-lost', peer: nodeId(2) });
      return heartbeat(node).raft.detection?.wrongSuspicions;
    });
    expect(mistakes).toEqual([1, 0]);
  });

  test('suspects a dead leader again if its last entries arrive after the lost connection', () => {
    const node = heartbeat(new Solo(ADAPTIVE));
    node.step({ type: 'connection-lost', peer: nodeId(2) });
    node.append(2, 1, [0, 0], entriesOf([1]));
    node.wait(140);
    expect(node.raft.role).toBe('pre-candidate');
  });

  test('ignores a heartbeat that promises the next one in an hour', () => {
    const node = heartbeat(new Solo(ADAPTIVE), { ...TIMING, intervalMs: 3_600_000 });
    expect(node.raft.leader).toBeNull();
  });
});

describe('a leader', () => {
  test('sends heartbeats more often only while it gets requests', () => {
    const node = new Solo(ADAPTIVE).elect(2);
    node.wait(500);
    expect(node.sent('heartbeat-request', 2)).toHaveLength(6);
    const intervals = [100, 25, 25, 100].map((ms, at) => {
      node.wait(ms - 1);
      if (at < 2) node.propose('"a":1');
      node.wait(1);
      return node.sent('heartbeat-request', 2)[0]?.timing?.intervalMs;
    });
    expect(intervals.slice(0, 3)).toEqual([25, 25, 25]);
    node.wait(300);
    expect(node.sent('heartbeat-request', 2).at(-1)?.timing?.intervalMs).toBe(100);
  });

  test('does not blame its followers for its own pause, but steps down if they stay silent', () => {
    const node = new Solo(ADAPTIVE).elect(2);
    node.now += 10_000;
    node.tick();
    expect(node.raft.role).toBe('leader');
    node.wait(2_200);
    expect(node.raft.role).not.toBe('leader');
  });
});

test('all nodes learn the round trip', () => {
  const cluster = new Cluster({ config: ADAPTIVE, latencyMs: [50, 50] });
  cluster.run(5_000);
  const roundTrips = cluster.ids.map((id) => cluster.raft(id).detection?.roundTripMs ?? 0);
  expect(roundTrips.map(Math.round)).toEqual([100, 100, 100]);
});

test('an election ends although a vote takes longer to reach the disk than the first timeout', () => {
  const cluster = new Cluster({ config: ADAPTIVE, diskMs: [3_000, 3_000] });
  cluster.run(60_000);
  expect(cluster.leader).not.toBeNull();
});

test('split votes that follow each other quickly do not lengthen the timeout', () => {
  const node = new Solo(ADAPTIVE);
  const before = node.raft.electionTimeoutMs;
  node.from(2, { type: 'vote-request', term: term(7), last: at(0, 0), transfer: false });
  expect([node.raft.term, node.raft.electionTimeoutMs]).toEqual([7, before]);
});
