/** The rights of a user are the same on every port and in every protocol. */
import { readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { RelevoError } from '../../../services/client/index.js';
import { sharedCluster, until } from '../temporary.js';
import { allowedMethods } from './every-method.js';
import { all, DASHBOARD, MAY_NOT, MAY_READ, OTHER, OWN, tried, type Caller } from './ways-in.js';

/** All nodes write to it. */
const AUDIT_LOG = join(tmpdir(), `relevo-audit-${process.pid}.jsonl`);
afterAll(() => rm(AUDIT_LOG));

const shared = sharedCluster({ nodes: 3, environment: { AUDIT_LOG } });

/** The refusals for this user in the audit log; undefined: those for anonymous callers. */
async function refusedTo(name: string | undefined): Promise<string[]> {
  const lines = (await readFile(AUDIT_LOG, 'utf8')).trimEnd().split('\n');
  return lines
    .map((line) => JSON.parse(line) as Record<string, string>)
    .filter(({ user, outcome, from }) => {
      return user === name && outcome === 'refused' && from === '127.0.0.1';
    })
    .map(({ act, subject }) => `${act} ${subject}`.trim());
}

/** All other methods refuse a request for what is not the caller's. */
const FOR_ANYBODY = {
  // Health checks have no login, and show the alarms.
  node: ['AuthStatus', 'DescribeAuth', 'DescribeMembers', 'ListAlarms'],
  proxy: ['AuthStatus', 'DescribeAuth', 'DescribeMembers', 'ListAlarms'],
};
const FOR_EVERY_USER = {
  node: ['DescribeCluster', 'FindRevision', 'LeaseGrant'],
  proxy: ['DescribeCluster', 'FindRevision', 'LeaseGrant', 'MemberList', 'OpenSession', 'Status'],
};

const forbidden = { ...MAY_NOT, ...DASHBOARD };

test('a refused password for root leaves the users as they were', async () => {
  const { auth } = await shared().connect();
  await auth.addUser('root', 'earlier');
  const before = await auth.status({ secrets: true });
  await expect(auth.enable('x'.repeat(73))).rejects.toMatchObject({ code: 'password-too-long' });
  expect(await auth.status({ secrets: true })).toEqual(before);
  await auth.removeUser('root');
});

test('a user who may only read a prefix is refused everything else, everywhere', async () => {
  const { connect, cluster } = shared();
  const before = await connect();
  for (const key of [OWN, OTHER]) await before.put(key, '1');
  await before.auth.addRole('reader');
  await before.auth.permit('reader', 'read', { prefix: 'app/' });
  await before.auth.addUser('ada', 'pw');
  await before.auth.grantRole('ada', 'reader');
  await before.auth.enable('secret');

  const callerFor = async (name: string, password: string): Promise<Caller> => {
    const options = name === '' ? {} : { user: { name, password } };
    const [proxy, node] = [
      await connect(undefined, options),
      await connect(cluster.nodes[1]?.name, options),
    ];
    const addresses = {
      proxy: cluster.endpoints[0] ?? '',
      node: cluster.nodes[0]?.address ?? '',
      dashboard: cluster.proxies[0]?.httpPort ?? 0,
    };
    return { name, password, token: proxy.token, identity: null, proxy, node, addresses };
  };
  const nobody = await callerFor('', '');
  expect(await tried(MAY_READ, nobody)).toEqual(all(MAY_READ, 'refused'));
  expect(await tried(forbidden, nobody)).toEqual(all(forbidden, 'refused'));
  const ada = await callerFor('ada', 'pw');
  expect(await tried(MAY_READ, ada)).toEqual(all(MAY_READ, 'done'));
  expect(await tried(forbidden, ada)).toEqual(all(forbidden, 'refused'));
  // A node may write its line after the caller has got the refusal.
  const count = Object.keys(forbidden).length;
  await until(
    'all refusals are in the audit log',
    async () => (await refusedTo('ada')).length >= count,
  );
  expect(await refusedTo('ada')).toHaveLength(count);
  expect(await refusedTo('ada')).toContain('delete "app/a"');
  expect(await refusedTo(undefined)).toContain('list files');
  const root = await callerFor('root', 'secret');
  const { lease } = await root.proxy.lease.grant(600);
  await root.proxy.put(OTHER, '1', { lease });
  for (const at of ['node', 'proxy'] as const) {
    const [forAnybody, forUsers] = [
      FOR_ANYBODY[at],
      [...FOR_ANYBODY[at], ...FOR_EVERY_USER[at]].sort(),
    ];
    expect(await allowedMethods(nobody, at, lease)).toEqual(forAnybody);
    expect(await allowedMethods(ada, at, lease)).toEqual(forUsers);
  }
  expect(await tried(forbidden, root)).toEqual(all(forbidden, 'done'));

  const wrong = connect(undefined, { user: { name: 'ada', password: 'wrong' } });
  await expect(wrong).rejects.toBeInstanceOf(RelevoError);

  // After a change of the password, the client can't log in again.
  await root.proxy.auth.setPassword('ada', 'new');
  await expect(ada.proxy.get(OWN)).rejects.toMatchObject({ code: 'login-failed' });
  // A watcher loses the right at the next change.
  await root.proxy.auth.setPassword('ada', 'pw');
  await ada.proxy.get(OWN);
  const watch = ada.proxy.watch(OWN);
  await watch.next();
  await root.proxy.auth.revokeRole('ada', 'reader');
  await root.proxy.put(OWN, '3');
  await expect(watch.next()).rejects.toMatchObject({ code: 'permission-denied' });
  await root.proxy.auth.disable();
  expect((await nobody.proxy.get(OTHER))?.text).toBe('1');
});
