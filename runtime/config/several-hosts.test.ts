import { readFileSync } from 'node:fs';
import { transformSync } from 'esbuild';
import { ConfigError, loadClientConfig, loadNodeConfig, loadProxyConfig } from './index.js';
import type { Machine } from './host/machine.js';

const NODES = '172.31.0.11,172.31.0.12,172.31.0.13';
const SHORT = { NODES, PLAINTEXT: 'all' };
const BOB: Machine = { name: 'ip-172-31-0-12', addresses: ['172.31.0.12', 'fd00::12', 'fe80::1'] };

const node = (environment: Record<string, string>, argv: string[] = []) =>
  loadNodeConfig(argv, environment, '/nowhere', BOB);
const proxy = (environment: Record<string, string>) =>
  loadProxyConfig([], environment, '/nowhere', BOB);

function problemsOf(load: () => unknown): Record<string, string> {
  try {
    load();
    return {};
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return Object.fromEntries(error.problems.map(({ name, expected }) => [name, expected]));
  }
}

test('with addresses alone, a node finds its id, its name and where to listen', () => {
  const found = { nodeId: 2, name: 'bob', host: '172.31.0.12', port: 6787, peerPort: 16787 };
  expect(node(SHORT)).toMatchObject(found);
});

test('addresses alone mean the same cluster as the long form', () => {
  const long = '1=172.31.0.11:6787,2=172.31.0.12:6787,3=172.31.0.13:6787';
  expect(node(SHORT)).toEqual(node({ ...SHORT, NODES: long, NODE_ID: '2' }));
});

test('NODES takes IPv6 addresses in brackets', () => {
  const { nodes, nodeList } = node({ NODES: '1=[::1]:5001', NODE_ID: '1' });
  expect(nodes).toEqual([{ id: 1, host: '::1', port: 5001, peerPort: 15001 }]);
  expect(nodeList).toBe('1=[::1]:5001');
});

test.each([
  ['fd00::11,FD00:0::12', 2, 'FD00:0::12', 6787],
  ['[fd00::12],[fd00::11]', 1, 'fd00::12', 6787],
  ['172.31.0.11:7000,172.31.0.12:7000/7001', 2, '172.31.0.12', 7000],
  ['7=172.31.0.11,9=172.31.0.12', 9, '172.31.0.12', 6787],
  ['ip-172-31-0-11.ec2.internal,ip-172-31-0-12.ec2.internal', 2, '0.0.0.0', 6787],
  ['localhost', 1, '127.0.0.1', 6787],
])('in %s this machine is node %i, and listens on %s:%i', (list, nodeId, host, port) => {
  expect(node({ ...SHORT, NODES: list })).toMatchObject({ nodeId, host, port });
});

test.each([
  [{ NODES: '172.31.0.11,3.80.1.2' }, /\(172.31.0.12, fd00::12\); 3.80.1.2 is a public address/],
  [{ NODES: '172.31.0.11,3.80.1.2', NODE_ID: '2' }, /3.80.1.2 is a public.*HOST=0.0.0.0/],
  [{ NODES: '172.31.0.11,172.31.0.21' }, /none of these is an address.*correct NODES/],
  [
    { NODES: '172.31.0.11,172.31.0.21', NODE_ID: '1' },
    /node 1 \(NODE_ID\), but 172.31.0.11 is not an address/,
  ],
  [{ NODES: 'ada,bob' }, /host names, set NODE_ID/],
  [{ NODES: '172.31.0.12:1,172.31.0.12:2' }, /set NODE_ID to one of 1, 2/],
])('a node that is not found in %j says why', (settings, text) => {
  expect(problemsOf(() => node({ ...SHORT, ...settings }))).toEqual({
    NODES: expect.stringMatching(text) as string,
  });
});

test('a NODE_ID that was copied from another host is not blamed on NODES', () => {
  expect(problemsOf(() => node({ ...SHORT, NODE_ID: '1' }))).toEqual({
    NODE_ID: expect.stringMatching(/this machine is 172.31.0.12, .* set NODE_ID=2$/) as string,
  });
});

