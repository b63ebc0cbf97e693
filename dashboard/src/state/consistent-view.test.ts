import type { ClusterStatus, MemberStatus, NodeStatus } from '#proto/generated/relevo/v1/status.js';
import { Playground, type Action } from '#simulator/playground/index.js';
import { findImpossible, type DrawnNode } from '#testing/browser/impossible-pictures.js';
import { consistentView, findLeader, REPORT_AGE_MS_MAX } from './consistent-view.js';
import { findCell } from './log-columns.js';
import { SEED } from '#testing/jest/seed.js';
import { upTo } from '#testing/jest/size.js';

const STEP_MS = 10;
const STEPS_PER_FAULT = 80;
const FAULTS = ['kill', 'isolate', 'transfer', 'add-node', 'pause', 'remove-node'] as const;

/** The true statuses of a simulated cluster with steady writes, in which each fault hits the leader. */
function simulate(seed: number, nodes: number): readonly ClusterStatus[] {
  const playground = new Playground({
    seed,
    nodes,
    linkMs: 5,
    heartbeatMs: 30,
    electionMsMin: 150,
  });
  const statuses: ClusterStatus[] = [];
  const runAfter = (action: Action): void => {
    expect(playground.applyAction(action)).toEqual({ ok: true });
    for (let step = 0; step < STEPS_PER_FAULT; step += 1) {
      if (step % 4 === 0)
        playground.applyAction({ type: 'set', key: 'x', value: `${step}`, via: 'proxy' });
      playground.advance(STEP_MS);
      statuses.push(playground.status(30));
    }
  };
  playground.advance(2_000);
  for (const type of FAULTS.slice(0, upTo(FAULTS.length))) {
    const { node = 0, status } = findLeader(playground.status(0)) ?? {};
    if (type === 'transfer') runAfter({ type, to: status?.peers[0]?.node ?? 0 });
    else runAfter(type === 'add-node' ? { type } : { type, node });
    if (type === 'kill') runAfter({ type: 'start', node });
    if (type === 'isolate' || type === 'pause') runAfter({ type: 'heal' });
  }
  return statuses;
}

/** What a proxy has if each node reports with a period of its own, from 70 ms up. */
function delayReports(statuses: readonly ClusterStatus[]): readonly ClusterStatus[] {
  return statuses.map((status, step) => ({
    ...status,
    members: status.members.map((member, place) => {
      const reported = statuses[step - (step % (7 + 2 * place))];
      return reported?.members.find(({ node }) => node === member.node) ?? member;
    }),
  }));
}

function draw(view: ClusterStatus): readonly (DrawnNode | null)[] {
  const leader = findLeader(view);
  return view.members.map((member) => {
    if (member.status === undefined || member.state !== 'up') return null;
    const cells = member.status.log.map((cell) => ({
      ...cell,
      isCommitted: findCell(member, cell.index, leader).state === 'committed',
    }));
    const peer = leader?.status?.peers.find(({ node }) => node === member.node);
    return { ...member.status, cells, matchIndex: peer?.matchIndex ?? 0 };
  });
}

const problemsOf = (views: readonly ClusterStatus[]): readonly string[] => [
  ...new Set(views.flatMap((view) => findImpossible(draw(view)))),
];

const answering = (views: readonly ClusterStatus[]): readonly NodeStatus[] =>
  views.flatMap(({ members }) =>
    members.flatMap(({ state, status }) => (state === 'up' ? (status ?? []) : [])),
  );

const describeEntries = (views: readonly ClusterStatus[]): readonly string[] =>
  answering(views).flatMap(({ node, log }) =>
    log.map(({ index, term }) => `${node} ${index} ${term}`),
  );

