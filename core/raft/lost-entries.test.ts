/**
 * A follower's disk comes back with an older copy of its log: a restored volume, or a drive that confirmed
 * what it never wrote. The leader counted what is gone.
 */
import { nodeId, RULES, term, type Rules } from './index.js';
import { Cluster } from './testing/cluster.js';
import { at, entriesOf, Solo } from './testing/solo.js';

const texts = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i));

interface Loss {
  readonly cluster: Cluster;
  readonly leader: number;
  /** Had everything, and then an older disk. */
  readonly older: number;
  /** Was cut off while the others committed. */
  readonly behind: number;
}

/** The leader and `older` commit 20 entries without `behind`; then `older` loses them, and starts again. */
function loseEntries(rules: Rules = RULES): Loss {
  const cluster = new Cluster({ config: { rules } });
  const leader = cluster.electLeader();
  cluster.run(500);
  const [older = 0, behind = 0] = cluster.ids.filter((id) => id !== leader);
  cluster.part([behind], [leader, older]);
  cluster.propose(leader, ...texts(20));
  cluster.run(50);
  expect(cluster.raft(leader).commitIndex).toBe(cluster.raft(leader).lastIndex);
  cluster.crash(older);
  const disk = cluster.disks.get(nodeId(older));
  disk?.entries.splice(-20);
  cluster.step(leader, { type: 'connection-lost', peer: nodeId(older) });
  cluster.start(older);
  return { cluster, leader, older, behind };
}

describe('a follower that lost entries which it had confirmed', () => {
  test('gets them again from the same leader, and is counted again', () => {
    const { cluster, leader, older } = loseEntries();
    cluster.run(300);
    expect(cluster.raft(older).lastIndex).toBe(cluster.raft(leader).lastIndex);
    expect(cluster.raft(older).lost).toBeNull();
    cluster.propose(leader, 'again');
    cluster.run(50);
    expect(cluster.raft(leader).commitIndex).toBe(cluster.raft(leader).lastIndex);
    cluster.checkLogs();
  });

  test('elects nobody who lacks them, and does not campaign itself', () => {
    const { cluster, leader, older, behind } = loseEntries();
    // It has heard of its loss, and nothing else yet.
    expect(cluster.runUntil(() => cluster.raft(older).lost !== null, 300)).toBe(true);
    cluster.run(0);
    cluster.crash(leader);
    cluster.heal();
    cluster.run(20_000);
    expect([cluster.raft(older).role, cluster.raft(behind).role]).not.toContain('leader');
    cluster.start(leader);
    cluster.electLeader();
    cluster.run(1_000);
    const last = cluster.raft(leader).lastIndex;
    expect(cluster.ids.map((id) => cluster.raft(id).lastIndex)).toEqual([last, last, last]);
    cluster.checkLogs();
  });

  test('would elect one who lacks them if it voted by what it has', () => {
    const forgetful: Rules = { ...RULES, lastEntryForVoting: (mine) => mine };
    const { cluster, leader, older } = loseEntries(forgetful);
    // It has been told, and nothing was sent again yet.
    cluster.run(1);
    cluster.crash(leader);
    cluster.heal();
    expect(cluster.raft(older).lost).toBeNull();
    expect(() => {
      cluster.run(20_000);
    }).toThrow(/lacks committed entry/);
  });
});

describe('the record of the loss', () => {
  const probe = (of: number) =>
    ({
      type: 'append-request',
      term: term(1),
      previous: at(of, 1),
      entries: [],
      commitIndex: at(0, 0).index,
      confirmed: true,
    }) as const;

  test('is on the disk before the leader hears of it', () => {
    const start = { vote: { term: term(1), votedFor: null }, entries: entriesOf([1, 1]) };
    const node = new Solo({}, start, 'by hand');
    node.from(2, probe(5));
    expect(node.sent('append-reply')).toEqual([]);
    const { vote } = node.one('persist-vote');
    expect(vote).toEqual({ term: 1, votedFor: 2, lost: at(5, 1) });
    node.step({ type: 'vote-durable', vote });
    expect(node.sentOne('append-reply')).toMatchObject({ success: false, lost: true });
  });

  test('holds over restarts, until the log is as new again', () => {
    const vote = { term: term(1), votedFor: nodeId(2), lost: at(5, 1) };
    const node = new Solo({}, { vote, entries: entriesOf([1, 1]) });
    node.wait(10_000);
    expect([node.raft.role, node.raft.lost]).toEqual(['follower', at(5, 1)]);
    node.append(2, 1, [2, 1], entriesOf([1, 1, 1], 3));
    expect(node.raft.lost).toBeNull();
    node.wait(10_000);
    expect(node.raft.role).not.toBe('follower');
  });
});
