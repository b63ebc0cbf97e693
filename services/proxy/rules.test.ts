/** Each rule of the router: what holds with production's, and what breaks without it. */
import { METHODS } from '#core/api/methods.js';
import { encode } from '#core/protobuf/index.js';
import { RangeRequest, RangeResponse } from '#proto/generated/messages.js';
import { NodeRole, Outcome, RequestKind } from '#core/envelope/frames.js';
import { CLIENT, Bench, codes, range, read, reply, sequences, write } from './testing/bench.js';
import { ROUTER_RULES, type RouterRules } from './rules.js';
import { LAG_ENTRIES_MAX } from './read-balancing.js';

/** What a rule's scenario came to. */
type Scenario = (bench: Bench) => unknown;

function threeNodesWithRules(rules: Partial<RouterRules>): Bench {
  const bench = new Bench([1, 2, 3], {}, { ...ROUTER_RULES, ...rules });
  bench.elect(1);
  bench.handle({ type: 'client-opened', connection: CLIENT });
  return bench;
}

/** The node refuses, or answers, everything that it was sent. */
function answer(bench: Bench, node: number, change: Parameters<typeof reply>[1]): void {
  const replies = bench.takeSent(node).map(({ id }) => reply(id, change));
  bench.handle({ type: 'node-replies', node, replies });
}

/** Another leads, after the first leader was lost with what it held. */
function failOver(bench: Bench): void {
  bench.handle({ type: 'node-lost', node: 1 });
  bench.state(2, { role: NodeRole.leader, term: 2, leader: 2 });
}

const outcomes = (bench: Bench): unknown => codes(bench.takeAnswers(CLIENT));

/** A write without a session was sent when its leader died. */
const sessionless: Scenario = (bench) => {
  bench.request(CLIENT, write(1, 0, { session: 0 }));
  bench.takeSent(1);
  failOver(bench);
  return bench.takeSent(2).length;
};

/** A node that came back, and has the write again, is heard to answer what it was sent before it went. */
const lateAnswer: Scenario = (bench) => {
  bench.request(CLIENT, write(1));
  const [first] = bench.takeSent(1);
  bench.handle({ type: 'node-lost', node: 1 });
  bench.elect(1, { term: 2 });
  bench.handle({ type: 'node-replies', node: 1, replies: [reply(first?.id ?? 0)] });
  return bench.takeAnswers(CLIENT).length;
};

/** One follower lags, the other follows nobody. */
const badReaders: Scenario = (bench) => {
  bench.state(1, { role: NodeRole.leader, leader: 1, commitIndex: LAG_ENTRIES_MAX + 11 });
  bench.state(3, { leader: 0, appliedIndex: LAG_ENTRIES_MAX + 11 });
  bench.request(CLIENT, read(1), read(2));
  return bench.takeSent(2).length + bench.takeSent(3).length;
};

/** Node 1 has not heard that in term 5 somebody led already. */
const oldLeader: Scenario = (bench) => {
  bench.state(3, { term: 5, leader: 2 });
  bench.request(CLIENT, write(1));
  return bench.takeSent(1).length;
};

/** Node 2 has a read, and says that its leader does not answer. */
const heldRead: Scenario = (bench) => {
  bench.request(CLIENT, read(1));
  bench.state(2, { leader: 1, problem: 'leader-silent' });
  return bench.takeSent(3).length;
};

/** The leader can't be reached from here, and the others follow it. */
const leaderOutOfReach: Scenario = (bench) => {
  bench.handle({ type: 'node-lost', node: 1 });
  bench.request(CLIENT, write(1));
  bench.passWithHeartbeats(700);
  return bench.takeSent(2).length;
};

/** The second leader has no room for what the first may have carried out. */
const notDone: Scenario = (bench) => {
  bench.request(CLIENT, write(1));
  bench.takeSent(1);
  failOver(bench);
  answer(bench, 2, { outcome: Outcome.notDone, code: 'overloaded' });
  return outcomes(bench);
};

