import { setTimeout as pause } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import { MemberList } from '#proto/generated/relevo/v1/admin.js';
import { evaluateHealth, unknownNodeState, type ClusterView } from '#runtime/rpc/admin/admin.js';
import { ClusterStatus } from './cluster-status.js';
import { NoAnswer, StatusUnavailable } from './status-client.js';

const PROXY = '127.0.0.1:2379';
const NODES = ['127.0.0.1:6787', '127.0.0.1:6788', '127.0.0.1:6789'];
const [ADA = '', BOB = '', CY = ''] = NODES;
const NAMES = ['ada', 'bob', 'cy'];
const TIMEOUT_MS = 30_000;

/** The answer of a proxy, or of the node with this name. A node knows little about the others. */
function viewOf(servedBy: string, origin = 7, addresses = NODES, clusterId = 'ours'): ClusterView {
  const nodes = NAMES.map((name, at) => {
    const known = { ...unknownNodeState(at + 1, name), leader: 1, term: 1 };
    const isReported = servedBy === 'proxy' || servedBy === name;
    const state = isReported ? { ...known, incarnation: name, origin } : known;
    return {
      state,
      address: addresses[at] ?? '',
      connected: true,
      silentMs: 0,
      reads: 0,
      writes: 0,
    };
  });
  return { ...evaluateHealth(nodes), clusterId, servedBy, queued: 0, clockMs: 0 };
}

const failure = (code: status) => new NoAnswer('it is gone', { cause: { code } });

/** What each address answers. Nothing listens at any other. */
let servers: Map<string, ClusterView | Error | Promise<ClusterView>>;
let asked: string[];

beforeEach(() => {
  servers = new Map([[PROXY, viewOf('proxy')]]);
  for (const [at, address] of NODES.entries()) servers.set(address, viewOf(NAMES[at] ?? ''));
  asked = [];
});

function open(settings: Partial<ConstructorParameters<typeof ClusterStatus>[0]> = {}) {
  const usual = { endpoints: [PROXY], nodes: [], proxyOnly: false, tls: null, clusterId: null };
  return new ClusterStatus({ ...usual, plaintext: 'loopback', ...settings }, (address) => ({
    read: () => {
      asked.push(address);
      const answer = servers.get(address) ?? failure(status.UNAVAILABLE);
      return answer instanceof Error ? Promise.reject(answer) : Promise.resolve(answer);
    },
    members: () => Promise.resolve({ ...MemberList.decode(new Uint8Array(0)), clusterId: address }),
    hashKeys: () => Promise.reject(new Error('not used')),
    close: () => undefined,
  }));
}

test('the nodes that the proxy has named answer while it is gone, and only then', async () => {
  const cluster = open();
  await cluster.read(TIMEOUT_MS);
  expect(asked).toEqual([PROXY]);

  servers.delete(PROXY);
  servers.delete(ADA);
  const { proxyProblem, nodes } = await cluster.read(TIMEOUT_MS);
  expect(proxyProblem).toBe('it is gone');
  expect(nodes.map(({ state }) => state?.incarnation)).toEqual(['', 'bob', 'cy']);
  expect((await cluster.members(TIMEOUT_MS)).clusterId).toBe(BOB);

  servers.set(PROXY, viewOf('proxy'));
  expect(await cluster.read(TIMEOUT_MS)).not.toHaveProperty('proxyProblem');
  expect((await cluster.members(TIMEOUT_MS)).clusterId).toBe(PROXY);
});

test.each([
  ['origin', (name: string) => viewOf(name, 8)],
  ['id', (name: string) => viewOf(name, 7, NODES, 'theirs')],
  ['role', () => viewOf('proxy')],
])('a process with another %s at a learned address does not count', async (_, stranger) => {
  const cluster = open();
  await cluster.read(TIMEOUT_MS);
  servers.delete(PROXY);
  for (const [at, address] of NODES.entries()) servers.set(address, stranger(NAMES[at] ?? ''));
  await expect(cluster.read(TIMEOUT_MS)).rejects.toThrow('it is gone');
  expect((await cluster.members(TIMEOUT_MS)).clusterId).toBe(PROXY);
});

test('a frozen node does not hold up the answers of the others', async () => {
  servers.delete(PROXY);
  servers.set(ADA, new Promise<ClusterView>(() => undefined));
  const { nodes } = await open({ nodes: NODES }).read(TIMEOUT_MS);
  expect(nodes.map(({ state }) => state?.incarnation)).toEqual(['', 'bob', 'cy']);
});

