/** Who may see and do what, over HTTP. The usual cluster is etcd, with a member that tells its status only to root. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { status } from '@grpc/grpc-js';
import { jest } from '@jest/globals';
import { loadProxyConfig } from '#runtime/config/index.js';
import type { EtcdMember } from '#services/proxy/process/over-etcd/member.js';
import { EtcdViewers } from '#services/proxy/process/over-etcd/viewers.js';
import { posixTest } from '#testing/jest/needs.js';
import { until } from '#tools/cluster/until.js';
import { DashboardServer } from './server.js';
import { CLUSTER, VIEW } from './testing/empty-cluster.js';

const DASHBOARD_TOKEN = 'the-token-of-this-dashboard-0123456789';
const SETTINGS = { CONTROL: 'true', DASHBOARD_TOKEN };

/** The tokens that etcd accepts, or null while it is down. */
let rootTokens: string[] | null;
let dashboard: DashboardServer;
let server: Server;

const member = {
  status: { isLearner: false },
  invoke(_method: string, _request: Uint8Array, token: string) {
    if (rootTokens?.includes(token) === true) return Promise.resolve();
    const code = rootTokens === null ? status.UNAVAILABLE : status.PERMISSION_DENIED;
    return Promise.reject(Object.assign(new Error('failed'), { code }));
  },
} as unknown as EtcdMember;

function createDashboard(settings: Record<string, string>, viewers?: EtcdViewers): DashboardServer {
  return new DashboardServer({
    config: loadProxyConfig([], { ...SETTINGS, ...settings }, 'missing'),
    hasTls: false,
    viewers,
    clientPort: { endpoints: [] },
    nodes: () => [],
    nameOf: String,
    view: () => VIEW,
    cluster: () => CLUSTER,
  } as never);
}

beforeEach(async () => {
  rootTokens = ['root', 'former'];
  dashboard = createDashboard(
    { BACKEND: 'etcd://127.0.0.1:1' },
    new EtcdViewers(new Map([[1, member]])),
  );
  server = createServer((request, response) =>
    dashboard.answer(request, response, () => undefined),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
});

afterEach(() => {
  jest.restoreAllMocks();
  dashboard.close();
  server.close().closeAllConnections();
});

function get(path: string, authorization: string, headers = {}): Promise<Response> {
  return fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/api/${path}`, {
    headers: { 'x-dashboard-token': DASHBOARD_TOKEN, authorization, ...headers },
  });
}

const statusOf = async (...request: Parameters<typeof get>) => (await get(...request)).status;

function skipTime(ms: number): void {
  jest.spyOn(performance, 'now').mockReturnValue(performance.now() + ms);
}

test.each(['state', 'past', 'state?after='])(
  '%s needs the token, the own page and root',
  async (path) => {
    expect(await statusOf(path, 'root')).toBe(200);
    expect(await statusOf(path, 'root', { 'x-dashboard-token': 'wrong' })).toBe(401);
    expect(await statusOf(path, 'root', { origin: 'http://evil.example' })).toBe(403);
    for (const login of ['', 'eve']) expect(await statusOf(path, login)).toBe(401);
  },
);

test.each(['keys', 'files/1', 'action', 'traffic/1'])(
  '%s is not offered in front of etcd',
  async (path) => {
    expect(await statusOf(path, 'root')).toBe(403);
  },
);

test('nginx must not buffer the data API', async () => {
  const { headers } = await get('v3/watch', 'root');
  expect(headers.get('x-accel-buffering')).toBe('no');
});

test('an outage admits only the viewers who were admitted last, and only for a minute', async () => {
  expect(await statusOf('state', 'former')).toBe(200);
  rootTokens = ['root'];
  expect([await statusOf('state', 'former'), await statusOf('state', 'root')]).toEqual([401, 200]);
  rootTokens = null;
  const statuses = ['', 'eve', 'former', 'root'].map((login) => statusOf('state', login));
  expect(await Promise.all(statuses)).toEqual([401, 503, 503, 200]);
  skipTime(60_000);
  expect(await statusOf('state', 'root')).toBe(503);
});

test('the polls are refused when their viewer loses the right', async () => {
  expect(await statusOf('state?after=', 'former')).toBe(200);
  rootTokens = ['root'];
  skipTime(2_001);
  expect(await statusOf('state?after=', 'former')).toBe(401);
});

test.each([
  ['br, gzip', 'gzip'],
  ['gzip;q=0.5', 'gzip'],
  ['gzip; q=0.0', null],
  ['identity', null],
])('a viewer that accepts %s gets the encoding %s', async (accepted, encoding) => {
  const response = await get('state', 'root', { 'accept-encoding': accepted });
  expect(response.headers.get('content-encoding')).toBe(encoding);
  expect(await response.json()).toHaveProperty('cursor');
});

posixTest(
  'nobody gets the files of a stopped node before it is known whether there are users',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'relevo-'));
    const SUPERVISOR_SOCKET = join(folder, 'socket');
    const processes = JSON.stringify([{ node: 1, name: 'ada', state: 'down' }]);
    const supervisor = createServer(({ url }, response) =>
      response.end(url === '/processes' ? processes : '"secret"'),
    );
    await once(supervisor.listen(SUPERVISOR_SOCKET), 'listening');
    try {
      dashboard = createDashboard({ SUPERVISOR_SOCKET });
      await get('state', '');
      const files = async () => (await get('files/1', '')).text();
      await until('the supervisor has answered', async () => /secret|rights/.test(await files()));
      expect(await files()).toContain('your rights are unknown');
    } finally {
      supervisor.close().closeAllConnections();
      rmSync(folder, { recursive: true });
    }
  },
);