const CASES: readonly {
  readonly rule: keyof RouterRules;
  readonly scenario: Scenario;
  readonly kept: unknown;
  readonly mutant: Partial<RouterRules>;
  readonly broken: unknown;
}[] = [
  {
    rule: 'mayRetry',
    scenario: sessionless,
    kept: 0,
    mutant: { mayRetry: () => true },
    broken: 1,
  },
  {
    rule: 'nextAttemptId',
    scenario: lateAnswer,
    kept: 0,
    mutant: { nextAttemptId: (_, isFree) => [1, 2, 3].find(isFree) ?? 4 },
    broken: 1,
  },
  {
    rule: 'readsOnlyFromHealthy',
    scenario: badReaders,
    kept: 0,
    mutant: { readsOnlyFromHealthy: ({ state }) => state?.role === NodeRole.follower },
    broken: 2,
  },
  {
    rule: 'writesOnlyToNewestLeader',
    scenario: oldLeader,
    kept: 0,
    mutant: { writesOnlyToNewestLeader: ({ state }) => state?.role === NodeRole.leader },
    broken: 1,
  },
  {
    rule: 'reasonToRetryReads',
    scenario: heldRead,
    kept: 1,
    mutant: { reasonToRetryReads: () => null },
    broken: 0,
  },
  {
    rule: 'writesThroughFollower',
    scenario: leaderOutOfReach,
    kept: 1,
    mutant: { writesThroughFollower: () => false },
    broken: 0,
  },
  {
    rule: 'isUnknownAfterNotDone',
    scenario: notDone,
    kept: [{ id: 1, outcome: Outcome.unknown, code: 'overloaded' }],
    mutant: { isUnknownAfterNotDone: () => false },
    broken: [{ id: 1, outcome: Outcome.notDone, code: 'overloaded' }],
  },
  {
    rule: 'nextReader',
    scenario: (bench) => {
      bench.request(CLIENT, read(1), read(2));
      return [2, 3].map((node) => bench.takeSent(node).length);
    },
    kept: [1, 1],
    mutant: { nextReader: ([first]) => first },
    broken: [2, 0],
  },
  {
    rule: 'isTooOld',
    scenario: (bench) => {
      const get = { method: METHODS.Range.number, payload: encode(RangeRequest, { key: 'k' }) };
      bench.request(CLIENT, read(1, { ...get, kind: RequestKind.staleRead }));
      answer(bench, 2, { payload: encode(RangeResponse, { header: { revision: 4 } }) });
      return bench.takeAnswers(CLIENT).length;
    },
    kept: 0,
    mutant: { isTooOld: () => false },
    broken: 1,
  },
  {
    rule: 'isLikelyConfirmed',
    scenario: (bench) => {
      bench.request(CLIENT, write(1), range(2));
      return bench.takeSent(1).length;
    },
    kept: 1,
    mutant: { isLikelyConfirmed: () => true },
    broken: 2,
  },
  {
    rule: 'maySharePing',
    scenario: (bench) => {
      bench.request(CLIENT, range(1));
      bench.request(CLIENT, range(2));
      return bench.takeSent(1).length;
    },
    kept: 2,
    mutant: { maySharePing: () => true },
    broken: 1,
  },
  {
    rule: 'provesCurrent',
    scenario: (bench) => {
      bench.request(CLIENT, range(1));
      bench.answerWithEvidence(1);
      bench.answerWithEvidence(2, { index: 9 });
      return bench.takeAnswers(CLIENT).length;
    },
    kept: 0,
    mutant: { provesCurrent: () => true },
    broken: 1,
  },
  {
    rule: 'provesLostWrites',
    scenario: (bench) => {
      for (const node of [2, 3]) bench.state(node, { leader: 1, origin: 5, revision: 9 });
      bench.request(CLIENT, read(1));
      for (const node of [2, 3])
        answer(bench, node, { payload: encode(RangeResponse, { header: { revision: 8 } }) });
      return bench.takeAnswers(CLIENT).map(({ code }) => code);
    },
    kept: ['writes-lost'],
    mutant: { provesLostWrites: () => false },
    broken: [''],
  },
  {
    rule: 'mayQueue',
    scenario: (bench) => {
      bench.handle({ type: 'node-lost', node: 1 });
      bench.request(CLIENT, write(1));
      return outcomes(bench);
    },
    kept: [],
    mutant: { mayQueue: () => false },
    broken: [{ id: 1, outcome: Outcome.notDone, code: 'no-leader' }],
  },
];

