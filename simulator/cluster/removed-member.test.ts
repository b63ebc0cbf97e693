/** A removed member keeps running, lies, or returns under its old id. */
import { logIndex, term, type MembershipChange } from '#core/raft/index.js';
import { quietPlan } from './experiments/availability.js';
import { commands } from './index.js';
import type { SimulatedNode } from './node/node.js';
import type { Replica } from './state-machines.js';
import { Trace } from './trace.js';
import { World } from './world.js';

const REMOVAL = { message: 'you were removed', isRemoval: true };

function replicaOf({ replica, name }: SimulatedNode): Replica {
  if (replica === null) throw new Error(`${name} is down`);
  return replica;
}

const leads = ({ replica }: SimulatedNode): boolean => replica?.raft.role === 'leader';

function startCluster(nodes = 3) {
  const world = new World(quietPlan(1, { clients: 0, spares: 1 }, nodes), new Trace(null), null);
  const pass = (ms: number) => world.run(world.now + ms);
  const until = (condition: () => boolean): void => {
    world.run(world.now + 10_000, condition);
    expect(condition()).toBe(true);
  };
  world.begin();
  pass(3_500);
  const leader = world.nodes.find(leads);
  const [follower, other, ...rest] = world.nodes.filter((node) => node !== leader);
  const spare = world.allNodes.at(-1);
  if (!leader || !follower || !other || !spare) throw new Error('the cluster has not formed');
  const change = (type: MembershipChange['type'], { id }: SimulatedNode): void => {
    const index = replicaOf(leader).raft.lastIndex + 1;
    leader.requestChange({ type, node: id });
    until(() => replicaOf(follower).store.appliedIndex >= index);
  };
  return { world, leader, follower, other, rest, spare, pass, until, change };
}

test.each([3, 5])(
  'a node that is removed from %i stops at each start, and causes no election',
  (nodes) => {
    const { leader, other, until, change } = startCluster(nodes);
    const { raft } = replicaOf(leader);
    const before = raft.term;
    change('remove', other);
    until(() => !other.isUp);
    until(() => other.isUp);
    until(() => !other.isUp);
    expect([raft.role, raft.term]).toEqual(['leader', before]);
  },
);

test('a follower that refuses an outdated greeting of its leader gets a new one', () => {
  const { leader, follower, spare, change } = startCluster();
  const outdated = { ...leader.greeting(), storeId: 'not recorded yet', recordedAt: 0 };
  expect(follower.peers.accept(outdated)).toMatchObject({ isRemoval: false });
  change('add-learner', spare);
  expect(replicaOf(follower).raft.membership.learners).toEqual([spare.id]);
});

test('a removed leader hands over, and stops', () => {
  const { leader, follower, other, until, change } = startCluster();
  change('remove', leader);
  until(() => !leader.isUp);
  expect([follower, other].filter(leads)).toHaveLength(1);
});

test('a new node waits until it is added, and stops when it is removed as a learner', () => {
  const { spare, pass, until, change } = startCluster();
  spare.inService = true;
  spare.start();
  pass(3_000);
  change('add-learner', spare);
  pass(3_000);
  expect([spare.incarnation, replicaOf(spare).hasAppliedOwnTerm]).toEqual([1, true]);
  change('remove', spare);
  until(() => !spare.isUp);
});

