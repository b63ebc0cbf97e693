/** Which nodes the command may use while no proxy answers. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadClientConfig, registerProxies } from './index.js';

const NODES = '1=127.0.0.1:7001,2=127.0.0.1:7002';
const ADDRESSES = ['127.0.0.1:7001', '127.0.0.1:7002'];
const TUNNEL = '127.0.0.1:12379';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'relevo-client-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function nodesWith(environment: Record<string, string>, dotEnv = '', argv: string[] = []) {
  writeFileSync(join(folder, '.env'), dotEnv);
  return loadClientConfig(argv, { PLAINTEXT: 'all', ...environment }, folder).nodes;
}

test('NODES counts alone, or in the same place as the endpoints', () => {
  expect(nodesWith({ NODES })).toEqual(ADDRESSES);
  expect(nodesWith({}, `NODES=${NODES}`)).toEqual(ADDRESSES);
  expect(nodesWith({ RELEVO_NODES: NODES, RELEVO_ENDPOINTS: TUNNEL })).toEqual(ADDRESSES);
  expect(nodesWith({}, `NODES=${NODES}\nRELEVO_ENDPOINTS=${TUNNEL}`)).toEqual(ADDRESSES);
});

test('endpoints from another place may belong to another cluster', () => {
  expect(nodesWith({ NODES }, '', ['--endpoints', TUNNEL])).toEqual([]);
  expect(nodesWith({ RELEVO_ENDPOINTS: TUNNEL }, `NODES=${NODES}`)).toEqual([]);
  expect(nodesWith({ NODES }, `RELEVO_ENDPOINTS=${TUNNEL}`)).toEqual([]);
});

test('the default of NODES does not count, nor does the variable of another program', () => {
  expect(nodesWith({})).toEqual([]);
  expect(nodesWith({ NODES: 'a b c' })).toEqual([]);
});

test('nodes on the loopback do not belong to a proxy on another machine', () => {
  expect(nodesWith({ NODES, RELEVO_ENDPOINTS: '10.0.0.4' })).toEqual([]);
  expect(nodesWith({ NODES: '10.0.0.1', RELEVO_ENDPOINTS: '10.0.0.4' })).toEqual(['10.0.0.1:6787']);
});

test("the nodes of the folder's cluster belong to its proxies, and not to a tunnel beside them", () => {
  const endpoints = ['127.0.0.1:2380'];
  const running = { processId: process.pid, clusterId: 'relevo', tlsDirectory: null };
  registerProxies(join(folder, 'data'), { ...running, endpoints, nodes: ADDRESSES });

  expect(nodesWith({ NODES: '10.0.0.1' })).toEqual(ADDRESSES);
  expect(nodesWith({}, '', ['--endpoints', '2380'])).toEqual(ADDRESSES);
  expect(nodesWith({ NODES, RELEVO_ENDPOINTS: TUNNEL })).toEqual([]);
});