describe.each(CASES)('the rule $rule', ({ rule, scenario, kept, mutant, broken }) => {
  test('gives the correct result in its scenario', () => {
    expect(scenario(threeNodesWithRules({}))).toEqual(kept);
  });

  test('a mutant gives the wrong result', () => {
    expect(Object.keys(mutant)).toEqual([rule]);
    expect(scenario(threeNodesWithRules(mutant))).toEqual(broken);
  });
});

test('every rule has a scenario here', () => {
  expect(CASES.map(({ rule }) => rule).sort()).toEqual(Object.keys(ROUTER_RULES).sort());
});

test('"session expired" becomes "unknown" if an earlier attempt may have been applied', () => {
  const bench = threeNodesWithRules({});
  bench.request(CLIENT, write(1));
  bench.takeSent(1);
  failOver(bench);
  answer(bench, 2, { outcome: Outcome.refused, code: 'session-expired' });
  expect(outcomes(bench)).toEqual([{ id: 1, outcome: Outcome.unknown, code: 'session-expired' }]);
});

test('a node gets no credit for a watch that it has not begun', () => {
  const bench = threeNodesWithRules({});
  bench.request(CLIENT, read(1, { kind: RequestKind.watch, credit: 1 }));
  expect(bench.takeSent(2)).toHaveLength(1);
  bench.request(CLIENT, read(1, { kind: RequestKind.grant, credit: 4 }));
  expect(bench.takeSent(2)).toEqual([]);
});

describe('cases that the rules must not restrict', () => {
  test('a write with only one attempt keeps the outcome of its error', () => {
    const bench = threeNodesWithRules({});
    bench.request(CLIENT, write(1), write(2));
    const [first, second] = bench.takeSent(1);
    const replies = [
      reply(first?.id ?? 0, { outcome: Outcome.notDone, code: 'overloaded' }),
      reply(second?.id ?? 0, { outcome: Outcome.refused, code: 'session-expired' }),
    ];
    bench.handle({ type: 'node-replies', node: 1, replies });
    expect(outcomes(bench)).toEqual([
      { id: 1, outcome: Outcome.notDone, code: 'overloaded' },
      { id: 2, outcome: Outcome.refused, code: 'session-expired' },
    ]);
  });

  test('a retried read or keep-alive keeps the outcome not done', () => {
    for (const kind of [RequestKind.read, RequestKind.keepAlive]) {
      const bench = threeNodesWithRules({});
      bench.handle({ type: 'node-lost', node: 2 });
      bench.handle({ type: 'node-lost', node: 3 });
      bench.request(CLIENT, write(1, 0, { kind }));
      bench.takeSent(1);
      bench.handle({ type: 'node-lost', node: 1 });
      bench.connect(1);
      bench.state(1, { role: NodeRole.leader, leader: 1 });
      answer(bench, 1, { outcome: Outcome.notDone, code: 'overloaded' });
      expect(outcomes(bench)).toEqual([{ id: 1, outcome: Outcome.notDone, code: 'overloaded' }]);
    }
  });

  test('writes with a session are retried in their order', () => {
    const bench = threeNodesWithRules({});
    bench.request(CLIENT, write(1), write(2));
    bench.takeSent(1);
    failOver(bench);
    expect(sequences(bench.takeSent(2))).toEqual([1, 2]);
  });
});