test('a name in another domain is another machine', () => {
  const machine = { name: 'db.staging.example', addresses: [] };
  const idIn = (list: string): number =>
    loadNodeConfig([], { ...SHORT, NODES: list }, '/nowhere', machine).nodeId;
  expect(idIn('db.prod.example,db.staging.example')).toBe(2);
  expect(idIn('web,db')).toBe(2);
  expect(() => idIn('web.prod.example,db.prod.example')).toThrow('set NODE_ID');
});

test.each([
  ['10.0.0.1', '10.0.0.1'],
  ['ada.example', 'ada.example'],
  ['fd00::1', '[fd00::1]'],
  ['[fd00::1]', '[fd00::1]'],
])('each setting takes the address %s without a port', (given, host) => {
  expect(proxy({ ...SHORT, NODES: given }).nodeList).toBe(`1=${host}:6787`);
  expect(node({ ...SHORT, MOVED_TO: given }).movedTo).toEqual([`${host}:6787`]);
  const endpoints = [`${host}:2379`];
  expect(proxy({ ...SHORT, PROXY_ENDPOINTS: given, BACKEND: `etcd://${given}` })).toMatchObject({
    endpoints,
    backend: { addresses: endpoints },
  });
  expect(loadClientConfig(['--endpoints', given], SHORT, '/nowhere')).toMatchObject({ endpoints });
});

test('no service listens on a host name, which may mean 127.0.1.1 on its own machine', () => {
  const refusal = expect.stringMatching(/^expected an IP address of this machine/) as string;
  expect(problemsOf(() => proxy({ ...SHORT, PROXY_HOST: BOB.name }))).toEqual({
    PROXY_HOST: refusal,
  });
  expect(problemsOf(() => node({ ...SHORT, HOST: BOB.name }))).toEqual({ HOST: refusal });
  expect(node({ ...SHORT, NODES: `ada,${BOB.name}` }).host).toBe('0.0.0.0');
  expect(proxy({ ...SHORT, PROXY_HOST: 'localhost' }).host).toBe('localhost');
});

test('behind NAT, a node may have an address in NODES that its machine does not have', () => {
  const settings = { ...SHORT, NODES: '3.80.1.1,3.80.1.2', NODE_ID: '2', HOST: '0.0.0.0' };
  expect(node(settings)).toMatchObject({ nodeId: 2, host: '0.0.0.0' });
});

test('all mistakes are reported at once, and the missing choice of PLAINTEXT only once', () => {
  const wrong = { NODES: '3.80.1.1,3.80.1.2', LOG_LEVEL: 'loud' };
  expect(Object.keys(problemsOf(() => node(wrong)))).toEqual(['LOG_LEVEL', 'PLAINTEXT', 'NODES']);
  expect(problemsOf(() => proxy({ NODES, PROXY_HOST: '3.80.1.4' }))).toEqual({
    PLAINTEXT: expect.stringContaining('PLAINTEXT=all') as string,
    PROXY_HOST: expect.stringContaining('use its private address (172.31.0.12') as string,
  });
  expect(Object.keys(problemsOf(() => proxy({ NODES, PROXY_HOST: '0.0.0.0' })))).toHaveLength(1);
});

test('the PORT of a hosting platform is ignored, with a remark', () => {
  expect(node({ ...SHORT, PORT: '3000' })).toMatchObject({
    port: 6787,
    httpPort: 26787,
    warnings: [expect.stringMatching(/^PORT is 3000, .* port 6787.* ignores.* RELEVO_PORT=3000$/)],
  });
  expect(node({ ...SHORT, PORT: '6787' }).warnings).toEqual([]);
});

test('a port that is meant for the node is used, with a remark if NODES has another', () => {
  for (const config of [node({ ...SHORT, RELEVO_PORT: '3000' }), node(SHORT, ['--port=3000'])]) {
    expect(config.port).toBe(3000);
    expect(config.warnings).toEqual([expect.stringContaining('at port 6787, as NODES says')]);
  }
});

test('Node.js 12, which Ubuntu 22.04 has, can parse the script that says that it is too old', () => {
  const script = readFileSync(new URL('../../tools/build/setup.js', import.meta.url), 'utf8');
  expect(transformSync(script, { target: 'node12.22' }).code).toBe(transformSync(script).code);
});