test('the nodes of two clusters are not shown as one', async () => {
  servers.delete(PROXY);
  servers.set(CY, viewOf('cy', 8));
  const { nodes } = await open({ nodes: NODES }).read(TIMEOUT_MS);
  expect(['7,7,', ',,8']).toContain(nodes.map(({ state }) => state?.origin).join());
});

test.each([
  ['rejects the client', new StatusUnavailable('it is revoked'), TIMEOUT_MS, false],
  ['misses a short timeout', failure(status.DEADLINE_EXCEEDED), 100, false],
  ['is gone, with proxyOnly', failure(status.UNAVAILABLE), TIMEOUT_MS, true],
])('no node is asked if the proxy %s', async (_, error, timeoutMs, proxyOnly) => {
  servers.set(PROXY, error);
  await expect(open({ nodes: NODES, proxyOnly }).read(timeoutMs)).rejects.toBe(error);
  expect(asked).toEqual([PROXY]);
});

test('nodes on other machines need TLS, or the permission for plaintext', () => {
  const nodes = ['10.0.0.1:6787'];
  expect([open({ nodes }).nodes, open({ nodes, plaintext: 'all' }).nodes]).toEqual([[], nodes]);
});

test('a proxy before the nodes in the endpoints is missed, and asked again', async () => {
  const cluster = open({ endpoints: [PROXY, 'localhost:6787', BOB] });
  servers.delete(PROXY);
  servers.set('localhost:6787', viewOf('ada'));
  expect((await cluster.read(TIMEOUT_MS)).proxyProblem).toBe('it is gone');
  servers.set(PROXY, viewOf('proxy'));
  expect((await cluster.read(TIMEOUT_MS)).servedBy).toBe('proxy');
});

test('a silent proxy is followed by the next, which is asked first from then on', async () => {
  const cluster = open({ endpoints: [PROXY, '127.0.0.1:2380'] });
  servers.set(PROXY, new Promise<ClusterView>(() => undefined));
  servers.set('127.0.0.1:2380', viewOf('proxy'));
  for (let read = 0; read < 2; read++)
    expect(await cluster.read(TIMEOUT_MS)).not.toHaveProperty('proxyProblem');
  expect(asked).toEqual([PROXY, '127.0.0.1:2380', '127.0.0.1:2380']);
});

test('a proxy that returns is asked again, while another is frozen', async () => {
  const frozen = '127.0.0.1:2380';
  servers.set(frozen, new Promise<ClusterView>(() => undefined)).delete(PROXY);
  const report = open({ endpoints: [PROXY, frozen], nodes: NODES }).read(TIMEOUT_MS);
  servers.set(PROXY, viewOf('proxy'));
  expect(await report).not.toHaveProperty('proxyProblem');
});

test('a slow proxy is not called dead', async () => {
  servers.set(PROXY, pause(700, viewOf('proxy')));
  expect(await open({ nodes: [ADA] }).read(TIMEOUT_MS)).not.toHaveProperty('proxyProblem');
});

test('a frozen proxy is named, and one that answers late wins over frozen nodes', async () => {
  const frozen = new Promise<ClusterView>(() => undefined);
  const late = '127.0.0.1:2380';
  servers
    .set(PROXY, frozen)
    .set(late, pause(3_300, viewOf('proxy')))
    .set(BOB, frozen);
  const reports = await Promise.all([
    open({ nodes: [ADA] }).read(TIMEOUT_MS),
    open({ endpoints: [late], nodes: [BOB] }).read(TIMEOUT_MS),
  ]);
  expect(reports.map(({ proxyProblem }) => proxyProblem)).toEqual([
    `${PROXY} does not answer`,
    undefined,
  ]);
});

test('a connection that has died silently is replaced by one to the same proxy', async () => {
  const cluster = open();
  await cluster.read(TIMEOUT_MS);
  servers.set(PROXY, new Promise<ClusterView>(() => undefined));
  const report = cluster.read(TIMEOUT_MS);
  servers.set(PROXY, viewOf('proxy'));
  expect(await report).not.toHaveProperty('proxyProblem');
});

test('a replaced node at the start of the endpoints is no lost proxy', async () => {
  const cluster = open({ endpoints: ['127.0.0.9:6787', BOB] });
  expect(await cluster.read(TIMEOUT_MS)).not.toHaveProperty('proxyProblem');
  expect(cluster.nodes).toEqual([]);
});

test('in front of etcd, there are no nodes', async () => {
  servers.set(PROXY, { ...viewOf('proxy'), overEtcd: true });
  const cluster = open();
  await cluster.read(TIMEOUT_MS);
  expect(cluster.nodes).toEqual([]);
});
