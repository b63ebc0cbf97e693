import { healthText, evaluateHealth, unknownNodeState, type ReportedNode } from './admin.js';
import { NodeView } from '#proto/generated/relevo/v1/admin.js';
import { NodeRole, type NodeState } from '#proto/generated/relevo/v1/envelope.js';

/** A follower, or the leader, of node 1 in term 3. */
function node(id: number, voters: number, changed: Partial<NodeState> = {}): ReportedNode {
  const role = id === 1 ? NodeRole.NODE_ROLE_LEADER : NodeRole.NODE_ROLE_FOLLOWER;
  const state = { ...unknownNodeState(id, `n${id}`), role, term: 3, leader: 1, voters, ...changed };
  return { state, connected: true, silentMs: 5, reads: 0, writes: 0, address: `h:${id}` };
}

const cluster = (voters: number): ReportedNode[] =>
  Array.from({ length: voters }, (_, at) => node(at + 1, voters));

test.each([1, 2, 3, 4, 5, 7])('of %i voters as many may fail as leave a majority', (voters) => {
  const majority = Math.floor(voters / 2) + 1;
  for (let gone = 0; gone <= voters; gone += 1) {
    const nodes = cluster(voters).map((each, at) => ({ ...each, connected: at >= gone }));
    const { health } = evaluateHealth(nodes);
    const votersCounted = voters - gone;
    const serves = votersCounted >= majority;
    const failuresTolerated = serves ? votersCounted - majority : 0;
    expect(health).toEqual({ serves, voters, votersCounted, failuresTolerated });
  }
});

test('each way in which a node is not healthy has a word, a sentence, and costs a vote', () => {
  const [, , third] = cluster(3);
  if (third === undefined) throw new Error('there is no third node');
  const bad: readonly (readonly [string, ReportedNode])[] = [
    ['unreachable', { ...third, connected: false }],
    ['silent', { ...third, silentMs: 1_001 }],
    ['refused', node(3, 3, { problem: 'refused', problemText: 'node 1 refuses it' })],
    ['no-leader', node(3, 3, { leader: 0 })],
    ['other-leader', node(3, 3, { leader: 3, term: 2 })],
  ];
  for (const [problem, sick] of bad) {
    const { nodes, health } = evaluateHealth([node(1, 3), node(2, 3), sick]);
    expect(nodes.map((each) => each.problem)).toEqual(['', '', problem]);
    expect(nodes[2]?.problemText).not.toBe('');
    expect(health).toMatchObject({ serves: true, votersCounted: 2, failuresTolerated: 0 });
    expect(healthText(health)).toContain('one more failure stops writes');
  }
});

test.each<[string, Partial<NodeState>, Partial<NodeState>, boolean]>([
  ['replays its log', {}, {}, true],
  ['needs a snapshot', {}, { lastIndex: 49 }, false],
  ['knows no leader yet', {}, { leader: 0 }, false],
  ['is a learner', {}, { role: NodeRole.NODE_ROLE_LEARNER }, false],
  ['follows a leader that replays too', { problem: 'behind' }, {}, false],
])('one node is down, and a follower %s', (_, leader, follower, serves) => {
  const { health } = evaluateHealth([
    node(1, 3, { snapshotIndex: 50, ...leader }),
    node(2, 3, { problem: 'behind', lastIndex: 90, ...follower }),
    { ...node(3, 3), connected: false },
  ]);
  expect(health).toMatchObject({ serves, failuresTolerated: 0 });
});

test('nodes whose data differs without a majority are an alarm, and still count', () => {
  const differing = [1, 2].map((id) => node(id, 2, { stateDifference: 'its data differs' }));
  const { nodes, health } = evaluateHealth(differing);
  expect(nodes.map(({ problem }) => problem)).toEqual(['state-differs', 'state-differs']);
  expect(health).toMatchObject({ serves: true, votersCounted: 2, statesDiffer: true });
});

test('a learner is healthy, and does not count', () => {
  const learner = node(4, 3, { role: NodeRole.NODE_ROLE_LEARNER });
  const { nodes, health } = evaluateHealth([...cluster(3), learner]);
  expect(nodes[3]).toMatchObject({ problem: '', counts: false });
  expect(health).toMatchObject({ voters: 3, votersCounted: 3, failuresTolerated: 1 });
});

test('what a deposed leader says of itself does not make a cluster serve', () => {
  const deposed = node(1, 3, { term: 2 });
  const { health } = evaluateHealth([
    deposed,
    node(2, 3, { leader: 0 }),
    node(3, 3, { leader: 0 }),
  ]);
  expect(health.serves).toBe(false);
});

test('the view of a node that has been down for ten years can be sent', () => {
  const silentMs = 3_653 * 86_400_000;
  const { nodes } = evaluateHealth([{ ...node(1, 3), connected: false, silentMs }]);
  const received = nodes.map((view) => NodeView.decode(NodeView.encode(view).finish()));
  expect(received).toMatchObject([{ silentMs }]);
});
