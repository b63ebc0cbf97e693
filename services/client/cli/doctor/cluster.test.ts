import type { NodeState } from '#proto/generated/relevo/v1/envelope.js';
import { evaluateHealth, unknownNodeState } from '#runtime/rpc/admin/admin.js';
import { parseNodeList } from '#runtime/config/index.js';
import type { Answer } from './answer.js';
import { checkHealth, checkNonMembers } from './cluster.js';
import { checkHistory } from './history.js';
import { combineNodeViews, currentNodes } from './membership.js';

const MIB = 1024 * 1024;

function dataFinding(dataBytes: number, dataLimitBytes: number) {
  const state = { ...unknownNodeState(1, 'ada'), incarnation: 'x', dataBytes, dataLimitBytes };
  const node = { state, address: '', connected: true, silentMs: 0, reads: 0, writes: 0 };
  const view = {
    clusterId: 'c',
    servedBy: 'ada',
    queued: 0,
    clockMs: 0,
    ...evaluateHealth([node]),
  };
  return checkHealth(view).find(({ what }) => what === 'data');
}

test('the doctor warns when the data has 80 % of its limit, and reports refused writes as a fault', () => {
  expect(dataFinding(79 * MIB, 100 * MIB)).toMatchObject({ grade: 'ok', remedy: '' });
  expect(dataFinding(80 * MIB, 100 * MIB)).toMatchObject({ grade: 'warn' });
  expect(dataFinding(101 * MIB, 100 * MIB)).toMatchObject({
    grade: 'bad',
    seen: '101 of 100 MiB (101 %); writes that add data are refused',
  });
});

test.each([
  [30, 40, 'warn'],
  [2_000, 40, 'ok'],
  [30, 1, 'ok'],
  [1, 1, 'ok'],
])(
  'a history of %d minutes that takes %d of 100 bytes is graded %s',
  (minutes, historyBytes, grade) => {
    const sizes = { historyBytes, dataBytes: historyBytes, dataLimitBytes: 100 };
    const state = { ...unknownNodeState(1, 'ada'), ...sizes, historyStartMs: 0 };
    const node = { state, address: '', connected: true, silentMs: 0, reads: 0, writes: 0 };
    const view = { clusterId: 'c', servedBy: 'ada', queued: 0, clockMs: minutes * 60_000 };
    expect(checkHistory({ ...view, ...evaluateHealth([node]) })).toMatchObject([{ grade }]);
  },
);

test('there is no finding about the data if no node reports a limit', () => {
  expect(dataFinding(MIB, 0)).toBeUndefined();
});

test('after a replacement, the doctor checks the new node and not the removed one', () => {
  const state = { ...unknownNodeState(2, 'bob'), members: '2=bob:6787,4=dee:6787' };
  const node = { state, address: '', connected: true, silentMs: 0, reads: 0, writes: 0 };
  const bob = {
    clusterId: 'shop-1f2e3d4c',
    servedBy: 'bob',
    queued: 0,
    clockMs: 0,
    ...evaluateHealth([node]),
  };
  const answers: Answer[] = [
    { kind: 'failed', failure: 'refused' },
    { kind: 'answered', view: bob, aheadMs: 0 },
  ];
  const nodes = parseNodeList('1=ada:6787,2=bob:6787') ?? [];
  const hosts = (clusterName: string) =>
    currentNodes({ clusterName, nodes }, answers).map(({ host }) => host);
  expect(hosts('shop')).toEqual(['bob', 'dee']);
  expect(hosts('other')).toEqual(['ada', 'bob']);
});

test('the doctor does not advise to add a node at the address of a member', () => {
  const state = unknownNodeState(4, '');
  const node = { state, address: 'cy:6787', connected: false, silentMs: 0, reads: 0, writes: 0 };
  const view = {
    clusterId: 'c',
    servedBy: 'ada',
    queued: 0,
    clockMs: 0,
    ...evaluateHealth([node]),
  };
  const findings = checkNonMembers({ ...view, nonMembers: '3=cy:6787,5=eve:6787' }, String);
  expect(findings.map(({ remedy }) => remedy)).toEqual([
    'the cluster expects node 4 there; the log of node 3 names the settings to use',
    'stop it, or add it with `member add 5=eve:6787` and `member promote 5`',
  ]);

  const waiting = evaluateHealth([{ ...node, state: { ...state, membersWithoutAddress: '6' } }]);
  expect(checkNonMembers({ ...view, ...waiting, nonMembers: '5=eve:6787' }, String)).toMatchObject([
    { remedy: expect.stringContaining('waits for node 6') as string },
  ]);
});

type Report = Partial<NodeState> & { readonly clusterId: string };

/** Returns the findings for nodes that say this about themselves. A node with null does not answer. */
function findingsFor(...reports: (Report | null)[]) {
  const members = reports.map((_, at) => `${at + 1}=host${at + 1}:6787`).join();
  const answers = reports.map((report, at): Answer => {
    if (report === null) return { kind: 'failed', failure: 'refused' };
    const state = {
      ...unknownNodeState(at + 1, `n${at + 1}`),
      incarnation: 'x',
      members,
      ...report,
    };
    const node = { state, address: '', connected: true, silentMs: 0, reads: 0, writes: 0 };
    const view = { clusterId: report.clusterId, servedBy: state.name, queued: 0, clockMs: 0 };
    return { kind: 'answered', view: { ...view, ...evaluateHealth([node]) }, aheadMs: 0 };
  });
  const view = combineNodeViews(parseNodeList(members) ?? [], answers);
  return view === null ? [] : checkHealth(view);
}

test('the doctor compares a stray node with the one that has the data, and advises no repair', () => {
  const installed = { dataDirectory: '/var/lib/relevo/data', lastWriteMs: 1_000 };
  const findings = findingsFor(
    { clusterId: 'old', origin: 7, lastIndex: 9, keys: 200, ...installed },
    { clusterId: 'configured' },
    { clusterId: 'backup', lastIndex: 2, keys: 100, processId: 41 },
  );
  expect(findings).toMatchObject([{ grade: 'bad', remedy: '' }]);
  expect(findings[0]?.seen.split('\n').slice(1, -2)).toEqual([
    '  cluster old (n1): 200 keys, last write 1970-01-01T00:00:01.000Z, no leader',
    '    to end it, stop n1: on host1, run: sudo systemctl disable --now relevo-node',
    '  cluster backup (n3): 100 keys, no write since its restore or last compaction, no leader',
    '    to end it, stop n3: on host3, run: kill 41',
  ]);
});

const WITH_DATA = { clusterId: 'restored', lastIndex: 5 };
const EMPTY = { clusterId: 'configured' };

test.each([
  ['after a restore', [WITH_DATA, WITH_DATA, null, EMPTY, EMPTY]],
  ['to found a cluster', [EMPTY, EMPTY, null]],
])('the doctor names the node for which the others wait %s', (_, reports) => {
  const health = findingsFor(...reports).find(({ what }) => what === 'health');
  expect(health?.remedy).toMatch(/^start the node at host3:6787: /);
});
