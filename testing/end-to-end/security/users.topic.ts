/** The rights of a user are the same on every port and in every protocol. */
import { RelevoError } from '#services/client/index.js';
import type { Cluster } from '#tools/cluster/index.js';
import { sharedCluster, until } from '../fixture.js';
import { auditLogOf, READER, ROOT, WITH_USERS, WITHOUT_USERS } from './clusters.js';
import { allowedMethods } from './every-method.js';
import { all, DASHBOARD, MAY_NOT, MAY_READ, OTHER, OWN, tried, type Caller } from './ways-in.js';

/** The refusals for this user in the audit log; undefined: those for anonymous callers. */
function refusedTo(cluster: Cluster, name: string | undefined): string[] {
  return auditLogOf(cluster)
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

describe('users', () => {
  test('a refused password for root leaves the users as they were', async () => {
    const { auth } = await (await sharedCluster(WITHOUT_USERS)).connect();
    await auth.addUser('root', 'earlier');
    const before = await auth.status({ secrets: true });
    await expect(auth.enable('x'.repeat(73))).rejects.toMatchObject({ code: 'password-too-long' });
    expect(await auth.status({ secrets: true })).toEqual(before);
    await auth.removeUser('root');
  });

  test('a user who may only read a prefix is refused everything else, everywhere', async () => {
    const { connect, cluster } = await sharedCluster(WITH_USERS);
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
    const reader = await callerFor(READER.name, READER.password);
    expect(await tried(MAY_READ, reader)).toEqual(all(MAY_READ, 'done'));
    expect(await tried(forbidden, reader)).toEqual(all(forbidden, 'refused'));
    // A node may write its line after the caller has got the refusal.
    const count = Object.keys(forbidden).length;
    await until(
      'all refusals are in the audit log',
      () => refusedTo(cluster, READER.name).length >= count,
    );
    expect(refusedTo(cluster, READER.name)).toHaveLength(count);
    expect(refusedTo(cluster, READER.name)).toContain('delete "app/a"');
    expect(refusedTo(cluster, undefined)).toContain('list files');
    const root = await callerFor(ROOT.name, ROOT.password);
    const { lease } = await root.proxy.lease.grant(600);
    await root.proxy.put(OTHER, '1', { lease });
    for (const at of ['node', 'proxy'] as const) {
      const [forAnybody, forUsers] = [
        FOR_ANYBODY[at],
        [...FOR_ANYBODY[at], ...FOR_EVERY_USER[at]].sort(),
      ];
      expect(await allowedMethods(nobody, at, lease)).toEqual(forAnybody);
      expect(await allowedMethods(reader, at, lease)).toEqual(forUsers);
    }
    expect(await tried(forbidden, root)).toEqual(all(forbidden, 'done'));
  });

  test('a client follows the changes of its user', async () => {
    const { connect } = await sharedCluster(WITH_USERS);
    const root = await connect(undefined, { user: ROOT });
    await root.auth.addUser('fay', 'pw');
    await root.auth.grantRole('fay', READER.name);
    const logIn = (password: string) => connect(undefined, { user: { name: 'fay', password } });
    const fay = await logIn('pw');
    await expect(logIn('wrong')).rejects.toBeInstanceOf(RelevoError);

    // After a change of the password, the client can't log in again.
    await root.auth.setPassword('fay', 'new');
    await expect(fay.get(OWN)).rejects.toMatchObject({ code: 'login-failed' });
    // A watcher loses the right at the next change.
    await root.auth.setPassword('fay', 'pw');
    await fay.get(OWN);
    const watch = fay.watch(OWN);
    await watch.next();
    await root.auth.revokeRole('fay', READER.name);
    await root.put(OWN, '3');
    await expect(watch.next()).rejects.toMatchObject({ code: 'permission-denied' });
  });
});
