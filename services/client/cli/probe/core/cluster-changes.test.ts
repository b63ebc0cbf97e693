import { ClusterChanges, type SeenNode } from './cluster-changes.js';

const node = (id: number, name: string): SeenNode => ({
  id,
  name,
  address: `10.0.0.${id}:6787`,
  answers: true,
  isVoter: true,
  leadsTerm: 0,
  problem: null,
});
const [ada, bob, cy] = [{ ...node(1, 'ada'), leadsTerm: 1 }, node(2, 'bob'), node(3, 'cy')];
const down = (seen: SeenNode): SeenNode => ({ ...seen, answers: false });

let changes: ClusterChanges;
beforeEach(() => {
  changes = new ClusterChanges();
  changes.seen([ada, bob, cy]);
});

test('the first state shows the leader and the nodes that are down; an equal state shows nothing', () => {
  changes = new ClusterChanges();
  expect(changes.seen([ada, bob, down(cy)])).toEqual([
    { event: 'node-down', name: 'cy', address: '10.0.0.3:6787', wasLeader: false },
    { event: 'leader', name: 'ada', address: '10.0.0.1:6787', term: 1 },
  ]);
  expect(changes.seen([ada, bob, down(cy)])).toEqual([]);
});

test('a silent leader is replaced, counts as down later, and comes back with its old term', () => {
  const next = { ...bob, leadsTerm: 2 };
  expect(changes.seen([ada, next, cy])).toMatchObject([{ event: 'leader', name: 'bob', term: 2 }]);
  expect(changes.seen([down(ada), next, cy])).toMatchObject([{ name: 'ada', wasLeader: true }]);
  expect(changes.seen([ada, bob, cy])).toMatchObject([{ event: 'node-back', name: 'ada' }]);
});

test('the loss of the majority is reported once, and learners do not count', () => {
  const nodes = [ada, down(bob), down(cy), { ...node(4, 'dee'), isVoter: false }];
  expect(changes.seen(nodes).at(-1)).toEqual({ event: 'no-majority', answering: 1, voters: 3 });
  expect(changes.seen(nodes)).toEqual([]);
});

test('a problem is reported once, even if its text changes', () => {
  const full = (text: string): SeenNode => ({ ...cy, problem: { code: 'disk-full', text } });
  expect(changes.seen([ada, bob, full('1 MiB')])).toMatchObject([{ problem: '1 MiB' }]);
  expect(changes.seen([ada, bob, full('2 MiB')])).toEqual([]);
  expect(changes.seen([ada, bob, cy])).toMatchObject([{ event: 'node-back' }]);
});

test('members that come and go are reported', () => {
  expect(changes.seen([ada, bob, node(4, 'dee')])).toMatchObject([
    { event: 'node-removed', name: 'cy' },
    { event: 'node-added', name: 'dee' },
  ]);
});

test('a missing status is reported once for each outage', () => {
  expect([changes.unavailable('a'), changes.unavailable('b')].flat()).toHaveLength(1);
  changes.seen([ada, bob, cy]);
  expect(changes.unavailable('c')).toEqual([{ event: 'no-status', reason: 'c' }]);
});
