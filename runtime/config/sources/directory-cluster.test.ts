import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadClientConfig, loadNodeConfig, loadProxyConfig, registerProxies } from '../index.js';

let folder = '';
let data = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'relevo-folder-'));
  data = join(folder, 'data');
});
afterEach(() => {
  rmSync(folder, { recursive: true });
});

const running = {
  processId: process.pid,
  clusterId: 'c0ffee',
  endpoints: ['127.0.0.1:2380'],
  tlsDirectory: '/certificates',
};
const client = (environment: Record<string, string> = {}, argv: string[] = []) =>
  loadClientConfig(argv, environment, folder);

/** As `npm start` leaves it: the nodes moved, because others held the usual ports. */
const save = (): void => {
  const nodes = [6797, 6798, 6799].map((port, at) => ({ id: 6787 + at, name: 'x', port }));
  mkdirSync(data, { recursive: true });
  const text = JSON.stringify({ format: 1, clusterName: 'relevo', host: '127.0.0.1', nodes });
  writeFileSync(join(data, 'cluster.json'), text);
};

describe('a client without an endpoint', () => {
  test('uses the cluster that runs in its folder, and checks its id', () => {
    const takeBack = registerProxies(data, running);
    const { endpoints, clusterId, tlsDirectory, unreachableReason } = client();
    expect({ endpoints, clusterId, tlsDirectory, unreachableReason }).toEqual({
      endpoints: ['127.0.0.1:2380'],
      clusterId: 'c0ffee',
      tlsDirectory: '/certificates',
      unreachableReason: null,
    });
    takeBack();
    expect(existsSync(data)).toBe(false);
  });

  test('gets an error if the cluster of its folder is not running', () => {
    save();
    expect(client().unreachableReason).toMatch(
      /is not running; start it with npm start, or .* --endpoints/,
    );
    // It was killed, and could not take its note back.
    const { pid } = spawnSync(process.execPath, ['--version']);
    registerProxies(data, { ...running, processId: pid });
    expect(client().unreachableReason).toMatch(/is not running/);
  });

  test('gets an error if several clusters run in its folder', () => {
    registerProxies(data, running);
    registerProxies(data, { ...running, processId: process.ppid, clusterId: 'bad' });
    expect(client().unreachableReason).toMatch(/several clusters/);
  });

  test('uses the default address if the folder has no cluster', () => {
    const usual = { endpoints: ['127.0.0.1:2379'], clusterId: null, unreachableReason: null };
    expect(client()).toMatchObject(usual);
    mkdirSync(data);
    writeFileSync(join(data, 'cluster.json'), '{"nodes":"none"}');
    expect(client()).toMatchObject(usual);
  });
});

test('an endpoint from a flag, the environment or .env is taken as it is', () => {
  registerProxies(data, running);
  const named = {
    endpoints: ['127.0.0.1:1'],
    clusterId: null,
    unreachableReason: null,
    tlsDirectory: null,
  };
  expect(client({}, ['--endpoints=127.0.0.1:1'])).toMatchObject(named);
  expect(client({ RELEVO_ENDPOINTS: '127.0.0.1:1' })).toMatchObject(named);
  writeFileSync(join(folder, '.env'), 'RELEVO_ENDPOINTS=127.0.0.1:1\n');
  expect(client()).toMatchObject(named);
});

test('nodes and proxies that are started by hand belong to the cluster of their folder', () => {
  save();
  const nodeList = '6787=127.0.0.1:6797,6788=127.0.0.1:6798,6789=127.0.0.1:6799';
  expect(loadProxyConfig([], {}, folder)).toMatchObject({ nodeList });
  expect(loadNodeConfig([], {}, folder)).toMatchObject({ nodeList, port: 6797 });
  // Unless a setting names another.
  expect(loadNodeConfig([], { DATA_DIR: 'other' }, folder).port).toBe(6787);
  expect(loadProxyConfig([], { CLUSTER_NAME: 'other' }, folder).nodeList).toMatch(/:6787,/);
  expect(readdirSync(data)).toEqual(['cluster.json']);
});
