import { METHODS } from '#core/api/methods.js';
import {
  NodeRole,
  Outcome,
  RequestKind,
  type NodeState,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { hidesEarlierAttempt } from '#core/envelope/refusals.js';
import { encode } from '#core/protobuf/index.js';
import { RangeResponse } from '#proto/generated/messages.js';
import {
  CLIENT,
  codes,
  createWelcome,
  range,
  read,
  reply,
  threeNodes,
  write,
  type Bench,
} from '../testing/bench.js';

const NODES = [1, 2, 3];
const at = (revision: number) => ({ payload: encode(RangeResponse, { header: { revision } }) });
const refused = (id: number) => ({ id, outcome: Outcome.refused, code: 'writes-lost' });

/** All nodes connect again, and node 1 leads. */
function restart(bench: Bench, state: Partial<NodeState>, clusterId = 'c'): void {
  for (const node of NODES) bench.handle({ type: 'node-lost', node });
  for (const node of NODES) {
    bench.handle({ type: 'node-connected', node, welcome: { ...createWelcome(node), clusterId } });
    const role = node === 1 && state.leader !== 0 ? NodeRole.leader : NodeRole.follower;
    bench.state(node, { role, leader: 1, origin: 5, ...state });
  }
}

/** The proxy has seen revision 100. */
function start(hasParallelReads = false): Bench {
  const bench = threeNodes({ hasParallelReads });
  restart(bench, { revision: 100 });
  return bench;
}

/** The nodes answer all that they were sent. */
function answer(bench: Bench, change: Partial<Reply>, nodes = NODES): void {
  for (const node of nodes) {
    const replies = bench.takeSent(node).map(({ id }) => reply(id, change));
    bench.handle({ type: 'node-replies', node, replies });
  }
}

function ask(bench: Bench, request: Request, change: Partial<Reply>): string[] {
  bench.request(CLIENT, request);
  answer(bench, change);
  return bench.takeAnswers(CLIENT).map(({ code }) => code);
}

function afterLoss(): Bench {
  const bench = start();
  restart(bench, { revision: 2 });
  expect(ask(bench, range(1), at(2))).toEqual(['writes-lost']);
  return bench;
}

describe('a linearizable read that is older than a committed revision', () => {
  test('is refused, and reported once', () => {
    const bench = start();
    restart(bench, { revision: 2 });
    bench.request(CLIENT, range(1), range(2), range(3));
    answer(bench, at(2));
    expect(bench.takeAnswers(CLIENT).map(({ code }) => code)).toEqual(Array(3).fill('writes-lost'));
    expect(bench.reports.filter(({ type }) => type === 'writes-lost')).toHaveLength(1);
    expect(bench.router.view().writesLost).toMatch(/revision 2 .* revision 100.*; .*#writes-lost$/);
  });

  test('is found if only the answer to a write has shown that revision', () => {
    const bench = start();
    ask(bench, write(1), at(101));
    restart(bench, { revision: 100 });
    expect(ask(bench, range(2), at(100))).toEqual(['writes-lost']);
  });

  test('is found by a new leader and its only follower, while the old leader is cut off from them', () => {
    const bench = start();
    ask(bench, write(1), at(101));
    const state = { term: 2, leader: 2, origin: 5, revision: 100 };
    bench.state(2, { ...state, role: NodeRole.leader });
    bench.state(3, state);
    bench.request(CLIENT, range(2));
    answer(bench, at(100), [3, 2]);
    expect(codes(bench.takeAnswers(CLIENT))).toEqual([refused(2)]);
  });

  test('is found at the only voter', () => {
    const bench = start();
    for (const node of [2, 3]) bench.handle({ type: 'node-lost', node });
    bench.state(1, { role: NodeRole.leader, leader: 1, origin: 5, revision: 2, voters: 1 });
    expect(ask(bench, range(1), at(2))).toEqual(['writes-lost']);
  });

  test('is found although another cluster without a leader has answered in between', () => {
    const bench = start();
    restart(bench, { origin: 6, leader: 0 });
    restart(bench, { revision: 2 });
    expect(ask(bench, range(1), at(2))).toEqual(['writes-lost']);
  });

  test('is found by the first message of a long range, which the client does not get', () => {
    expect(ask(start(), range(1), { ...at(99), more: true })).toEqual(['writes-lost']);
  });

  test.each([
    [10, ['writes-lost']],
    [11, []],
  ])('counts as a parallel read only if the leader confirms it: index %i', (index, expected) => {
    const bench = start(true);
    bench.request(CLIENT, range(1));
    const evidence = { node: 2, origin: 5, term: 1, index: 10, voters: [] };
    const replies = bench.takeSent(2).map(({ id }) => reply(id, { ...at(99), evidence }));
    bench.handle({ type: 'node-replies', node: 2, replies });
    bench.answerWithEvidence(1, { index });
    answer(bench, at(99), [3]);
    expect(bench.takeAnswers(CLIENT).map(({ code }) => code)).toEqual(expected);
  });
});

describe('there is no alarm', () => {
  test.each<[string, Request, Partial<Reply>]>([
    ['a read at the same revision', range(1), at(100)],
    ['a retried write', write(1), at(7)],
    ['a stale read', read(1, { kind: RequestKind.staleRead }), at(7)],
    ['a range that another proxy began', { ...range(1), position: Uint8Array.of(8, 7) }, at(7)],
    ['a later message', range(1), { ...at(7), number: 1 }],
  ])('for %s', (_, request, change) => {
    expect(ask(start(), request, change)).toEqual(['']);
  });

  test('for a late reply', () => {
    const bench = start();
    bench.request(CLIENT, range(1));
    bench.state(1, { role: NodeRole.leader, leader: 1, origin: 5, revision: 200 });
    answer(bench, at(100));
    expect(bench.takeAnswers(CLIENT)).toMatchObject([{ outcome: Outcome.ok }]);
  });

  test.each([
    ['wiped', 6, 'c'],
    ['made anew from one node', 5, 'd'],
  ])('for a read that was in flight when the cluster was %s', (_, origin, clusterId) => {
    const bench = start();
    bench.request(CLIENT, range(1));
    bench.sent.clear();
    restart(bench, { origin, revision: 2 }, clusterId);
    answer(bench, at(2));
    expect(bench.takeAnswers(CLIENT)).toMatchObject([{ outcome: Outcome.ok }]);
  });

  test('after another cluster without a leader has answered a stale read', () => {
    const bench = start();
    restart(bench, { origin: 6, revision: 900, leader: 0 });
    ask(bench, read(1, { kind: RequestKind.staleRead }), at(900));
    restart(bench, { revision: 100 });
    expect(ask(bench, range(2), at(100))).toEqual(['']);
  });

  test('in front of etcd, whose members report no origin', () => {
    const bench = threeNodes();
    ask(bench, write(1), at(100));
    expect(ask(bench, read(2), at(2))).toEqual(['']);
  });
});

describe('one diverged node causes no alarm', () => {
  const FOLLOWER = { leader: 1, origin: 5, revision: 100 };
  const LEADER = { ...FOLLOWER, role: NodeRole.leader };
  const readAt100 = (bench: Bench, id: number) => ask(bench, range(id), at(100));

  test.each(['', 'diverged'])('a follower that is ahead, with the problem "%s"', (problem) => {
    const bench = start();
    bench.state(3, { ...FOLLOWER, revision: 101, appliedIndex: 11, problem });
    expect(readAt100(bench, 1)).toEqual(['']);
    restart(bench, { revision: 100 });
    expect(readAt100(bench, 2)).toEqual(['']);
  });

  test('a follower that answers a read from ahead', () => {
    const bench = start();
    expect(ask(bench, range(1), at(101))).toEqual(['']);
    expect(readAt100(bench, 2)).toEqual(['']);
  });

  test('a follower that is behind: another node answers', () => {
    const bench = start();
    bench.request(CLIENT, range(1));
    answer(bench, at(99), [2]);
    expect(bench.takeAnswers(CLIENT)).toEqual([]);
    answer(bench, at(100), [3]);
    expect(bench.takeAnswers(CLIENT)).toMatchObject([at(100)]);
  });

  test.each<[string, (bench: Bench) => void]>([
    ['a read', (bench) => readAt100(bench, 2)],
    ['a state', (bench) => bench.state(1, { ...LEADER, revision: 101 })],
    [
      'its own report',
      (bench) =>
        bench.state(1, { ...LEADER, revision: 101, appliedIndex: 11, problem: 'diverged' }),
    ],
  ])('a leader that is ahead, and dies after %s has shown that', (_, show) => {
    const bench = start();
    ask(bench, write(1), at(101));
    show(bench);
    if (bench.router.view().nodes[0]?.state?.problem === '') ask(bench, write(3), at(102));
    restart(bench, { revision: 100 });
    expect(readAt100(bench, 4)).toEqual(['']);
  });

  test('a leader whose answer a follower has forwarded', () => {
    const bench = start();
    bench.state(1, { ...LEADER, revision: 101 });
    ask(bench, range(1), { ...at(101), servedBy: 1 });
    expect(readAt100(bench, 2)).toEqual(['']);
  });

  test('a removed node does not confirm the next one', () => {
    const bench = start();
    bench.state(3, { ...FOLLOWER, revision: 200 });
    bench.handle({ type: 'nodes', nodes: [1, 2] });
    bench.state(2, { ...FOLLOWER, revision: 101 });
    expect(readAt100(bench, 1)).toEqual(['']);
  });

  test('and hides no later loss', () => {
    const bench = start();
    bench.state(3, { ...FOLLOWER, revision: 99 });
    bench.state(3, FOLLOWER);
    ask(bench, write(1), at(101));
    restart(bench, { revision: 100 });
    expect(ask(bench, range(2), at(100))).toEqual(['writes-lost']);
  });
});

describe('after a loss', () => {
  test.each(['write', 'read', 'staleRead', 'watch', 'leaderRead', 'ping'] as const)(
    'a %s is refused, also when the cluster has passed the old revision',
    (kind) => {
      const bench = afterLoss();
      restart(bench, { revision: 200 });
      bench.request(CLIENT, write(2, 2, { kind: RequestKind[kind] }));
      expect(codes(bench.takeAnswers(CLIENT))).toEqual([refused(2)]);
      expect(NODES.flatMap((node) => bench.takeSent(node))).toEqual([]);
    },
  );

  test('a proxy that is cut off still refuses, so that no client turns to the nodes', () => {
    const bench = afterLoss();
    for (const node of NODES) bench.handle({ type: 'node-lost', node });
    bench.pass(10_000);
    bench.request(CLIENT, read(2, { kind: RequestKind.ping }), range(3));
    expect(codes(bench.takeAnswers(CLIENT))).toEqual([refused(2), refused(3)]);
  });

  test('a watch ends, and a write in flight gets its own outcome or an unknown one', () => {
    const bench = start();
    bench.request(CLIENT, read(1, { kind: RequestKind.watch }), write(2), write(3));
    const [first] = bench.takeSent(1);
    answer(bench, { more: true });
    bench.takeAnswers(CLIENT);
    expect(ask(bench, range(4), at(2))).toEqual(['writes-lost', 'writes-lost']);
    expect(bench.router.view().watches).toBe(0);

    bench.handle({ type: 'node-replies', node: 1, replies: [reply(first?.id ?? 0, at(3))] });
    bench.handle({ type: 'node-lost', node: 1 });
    expect(codes(bench.takeAnswers(CLIENT))).toEqual([
      { id: 2, outcome: Outcome.ok, code: '' },
      { ...refused(3), outcome: Outcome.unknown },
    ]);
  });

  test.each([
    ['a login', RequestKind.login, METHODS.Authenticate, ''],
    ['the list of members', RequestKind.read, METHODS.DescribeMembers, ''],
    ['the probe of /livez', RequestKind.staleRead, METHODS.ListAlarms, ''],
    ['the probe of /readyz', RequestKind.read, METHODS.ListAlarms, 'writes-lost'],
  ])('what %s gets', (_, kind, { number: method }, code) => {
    expect(ask(afterLoss(), read(2, { kind, method }), at(2))).toEqual([code]);
  });

  test('an operator can still stop the writes of the programs at the nodes', () => {
    const request = write(2, 2, { method: METHODS.SetReadOnly.number });
    expect(ask(afterLoss(), request, at(2))).toEqual(['']);
  });

  test('a client does not take the refusal of a retry for the outcome of its first attempt', () => {
    const bench = afterLoss();
    bench.request(CLIENT, write(2));
    const answers = bench.takeAnswers(CLIENT);
    expect(answers.map((each) => hidesEarlierAttempt(write(2), each))).toEqual([true]);
  });

  test('a new cluster is served', () => {
    const bench = afterLoss();
    restart(bench, { revision: 50 }, 'd');
    expect(ask(bench, range(2), at(50))).toEqual(['']);
  });
});
