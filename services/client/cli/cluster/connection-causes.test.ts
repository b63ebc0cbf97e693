import { PeerGreeting } from '#proto/generated/relevo/v1/peer.js';
import { PROGRAM } from '#core/identity/versions.js';
import { listsConflict, parseNodeList } from '#runtime/config/index.js';
import { evaluateHealth, unknownNodeState, type ClusterView } from '#runtime/rpc/admin/admin.js';
import { connectionCauses, isPartitioned, mayNodeBeRestarting } from './connection-causes.js';
import { greetingMismatch } from '#runtime/rpc/peer/greeting.js';

const NAMES = ['ada', 'bob', 'cy'];

/** A cluster without a leader. `misses`: for the proxy and then for each node, the nodes that it cannot connect to. */
function viewOf(misses: readonly (readonly number[])[], isMisconfigured = true): ClusterView {
  const problemsOf = (at: number) => ({
    problems: (misses[at] ?? []).map((node) => ({
      node,
      text: at === 0 ? '6787' : '16787',
      isMisconfigured,
    })),
  });
  const nodes = NAMES.map((name, at) => ({
    state: { ...unknownNodeState(at + 1, name), connectionProblems: problemsOf(at + 1) },
    connected: misses[0]?.includes(at + 1) !== true,
    address: '',
    silentMs: 0,
    reads: 0,
    writes: 0,
  }));
  const own = { clusterId: 'c', servedBy: 'proxy', queued: 0, clockMs: 0 };
  return { ...own, ...evaluateHealth(nodes), connectionProblems: problemsOf(0) };
}

test.each([
  ['an election with all nodes', [[]], false],
  ['an election after the leader has died', [[1], [], [1], [1]], false],
  ['the proxy reaches only one node, which reaches the others', [[1, 2]], false],
  ['the port for peers is dropped on one node', [[], [2], [], [2]], false],
  ['it is dropped on two nodes', [[], [2, 3], [3], [2]], true],
  ['two nodes are down', [[1, 2], [], [], [1, 2]], true],
  ['the proxy reaches no node', [[1, 2, 3]], true],
])('whether no election can help: %s', (_, misses, expected) => {
  expect(isPartitioned(viewOf(misses))).toBe(expected);
});

test.each([
  ['were never reached', 0, false, false],
  ['have answered before', 6_000, false, true],
  ['have answered before, and are now kept away by a mistake', 6_000, true, false],
])('whether missing nodes may come back that %s', (_, silentMs, isMisconfigured, expected) => {
  const view = viewOf([[1, 2], [], [], [1, 2]], isMisconfigured);
  const nodes = view.nodes.map((node) => (node.connected ? node : { ...node, silentMs }));
  expect(mayNodeBeRestarting({ ...view, nodes })).toBe(expected);
});

test('a node that the launcher has killed gets no advice about its address', () => {
  const node = { id: 2, dataDirectory: null };
  const bob = { name: 'bob', aliases: [], address: '', state: 'stopped', pid: null, node } as const;
  expect(connectionCauses(viewOf([[2, 3], [2]], false), [bob])).toEqual([
    'bob: its process has ended; type: start bob',
    'the proxy cannot connect to cy: 6787',
  ]);
});

test('equal causes make one sentence, and a node that is down gets only that of the proxy', () => {
  const misses = [[2], [2], [1], [2]];
  const ofProxy = 'the proxy cannot connect to bob: 6787';
  expect(connectionCauses(viewOf(misses))).toEqual([
    ofProxy,
    'ada and cy cannot connect to bob: 16787',
  ]);
  expect(connectionCauses(viewOf(misses, false))).toEqual([ofProxy]);
});

test.each([
  ['a,b,c', 'a,b,c,d', false],
  ['2=b', 'a,b,c', false],
  ['a,b,c', 'b,a,c', true],
  ['a,b,c', 'a,b,d', true],
  ['a,b', '3=a,4=b', true],
])('whether the lists %s and %s conflict', (one, other, expected) => {
  expect(listsConflict(parseNodeList(one) ?? [], parseNodeList(other) ?? [])).toBe(expected);
});

test.each(['the same', 'another'])(
  'nodes with different lists show both, with %s cluster id',
  (clusterId) => {
    const first = { ...PeerGreeting.decode(new Uint8Array()), ...PROGRAM, nodeId: 1, name: 'ada' };
    const ours = {
      ...first,
      clusterId: 'the same',
      address: 'a:6787',
      nodeList: '1=a:6787,2=b:6787',
    };
    const theirs = {
      ...first,
      clusterId,
      toNodeId: 2,
      address: 'b:6787',
      nodeList: '1=b:6787,2=a:7',
    };
    expect(greetingMismatch(theirs, ours)).toContain('NODES is 1=b:6787,2=a:7 on b, but a,b on a.');
  },
);

test.each([
  // Two hosts are node 1 then, and node 3 would give its vote to both.
  ['1=b:6787,2=a:6787,3=c:6787', true],
  ['1=a:6787,2=b:6787,3=d:6787', false],
  ['1=d:6787,2=b:6787,3=c:6787', false],
  ['1=b:6787,3=c:6787,4=a:6787', false],
])('whether node 3 of a,b,c refuses a node 1 with the list %s', (nodeList, isRefused) => {
  const empty = { ...PeerGreeting.decode(new Uint8Array()), ...PROGRAM };
  const ours = { ...empty, nodeId: 3, address: 'c:6787', nodeList: '1=a:6787,2=b:6787,3=c:6787' };
  const theirs = { ...empty, nodeId: 1, toNodeId: 3, address: 'b:6787', nodeList };
  expect(greetingMismatch(theirs, ours)).toEqual(
    isRefused ? expect.stringContaining('NODES is b,a,c on b, but a,b,c on c.') : null,
  );
});

test.each([
  ['127.0.0.1', true],
  ['localhost', true],
  ['[::1]', true],
  ['10.0.127.1', false],
])('whether the refusal of a node that began at %s names MOVED_TO', (host, isNamed) => {
  const empty = { ...PeerGreeting.decode(new Uint8Array()), ...PROGRAM };
  const ours = { ...empty, nodeId: 2, clusterId: 'new', nodeList: '1=a:6787,2=b:6787' };
  const theirs = { ...empty, nodeId: 1, clusterId: 'old', nodeList: `1=${host}:6787` };
  expect(greetingMismatch(theirs, ours)?.includes('MOVED_TO')).toBe(isNamed);
});