describe.each(['other', 'spare'] as const)('a removed node or a stranger (%s)', (who) => {
  test('is refused by a follower too, but only the leader calls it a removal', () => {
    const { leader, follower, other, change, [who]: stranger } = startCluster();
    change('remove', other);
    expect(leader.peers.accept(stranger.greeting())).toMatchObject({ isRemoval: true });
    expect(follower.peers.accept(stranger.greeting())).toMatchObject({ isRemoval: false });
  });

  test('changes neither term nor log through a stream that is still open', () => {
    const { leader, follower, other, change, [who]: stranger } = startCluster();
    change('remove', other);
    for (const node of [leader, follower]) {
      const { raft } = replicaOf(node);
      const previous = { index: raft.lastIndex, term: raft.term };
      const entries = commands(previous.index + 1, 1, previous.term + 1);
      const commitIndex = logIndex(0);
      for (const message of [
        { type: 'append-request', term: term(previous.term + 1), previous, entries, commitIndex },
        { type: 'heartbeat-request', term: term(2 ** 52), commitIndex, round: 0 },
      ] as const) {
        node.peers.hear(stranger.id, [{ type: 'raft', message }]);
        expect({ index: raft.lastIndex, term: raft.term }).toEqual(previous);
      }
    }
  });
});

test('a node with a working leader does not stop for outdated refusals', () => {
  const { leader, follower, other, pass } = startCluster();
  for (const { id } of [leader, other])
    follower.step({ type: 'peer-admission', peer: id, refusal: REMOVAL });
  pass(1_000);
  expect([follower.isUp, follower.incarnation]).toEqual([true, 1]);
});

test('a node without a leader stops neither for a stranger, nor for one voter, nor for all followers', () => {
  const { leader, follower, other, spare, pass } = startCluster();
  leader.kill();
  other.kill();
  const survives = ({ id }: SimulatedNode, refusal: typeof REMOVAL): boolean => {
    follower.step({ type: 'peer-admission', peer: id, refusal });
    pass(1_000);
    return follower.isUp && follower.incarnation === 1;
  };
  expect(survives(spare, REMOVAL)).toBe(true);
  expect(survives(other, REMOVAL)).toBe(true);
  expect(survives(other, { ...REMOVAL, isRemoval: false })).toBe(true);
  expect(survives(leader, { ...REMOVAL, isRemoval: false })).toBe(true);
  expect(survives(leader, REMOVAL)).toBe(false);
});

describe.each(['down', 'cut off'])(
  'a follower that saw a removal, and was %s during the return',
  (absence) => {
    function missReturn() {
      const cluster = startCluster(5);
      const { world, leader, follower, other, pass, until, change } = cluster;
      other.kill();
      other.wipe();
      world.lost(other);
      change('remove', other);
      pass(1_000);
      const links = world.nodes.flatMap(({ number }) => [
        [number, follower.number] as const,
        [follower.number, number] as const,
      ]);
      for (const [from, to] of links) world.network.cut(from, to);
      if (absence === 'down') follower.kill();
      other.start();
      world.operator.renew(other);
      until(() => world.operator.idle);
      leader.requestTransfer(other.id);
      until(() => leads(other));
      // Otherwise the old leader's entries would still arrive.
      for (const { id, ends } of world.network.streams.values()) {
        if (ends.includes(follower.number)) world.network.break(id, world.now);
      }
      pass(6_000);
      const reconnect = (): void => {
        if (!follower.isUp) follower.start();
        until(() => follower.replica !== null);
        expect(replicaOf(follower).raft.membership.voters).not.toContain(other.id);
        for (const [from, to] of links) world.network.heal(from, to, world.now);
      };
      return { ...cluster, reconnect };
    }

    test('follows the returned node as its leader', () => {
      const { follower, other, until, reconnect } = missReturn();
      const before = replicaOf(other).raft.term;
      reconnect();
      const { raft } = replicaOf(follower);
      until(() => raft.membership.voters.includes(other.id));
      expect([raft.leader, raft.term]).toEqual([other.id, before]);
    });

    test('gives it the vote that it needs', () => {
      const { world, leader, follower, other, rest, until, reconnect } = missReturn();
      for (const node of [leader, ...rest.slice(1)]) node.kill();
      until(() => !leads(other));
      reconnect();
      for (const { number } of rest) world.network.cut(number, follower.number);
      until(() => leads(other));
      expect(replicaOf(follower).raft.votedFor).toBe(other.id);
    });
  },
);