test.each([
  [SEED, 3],
  [SEED + 1, 5],
])(
  'reports of different moments give only possible pictures (seed %i, %i nodes)',
  (seed, nodes) => {
    const truth = simulate(seed, nodes);
    expect(problemsOf(truth)).toEqual([]);
    // Reports of one moment need no change.
    for (const status of truth)
      expect(answering([consistentView(status, [])])).toEqual(answering([status]));

    const reported = delayReports(truth);
    expect(problemsOf(reported)).toEqual(
      expect.arrayContaining([
        'a majority lacks a committed entry',
        'a node is ahead of its leader',
      ]),
    );
    const views = reported.map((status, step) =>
      consistentView(status, reported.slice(Math.max(0, step - REPORT_AGE_MS_MAX / STEP_MS), step)),
    );
    expect(problemsOf(views)).toEqual([]);
    expect(answering(views).length).toBeGreaterThan(0.95 * answering(reported).length);
    const stored = new Set(describeEntries(truth));
    expect(describeEntries(views).filter((entry) => !stored.has(entry))).toEqual([]);
  },
);

/** The first node leads. Without further values, the reports are like those about members of etcd. */
function clusterAt(atMs: number, ...reports: readonly Partial<NodeStatus>[]): ClusterStatus {
  const empty = {
    term: 2,
    lastIndex: 0,
    lastTerm: 0,
    durableIndex: 0,
    commitIndex: 0,
    log: [],
    peers: [],
    voters: [],
  };
  const members = reports.map((report, place) => {
    const node = place + 1;
    return {
      node,
      state: 'up',
      status: { ...empty, node, role: place === 0 ? 'leader' : 'follower', ...report },
    };
  });
  return { atMs, members } as unknown as ClusterStatus;
}

const commitIndexes = ({ members }: ClusterStatus) =>
  members.map(({ status }) => status?.commitIndex);

test('a follower that is ahead shows its earlier report or nothing, never the number of the leader', () => {
  const before = clusterAt(0, { commitIndex: 5 }, { commitIndex: 7 }, { commitIndex: 4 });
  const now = clusterAt(100, { commitIndex: 9 }, { commitIndex: 11 }, { commitIndex: 8 });
  expect(commitIndexes(consistentView(now, [before]))).toEqual([9, 7, 8]);
  expect(commitIndexes(consistentView(now, []))).toEqual([9, undefined, 8]);
});

test('a replaced leader keeps its own entry until it has acknowledged that of the new leader', () => {
  const logOf = (term: number) => ({
    lastIndex: 1,
    lastTerm: term,
    log: [{ index: 1, term, kind: 'no-op', text: '' }],
  });
  const drawOld = (matchIndex: number, old: Partial<NodeStatus>) => {
    const peers = [{ node: 2, matchIndex, nextIndex: 2, state: 'probe', silentMs: 0 }];
    const status = clusterAt(0, { ...logOf(2), peers }, { ...logOf(1), ...old }, {});
    return consistentView(status, []).members[1]?.status;
  };
  expect(drawOld(0, { role: 'leader', term: 1 })).toMatchObject({ role: 'leader', ...logOf(1) });
  expect(drawOld(0, { role: 'follower' })).toMatchObject(logOf(1));
  expect(drawOld(1, { role: 'leader', term: 1 })).toBeUndefined();
  expect(drawOld(1, { role: 'follower' })).toMatchObject(logOf(2));
});

test.each(['down', 'paused', 'silent'])('a node that is %s is unknown', (state) => {
  const status = clusterAt(0, { commitIndex: 5 }, { commitIndex: 7 });
  const members = status.members.map((each): MemberStatus =>
    each.node === 1 ? { ...each, state } : each,
  );
  expect(commitIndexes(consistentView({ ...status, members }, []))).toEqual([undefined, 7]);
});

test('if a majority has really lost committed entries, the picture shows it', () => {
  const reports = [{}, {}, { lastIndex: 9, durableIndex: 9, commitIndex: 9 }];
  const view = consistentView(clusterAt(REPORT_AGE_MS_MAX, ...reports), [clusterAt(0, ...reports)]);
  expect(commitIndexes(view)).toEqual([0, 0, 9]);
});
