/** An audit line names the user who sent the request, whatever happens while it is on its way. */
import { once } from 'node:events';
import { readFile, rm } from 'node:fs/promises';
import { request, type IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { json } from 'node:stream/consumers';
import { sharedCluster, until } from '../temporary.js';

const AUDIT_LOG = join(tmpdir(), `relevo-audit-names-${process.pid}.jsonl`);
afterAll(() => rm(AUDIT_LOG));

const DASHBOARD_TOKEN = 'the-token-of-this-dashboard-0123456789';
const shared = sharedCluster({
  nodes: 1,
  environment: { AUDIT_LOG, CONTROL: 'true', DASHBOARD_TOKEN },
});

test('an action of the dashboard is that of its viewer, and not of the last one who was admitted', async () => {
  const { cluster, connect } = shared();
  const { auth } = await connect();
  await auth.addUser('ada', 'secret');
  await auth.grantRole('ada', 'root');
  await auth.enable('secret');
  const api = `http://127.0.0.1:${cluster.proxies[0]?.httpPort ?? 0}/api`;
  const headersOf = async (name: string) => {
    const { token = '' } = await connect(undefined, { user: { name, password: 'secret' } });
    return {
      authorization: token,
      'x-dashboard-token': DASHBOARD_TOKEN,
      'content-type': 'application/json',
    };
  };
  const [ada, root] = [await headersOf('ada'), await headersOf('root')];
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
    headers: { ...ada, expect: '100-continue' },
  });
  const answered = once(action, 'response') as Promise<[IncomingMessage]>;
  await once(action, 'continue');
  expect(await statusFor(root)).toBe(200);
  action.end(JSON.stringify({ type: 'delete', key: 'a' }));
  expect(await json((await answered)[0])).toMatchObject({ ok: true });

  const line = async () => /^.*"act":"delete".*$/m.exec(await readFile(AUDIT_LOG, 'utf8'))?.[0];
  await until('the line is written', async () => (await line()) !== undefined);
  expect(await line()).toContain('"user":"ada"');
});
