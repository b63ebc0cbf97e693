/** Users, their logins and their rights, at real processes. */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { request, type IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { Client, credentials, type MethodDefinition, type ServiceError } from '@grpc/grpc-js';
import { hashSync } from 'bcryptjs';
import { AdminService, HashKeysRequest } from '#proto/generated/relevo/v1/admin.js';
import { ObserverService } from '#proto/generated/relevo/v1/observe.js';
import { NodeObserver } from '#runtime/rpc/admin/observer.js';
import { metadataOf } from '#runtime/rpc/caller.js';
import { CODE_TRAILER, OUTCOME_TRAILER } from '#runtime/rpc/errors.js';
import { RelevoError } from '#library/index.js';
import type { Cluster } from '#tools/cluster/index.js';
import {
  afterTest,
  followersOf,
  leaderOf,
  ONE_NODE,
  ownCluster,
  sharedCluster,
  until,
  type Fixture,
} from '../fixture.js';
import { ADA, auditLogOf, ownClusterWithUsers, READER, ROOT, WITH_USERS } from './clusters.js';
import { allowedMethods } from './every-method.js';
import {
  all,
  DASHBOARD,
  DASHBOARD_TOKEN,
  MAY_NOT,
  MAY_READ,
  OTHER,
  OWN,
  tried,
  type Caller,
} from './ways-in.js';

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

/** The rights of a user are the same on every port and in every protocol. */
describe('users', () => {
  test('a refused password for root leaves the users as they were', async () => {
    const { auth } = await (await ownCluster({ nodes: 1 })).connect();
    await auth.addUser('root', 'earlier');
    const before = await auth.status({ secrets: true });
    await expect(auth.enable('x'.repeat(73))).rejects.toMatchObject({ code: 'password-too-long' });
    expect(await auth.status({ secrets: true })).toEqual(before);
  });

  test('a user who may only read a prefix is refused everything else, everywhere', async () => {
    const { connect, cluster } = await ownClusterWithUsers(WITH_USERS);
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

const EXPIRED = 'etcdserver: invalid auth token';
const FAILED = 'etcdserver: authentication failed, invalid user ID or password';
const DENIED = 'etcdserver: permission denied';
const NOBODY = 'etcdserver: user name is empty';

interface Answer {
  readonly token?: string;
  readonly session?: string;
  /** The message of an error. */
  readonly message?: string;
  /** The error of a stream. */
  readonly error?: { readonly message?: string };
}

let shared: Fixture;

/** Calls etcd's API through the JSON gateway. */
async function post(path: string, body: object, token?: string): Promise<Answer> {
  const headers = token === undefined ? {} : { authorization: token };
  const url = `http://${shared.cluster.endpoints[0] ?? ''}/v3/${path}`;
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
  return (await response.json()) as Answer;
}

async function told(path: string, body: object, token?: string): Promise<string> {
  const { message, error } = await post(path, body, token);
  return error?.message ?? message ?? 'done';
}

async function logIn(user: typeof ROOT): Promise<string> {
  const { token, message } = await post('auth/authenticate', user);
  if (token === undefined) throw new Error(message);
  return token;
}

function audited(act: string): Record<string, string>[] {
  return auditLogOf(shared.cluster).filter((line) => line['act'] === act);
}

function observerAt(node: number, token?: string): NodeObserver {
  return new NodeObserver(shared.cluster.nodes[node]?.address ?? '', null, token);
}

/** Everybody may ask a node for the state of the cluster. A node that joins asks for the members, and has no login. */
const PUBLIC_PATHS: readonly string[] = [AdminService.cluster.path, AdminService.listMembers.path];
const OPERATOR_PATHS = [AdminService, ObserverService]
  .flatMap((service) => Object.values<Pick<MethodDefinition<never, never>, 'path'>>(service))
  .map(({ path }) => path)
  .filter((path) => !PUBLIC_PATHS.includes(path));

/** The code of the error with which a process ends a call, or `done`. On the wire, a unary call is a stream too. */
function codeAt(
  path: string,
  token: string | undefined,
  address = shared.cluster.nodes[0]?.address ?? '',
): Promise<string> {
  // A node checks the rights before it forwards the call.
  const request =
    path === AdminService.hashKeys.path
      ? HashKeysRequest.encode({ node: 99, revision: 1 }).finish()
      : [];
  const client = new Client(address, credentials.createInsecure());
  const same = (message: Buffer): Buffer => message;
  return new Promise<string>((resolve) => {
    client
      .makeServerStreamRequest(path, same, same, Buffer.from(request), metadataOf({ token }))
      .on('data', () => resolve('done'))
      .on('error', ({ metadata }: ServiceError) => resolve(String(metadata.get(CODE_TRAILER))));
  }).finally(() => client.close());
}

/** Passwords, logins and the rights of etcd's methods, at real processes. */
describe('logins', () => {
  beforeEach(async () => {
    shared = await sharedCluster(WITH_USERS);
  });

  test('a hashed password is the password of a new or changed user', async () => {
    const asRoot = async (path: string, body: object) =>
      told(path, { name: 'bob', ...body }, await logIn(ROOT));
    const accepted = async (): Promise<string[]> => {
      const passwords = ['', 'first', 'second'];
      const answers = passwords.map((password) =>
        told('auth/authenticate', { name: 'bob', password }),
      );
      const texts = await Promise.all(answers);
      return passwords.filter((_, at) => texts[at] !== FAILED);
    };
    await asRoot('auth/user/add', { hashedPassword: btoa(hashSync('first', 4)) });
    expect(await accepted()).toEqual(['first']);
    await asRoot('auth/user/changepw', { hashedPassword: btoa(hashSync('second', 4)) });
    expect(await accepted()).toEqual(['second']);
    expect(await asRoot('auth/user/changepw', { hashedPassword: btoa('text') })).toContain(
      'bcrypt',
    );
    await asRoot('auth/user/changepw', {});
    expect(await accepted()).toEqual([]);
  });

  test('a login ignores an old token, and a wrong password is audited with its address', async () => {
    expect(await told('auth/authenticate', ADA, 'ended.1')).toBe('done');
    expect(await told('auth/authenticate', { name: 'eve', password: 'guess' })).toBe(FAILED);
    const dashboard = `http://127.0.0.1:${shared.cluster.proxies[0]?.httpPort ?? 0}/api/v3/auth/authenticate`;
    const { status } = await fetch(dashboard, {
      headers: { 'x-dashboard-token': DASHBOARD_TOKEN },
      method: 'POST',
      body: JSON.stringify({ name: 'eve', password: 'guess' }),
    });
    expect(status).toBe(400);
    const guesses = () => audited('login').filter(({ subject }) => subject === 'user eve');
    await until('both are audited', () => guesses().length === 2);
    const line = { from: '127.0.0.1', outcome: 'refused', code: 'login-failed' };
    expect(guesses()).toMatchObject([line, line]);
  });

  test.each<[string, object, string]>([
    ['maintenance/status', {}, 'done'],
    ['cluster/member/list', {}, 'done'],
    ['maintenance/alarm', {}, 'done'],
    ['maintenance/alarm', { action: 'DEACTIVATE', alarm: 'NOSPACE' }, DENIED],
    ['maintenance/defragment', {}, DENIED],
    ['maintenance/downgrade', {}, DENIED],
    ['maintenance/hash', {}, DENIED],
    ['maintenance/transfer-leadership', { targetID: 1 }, DENIED],
    ['cluster/member/remove', { ID: 1 }, DENIED],
  ])('%s %j needs the rights that it needs in etcd', async (path, body, toAda) => {
    const answers = [undefined, 'ended.1', await logIn(ADA)].map((token) =>
      told(path, body, token),
    );
    expect(await Promise.all(answers)).toEqual([NOBODY, EXPIRED, toAda]);
  });

  test('a user who may read all keys may not hash them', async () => {
    const { auth } = await shared.connect(undefined, { user: ROOT });
    await auth.addRole('all');
    afterTest(() => auth.removeRole('all'));
    await auth.permit('all', 'read', { all: true });
    await auth.grantRole(ADA.name, 'all');
    const token = await logIn(ADA);
    expect(await told('maintenance/hash', {}, token)).toBe(DENIED);
    expect(await codeAt(AdminService.hashKeys.path, token, shared.cluster.endpoints[0])).toBe(
      'permission-denied',
    );
  });

  test.each(OPERATOR_PATHS)('%s at a node needs the role root', async (path) => {
    const ada = await shared.connect(shared.cluster.nodes[0]?.name, { user: ADA });
    // After a read, this node knows the login.
    await ada.get('app/a');
    expect([await codeAt(path, undefined), await codeAt(path, ada.token)]).toEqual([
      'not-authenticated',
      'permission-denied',
    ]);
  });

  test("a follower accepts an operator's calls right after the login, and changes are audited", async () => {
    const { cluster, connect } = shared;
    const [follower] = await followersOf(cluster);
    const { id: leader } = cluster.node(await leaderOf(cluster));
    const asRoot = async () => (await connect(follower, { user: ROOT })).cluster;
    for (let round = 0; round < 20; round++)
      expect(await (await asRoot()).transfer(leader)).toMatchObject({ leader });
    // If this test fails in between, the member must not stay in the shared cluster.
    const members = await asRoot();
    afterTest(() => members.changeMember({ action: 'remove', id: 9 }).catch(() => undefined));
    for (const action of ['add', 'remove'] as const) {
      await (await asRoot()).changeMember({ action, id: 9 });
      await until('it is audited', () =>
        audited(`${action} member`).some(
          ({ user, subject }) => user === 'root' && subject === 'node 9',
        ),
      );
    }
  });

  test("a write with a request id gets etcd's errors about logins, and is applied once after a new one", async () => {
    const token = await logIn(ADA);
    const { session = '' } = await post('relevo/session/open', {}, token);
    const put = async (login: object) => {
      const response = await fetch(`http://${shared.cluster.endpoints[0] ?? ''}/v3/kv/put`, {
        method: 'POST',
        headers: { ...login, 'relevo-request-id': `${session}:1` },
        body: JSON.stringify({ key: btoa('app/once') }),
      });
      const { message = 'done' } = (await response.json()) as Answer;
      const { status, headers } = response;
      return [status, message, headers.get(CODE_TRAILER), headers.get(OUTCOME_TRAILER)];
    };
    expect(await put({ authorization: token })).toContain('done');
    expect(await put({ authorization: 'ended.1' })).toEqual([
      401,
      EXPIRED,
      'login-expired',
      'unknown',
    ]);
    expect(await put({})).toEqual([400, NOBODY, 'not-authenticated', 'unknown']);
    expect(await put({ authorization: await logIn(ADA) })).toContain('done');
    expect(await post('kv/range', { key: btoa('app/once') }, await logIn(ADA))).toMatchObject({
      kvs: [{ version: '1' }],
    });
  });

  test('only a user who may write its keys keeps a lease alive', async () => {
    const root = await shared.connect(undefined, { user: ROOT });
    for (const [ID, key] of [
      [71, 'app/leased'],
      [72, 'secret/leased'],
    ] as const) {
      await post('lease/grant', { ID, TTL: 600 }, await logIn(ROOT));
      await root.put(key, '1', { lease: ID });
    }
    const keep = async (ID: number, user: typeof ROOT) =>
      told('lease/keepalive', { ID }, await logIn(user));
    expect([await keep(71, ADA), await keep(72, ADA), await keep(72, ROOT)]).toEqual([
      'done',
      DENIED,
      'done',
    ]);
  });

  test('the audit log has every key that a transaction deletes, in full', async () => {
    const keys = [
      ...Array.from({ length: 10 }, (_, at) => `app/decoy${at}`),
      `app/${'x'.repeat(99)}/real`,
    ];
    const success = keys.map((key) => ({ request_delete_range: { key: btoa(key) } }));
    expect(await told('kv/txn', { success }, await logIn(ADA))).toBe('done');
    const lines = () => audited('txn').filter(({ user }) => user === ADA.name);
    await until('it is audited', () => lines().length > 0);
    expect(lines()[0]?.['subject']).toBe(keys.map((key) => `"${key}"`).join(', '));
  });

  test('a node shows root neither a password nor its hash, except for a backup', async () => {
    const root = await shared.connect(undefined, { user: ROOT });
    await root.auth.addUser('c', 'password of c');
    const { users } = await root.auth.status({ secrets: true });
    const beginnings = users
      .filter((user) => user.hasPassword)
      .map(({ verifier }) => verifier.slice(0, 12));
    const leader = await leaderOf(shared.cluster);
    const observer = observerAt(
      shared.cluster.nodes.findIndex(({ name }) => name === leader),
      root.token,
    );
    let shown = '';
    for (const { path } of (await observer.listFiles()).files) {
      shown += Buffer.from(
        (await observer.readFile({ path, offset: 0, bytesMax: 0 })).data,
      ).toString();
    }
    observer.close();
    expect(shown).toContain('"verifier"');
    for (const {
      process: { settings },
    } of [...shared.cluster.nodes, ...shared.cluster.proxies]) {
      shown += await readFile(settings.logFile, 'utf8');
    }
    shown += JSON.stringify(auditLogOf(shared.cluster));
    expect([...beginnings, 'password of'].filter((secret) => shown.includes(secret))).toEqual([]);
  });

  test('the reports of a node end when their reader loses the role root', async () => {
    const { auth } = await shared.connect(undefined, { user: ROOT });
    await auth.addUser('dan', 'pw');
    await auth.grantRole('dan', 'root');
    const dan = await shared.connect(shared.cluster.nodes[0]?.name, {
      user: { name: 'dan', password: 'pw' },
    });
    await dan.get('a');
    const observer = observerAt(0, dan.token);
    const reports = observer.observe();
    const ended = new Promise((resolve) => reports.on('error', resolve));
    await new Promise((resolve) => reports.once('data', resolve));
    await auth.revokeRole('dan', 'root');
    expect(String(await ended)).toContain('needs the role root');
    observer.close();
  });

  test('a watch of our client misses and repeats nothing when its login ends', async () => {
    const [root, ada] = [
      await shared.connect(undefined, { user: ROOT }),
      await shared.connect(undefined, { user: ADA }),
    ];
    const watch = ada.watch('app/watched');
    await watch.next();
    const { token } = ada;
    await root.put('app/watched', '1');
    await root.auth.setPassword(ADA.name, ADA.password);
    for (const value of ['2', '3']) await root.put('app/watched', value);
    const seen: string[] = [];
    for await (const { changes } of watch) {
      seen.push(...changes.map((change) => (change.kind === 'put' ? change.pair.text : '')));
      if (seen.includes('3')) break;
    }
    expect(seen).toEqual(['1', '2', '3']);
    expect(ada.token).not.toBe(token);
  });
});

describe('the end of logins', () => {
  // services/leader/password-checks.test.ts has the logins that are in use.
  test('an idle login expires, its client logs in again, and none is needed without users', async () => {
    const timeoutMs = 1_000;
    const { connect } = await ownCluster({
      ...ONE_NODE,
      environment: { LOGIN_TIMEOUT: `${timeoutMs}ms` },
    });
    await (await connect()).auth.enable(ROOT.password);
    const idle = await connect(undefined, { user: ROOT });
    const { token } = idle;
    // Each call counts as a use of the login, so they must be rare.
    await until('the client has a new login', async () => {
      await pause(2 * timeoutMs);
      await idle.put('a', '1');
      return idle.token !== token;
    });
    await idle.auth.disable();
    expect((await (await connect()).get('a'))?.text).toBe('1');
  });
});

const VIEWER = { name: 'viewer', password: 'password of viewer' };

/** An audit line names the user who sent the request, whatever happens while it is on its way. */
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
