/** The part of etcd's API that the dashboard's port offers. */
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { sharedCluster, type Fixture } from '../fixture.js';
import { WITHOUT_USERS } from './clusters.js';
import { DASHBOARD_TOKEN } from './ways-in.js';

const PUT = { success: [{ request_put: { key: btoa('browsed'), value: btoa('1') } }] };

describe('the data API of the dashboard', () => {
  let shared: Fixture;
  beforeEach(async () => {
    shared = await sharedCluster(WITHOUT_USERS);
  });

  const statusOf = async (path: string, body: object, headers = {}): Promise<number> => {
    const url = `http://127.0.0.1:${shared.cluster.proxies[0]?.httpPort}/api/v3/${path}`;
    const response = await fetch(url, { method: 'POST', body: JSON.stringify(body), headers });
    await response.body?.cancel();
    return response.status;
  };
  const withToken = { 'x-dashboard-token': DASHBOARD_TOKEN };

  test('writes only with the token, and only for its own page', async () => {
    const relevo = await shared.connect();
    const foreign = { ...withToken, origin: 'http://evil.example' };
    expect(await statusOf('kv/txn', PUT)).toBe(401);
    expect(await statusOf('kv/range/../txn', PUT)).toBe(401);
    expect(await statusOf('kv/txn', PUT, foreign)).toBe(403);
    expect(await statusOf('kv/range', { key: btoa('browsed') }, foreign)).toBe(403);
    expect(await relevo.get('browsed')).toBeNull();
    expect(await statusOf('kv/txn', PUT, withToken)).toBe(200);
    expect((await relevo.get('browsed'))?.text).toBe('1');
  });

  test.each([
    'kv/put',
    'kv/deleterange',
    'kv/compaction',
    'lease/revoke',
    'auth/user/add',
    'maintenance/snapshot',
    'cluster/member/remove',
  ])('does not offer %s', async (path) => {
    expect(await statusOf(path, {}, withToken)).toBe(404);
  });

  test.each(['action', 'action/', 'action/x', 'action//', 'state/../action'])(
    '/api/%s does nothing without the token',
    async (path) => {
      const body = '{"type":"set","key":"b","value":"1"}';
      const headers = { 'content-type': 'application/json', 'content-length': body.length };
      for (const method of ['GET', 'POST', 'HEAD']) {
        const port = shared.cluster.proxies[0]?.httpPort;
        const sent = request({
          host: '127.0.0.1',
          port,
          path: `/api/${path}`,
          method,
          headers,
          agent: false,
        });
        const [response] = (await once(sent.end(body), 'response')) as [IncomingMessage];
        expect(response.resume().statusCode).toBe(401);
      }
    },
  );

  test('lists alarms, and raises none', async () => {
    expect(await statusOf('maintenance/alarm', {}, withToken)).toBe(200);
    expect(
      await statusOf('maintenance/alarm', { action: 'ACTIVATE', alarm: 'NOSPACE' }, withToken),
    ).toBe(400);
  });
});
