import { ClusterChanges, type NodeStatus } from './cluster-changes.js';

const node = (id: number, name: string): NodeStatus => ({
  id,
  name,
  address: `10.0.0.${id}:6787`,
  isReachable: true,
  isVoter: true,
  leaderTerm: 0,
  problem: null,
});
const [ada, bob, cy] = [{ ...node(1, 'ada'), leaderTerm: 1 }, node(2, 'bob'), node(3, 'cy')];
const down = (seen: NodeStatus): NodeStatus => ({ ...seen, isReachable: false });

let changes: ClusterChanges;
beforeEach(() => {
  changes = new ClusterChanges();
  changes.update([ada, bob, cy]);
});

test('the first state shows the leader and the nodes that are down; an equal state shows nothing', () => {
  changes = new ClusterChanges();
  expect(changes.update([ada, bob, down(cy)])).toEqual([
    { event: 'node-down', name: 'cy', address: '10.0.0.3:6787', wasLeader: false },
    { event: 'leader', name: 'ada', address: '10.0.0.1:6787', term: 1 },
  ]);
  expect(changes.update([ada, bob, down(cy)])).toEqual([]);
});

test('the loss and the return of the proxy are each reported once', () => {
  const events = [undefined, 'gone', 'gone', undefined].flatMap((each) =>
    changes.updateProxy(each),
  );
  expect(events).toEqual([{ event: 'no-proxy', reason: 'gone' }, { event: 'proxy-back' }]);
});

test('a silent leader is replaced, counts as down later, and comes back with its old term', () => {
  const next = { ...bob, leaderTerm: 2 };
  expect(changes.update([ada, next, cy])).toMatchObject([
    { event: 'leader', name: 'bob', term: 2 },
  ]);
  expect(changes.update([down(ada), next, cy])).toMatchObject([{ name: 'ada', wasLeader: true }]);
  expect(changes.update([ada, bob, cy])).toMatchObject([{ event: 'node-back', name: 'ada' }]);
});

test('a handover is no crash, but a later crash of the same node is one', () => {
  const next = { ...bob, leaderTerm: 2 };
  const handover = { from: 1, term: 2 };
  expect(changes.update([down(ada), next, cy], handover)).toMatchObject([
    { name: 'ada', hasShutDown: true },
    { name: 'bob', afterHandover: true },
  ]);
  changes.update([ada, next, cy], handover);
  expect(changes.update([down(ada), next, cy], handover)[0]).not.toHaveProperty('hasShutDown');
});

test('a node that was stopping has shut down, also before the next leader is known', () => {
  changes.update([{ ...ada, problem: { code: 'stopping', text: '' } }, bob, cy]);
  expect(changes.update([down(ada), bob, cy])).toMatchObject([{ hasShutDown: true }]);
});

test('the loss of the majority is reported once, and learners do not count', () => {
  const nodes = [ada, down(bob), down(cy), { ...node(4, 'dee'), isVoter: false }];
  expect(changes.update(nodes).at(-1)).toEqual({ event: 'no-majority', answering: 1, voters: 3 });
  expect(changes.update(nodes)).toEqual([]);
});

test('a problem is reported once, even if its text changes', () => {
  const full = (text: string): NodeStatus => ({ ...cy, problem: { code: 'disk-full', text } });
  expect(changes.update([ada, bob, full('1 MiB')])).toMatchObject([{ problem: '1 MiB' }]);
  expect(changes.update([ada, bob, full('2 MiB')])).toEqual([]);
  expect(changes.update([ada, bob, cy])).toMatchObject([{ event: 'node-back' }]);
});

test('members that come and go are reported', () => {
  expect(changes.update([ada, bob, node(4, 'dee')])).toMatchObject([
    { event: 'node-removed', name: 'cy' },
    { event: 'node-added', name: 'dee' },
  ]);
});

test('a missing status is reported once for each outage', () => {
  expect([changes.recordFailure('a'), changes.recordFailure('b')].flat()).toHaveLength(1);
  changes.update([ada, bob, cy]);
  expect(changes.recordFailure('c')).toEqual([{ event: 'no-status', reason: 'c' }]);
});
