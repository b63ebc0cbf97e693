/** An audit line names the user who sent the request, whatever happens while it is on its way. */
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import { sharedCluster, until } from '../fixture.js';
import { auditLogOf, ROOT, WITH_USERS } from './clusters.js';
import { DASHBOARD_TOKEN } from './ways-in.js';

const VIEWER = { name: 'viewer', password: 'password of viewer' };

describe('the audit log', () => {
  test('an action of the dashboard is that of its viewer, and not of the last one who was admitted', async () => {
    const { cluster, connect } = await sharedCluster(WITH_USERS);
    const { auth } = await connect(undefined, { user: ROOT });
    await auth.addUser(VIEWER.name, VIEWER.password);
    await auth.grantRole(VIEWER.name, 'root');
    const api = `http://127.0.0.1:${cluster.proxies[0]?.httpPort ?? 0}/api`;
    const headersOf = async (user: typeof ROOT) => {
      const { token = '' } = await connect(undefined, { user });
      return {
        authorization: token,
        'x-dashboard-token': DASHBOARD_TOKEN,
        'content-type': 'application/json',
      };
    };
    const [viewer, root] = [await headersOf(VIEWER), await headersOf(ROOT)];
    const statusFor = async (headers: Record<string, string>): Promise<number> => {
      const response = await fetch(`${api}/state`, { headers });
      await response.text();
      return response.status;
    };
    await until(
      'the proxy knows of the users',
      async () => (await statusFor({ ...root, authorization: 'wrong' })) === 401,
    );

    const action = request(`${api}/action`, {
      method: 'POST',
      headers: { ...viewer, expect: '100-continue' },
    });
    const answered = once(action, 'response') as Promise<[IncomingMessage]>;
    await once(action, 'continue');
    expect(await statusFor(root)).toBe(200);
    action.end(JSON.stringify({ type: 'delete', key: 'viewed' }));
    expect(await json((await answered)[0])).toMatchObject({ ok: true });

    const line = () => auditLogOf(cluster).find(({ subject }) => subject === '"viewed"');
    await until('the line is written', () => line() !== undefined);
    expect(line()).toMatchObject({ act: 'delete', user: VIEWER.name });
  });
});
