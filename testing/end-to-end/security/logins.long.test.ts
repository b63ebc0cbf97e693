/** Passwords, logins and the rights of etcd's methods, at real processes. */
import { readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { Client, credentials, type MethodDefinition, type ServiceError } from '@grpc/grpc-js';
import { hashSync } from 'bcryptjs';
import { AdminService, HashKeysRequest } from '../../../proto/generated/relevo/v1/admin.js';
import { ObserverService } from '../../../proto/generated/relevo/v1/observe.js';
import { CODE_TRAILER, OUTCOME_TRAILER } from '../../../runtime/rpc/errors.js';
import { metadataOf } from '../../../runtime/rpc/caller.js';
import { NodeObserver } from '../../../runtime/rpc/admin/observer.js';
import { followersOf, leaderOf, sharedCluster, until } from '../temporary.js';

/** All nodes write to it. */
const AUDIT_LOG = join(tmpdir(), `relevo-logins-${process.pid}.jsonl`);
afterAll(() => rm(AUDIT_LOG));

const LOGIN_TIMEOUT_MS = 3_000;
const shared = sharedCluster({
  nodes: 3,
  environment: { AUDIT_LOG, LOGIN_TIMEOUT: `${LOGIN_TIMEOUT_MS}ms` },
});

const ROOT = { name: 'root', password: 'password of root' };
const ADA = { name: 'ada', password: 'password of ada' };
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

/** Calls etcd's API through the JSON gateway. */
async function post(path: string, body: object, token?: string): Promise<Answer> {
  const headers = token === undefined ? {} : { authorization: token };
  const url = `http://${shared().cluster.endpoints[0] ?? ''}/v3/${path}`;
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

async function audited(act: string): Promise<Record<string, string>[]> {
  const lines = (await readFile(AUDIT_LOG, 'utf8')).split('\n').slice(0, -1);
  return lines
    .map((line) => JSON.parse(line) as Record<string, string>)
    .filter((line) => line['act'] === act);
}

function observerAt(node: number, token?: string): NodeObserver {
  return new NodeObserver(shared().cluster.nodes[node]?.address ?? '', null, token);
}

beforeAll(async () => {
  const { auth } = await shared().connect();
  await auth.addRole('app');
  await auth.permit('app', 'read-write', { prefix: 'app/' });
  await auth.addUser(ADA.name, ADA.password);
  await auth.grantRole(ADA.name, 'app');
  await auth.enable(ROOT.password);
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
  expect(await asRoot('auth/user/changepw', { hashedPassword: btoa('text') })).toContain('bcrypt');
  await asRoot('auth/user/changepw', {});
  expect(await accepted()).toEqual([]);
});

test('a login ignores an old token, and a wrong password is audited with its address', async () => {
  expect(await told('auth/authenticate', ADA, 'ended.1')).toBe('done');
  expect(await told('auth/authenticate', { name: 'eve', password: 'guess' })).toBe(FAILED);
  const dashboard = `http://127.0.0.1:${shared().cluster.proxies[0]?.httpPort ?? 0}/api/v3/auth/authenticate`;
  const { status } = await fetch(dashboard, {
    method: 'POST',
    body: JSON.stringify({ name: 'eve', password: 'guess' }),
  });
  expect(status).toBe(400);
  const guesses = async () =>
    (await audited('login')).filter(({ subject }) => subject === 'user eve');
  await until('both are audited', async () => (await guesses()).length === 2);
  const line = { from: '127.0.0.1', outcome: 'refused', code: 'login-failed' };
  expect(await guesses()).toMatchObject([line, line]);
});

test('300 clients log in at once', async () => {
  const answers = await Promise.all(
    Array.from({ length: 300 }, () => post('auth/authenticate', ADA)),
  );
  expect(answers.filter(({ token }) => token === undefined)).toEqual([]);
  expect(new Set(answers.map(({ token }) => token)).size).toBe(300);
});

test.each<[string, object, string]>([
  ['maintenance/status', {}, 'done'],
  ['cluster/member/list', {}, 'done'],
  ['maintenance/alarm', {}, 'done'],
  ['maintenance/alarm', { action: 'DEACTIVATE', alarm: 'NOSPACE' }, DENIED],
  ['maintenance/defragment', {}, DENIED],
  ['maintenance/hash', {}, DENIED],
  ['maintenance/transfer-leadership', { targetID: 1 }, DENIED],
  ['cluster/member/remove', { ID: 1 }, DENIED],
])('%s %j needs the rights that it needs in etcd', async (path, body, toAda) => {
  const answers = [undefined, 'ended.1', await logIn(ADA)].map((token) => told(path, body, token));
  expect(await Promise.all(answers)).toEqual([NOBODY, EXPIRED, toAda]);
});

/** Everybody may ask a node for the state of the cluster. A node that joins asks for the members, and has no login. */
const PUBLIC_PATHS: readonly string[] = [AdminService.cluster.path, AdminService.listMembers.path];
const OPERATOR_PATHS = [AdminService, ObserverService]
  .flatMap((service) => Object.values<Pick<MethodDefinition<never, never>, 'path'>>(service))
  .map(({ path }) => path)
  .filter((path) => !PUBLIC_PATHS.includes(path));

/** The code of the error with which the first node ends a call, or `done`. On the wire, a unary call is a stream too. */
function codeAtNode(path: string, token: string | undefined): Promise<string> {
  const { address = '' } = shared().cluster.nodes[0] ?? {};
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

test.each(OPERATOR_PATHS)('%s at a node needs the role root', async (path) => {
  const ada = await shared().connect(shared().cluster.nodes[0]?.name, { user: ADA });
  // After a read, this node knows the login.
  await ada.get('app/a');
  expect([await codeAtNode(path, undefined), await codeAtNode(path, ada.token)]).toEqual([
    'not-authenticated',
    'permission-denied',
  ]);
});

test("a follower accepts an operator's calls right after the login, and changes are audited", async () => {
  const { cluster, connect } = shared();
  const [follower] = await followersOf(cluster);
  const { id: leader } = cluster.node(await leaderOf(cluster));
  const asRoot = async () => (await connect(follower, { user: ROOT })).cluster;
  for (let round = 0; round < 20; round++)
    expect(await (await asRoot()).transfer(leader)).toMatchObject({ leader });
  for (const action of ['add', 'remove'] as const) {
    await (await asRoot()).changeMember({ action, id: 9 });
    await until('it is audited', async () =>
      (await audited(`${action} member`)).some(
        ({ user, subject }) => user === 'root' && subject === 'node 9',
      ),
    );
  }
});

test("a write with a request id gets etcd's errors about logins, and is applied once after a new one", async () => {
  const token = await logIn(ADA);
  const { session = '' } = await post('relevo/session/open', {}, token);
  const put = async (login: object) => {
    const response = await fetch(`http://${shared().cluster.endpoints[0] ?? ''}/v3/kv/put`, {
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
  const root = await shared().connect(undefined, { user: ROOT });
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
  await until('it is audited', async () => (await audited('txn')).length > 0);
  expect((await audited('txn'))[0]?.['subject']).toBe(keys.map((key) => `"${key}"`).join(', '));
});

test('a node shows root neither a password nor its hash, except for a backup', async () => {
  const root = await shared().connect(undefined, { user: ROOT });
  await root.auth.addUser('c', 'password of c');
  const { users } = await root.auth.status({ secrets: true });
  const beginnings = users
    .filter((user) => user.hasPassword)
    .map(({ verifier }) => verifier.slice(0, 12));
  const leader = await leaderOf(shared().cluster);
  const observer = observerAt(
    shared().cluster.nodes.findIndex(({ name }) => name === leader),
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
  } of [...shared().cluster.nodes, ...shared().cluster.proxies]) {
    shown += await readFile(settings.logFile, 'utf8');
  }
  shown += await readFile(AUDIT_LOG, 'utf8');
  expect([...beginnings, 'password of'].filter((secret) => shown.includes(secret))).toEqual([]);
});

test('the reports of a node end when their reader loses the role root', async () => {
  const { auth } = await shared().connect(undefined, { user: ROOT });
  await auth.addUser('dan', 'pw');
  await auth.grantRole('dan', 'root');
  const dan = await shared().connect(shared().cluster.nodes[0]?.name, {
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
    await shared().connect(undefined, { user: ROOT }),
    await shared().connect(undefined, { user: ADA }),
  ];
  const watch = ada.watch('app/watched');
  await watch.next();
  const { token } = ada;
  await root.put('app/watched', '1');
  await root.auth.setPassword(ADA.name, ADA.password);
  for (const value of ['2', '3']) await root.put('app/watched', value);
  const seen: string[] = [];
  for await (const { changes } of watch) {
    seen.push(...changes.map((change) => (change.kind === 'put' ? String(change.pair.text) : '')));
    if (seen.includes('3')) break;
  }
  expect(seen).toEqual(['1', '2', '3']);
  expect(ada.token).not.toBe(token);
});

test('an idle login expires and its client logs in again; one with a watch at a follower does not', async () => {
  const { cluster, connect } = shared();
  const watcher = await connect((await followersOf(cluster))[0], { user: ADA });
  const watch = watcher.watch('app/a');
  await watch.next();
  const watching = watcher.token;
  const idle = await connect(undefined, { user: ADA });
  const { token } = idle;
  // Each check with a token would count as a use. So each of these tokens is checked only once, and all are younger
  // than `token`.
  const probes = await Promise.all(Array.from({ length: 4 }, () => logIn(ADA)));
  let askAt = performance.now();
  await until('a login has expired', async () => {
    if (performance.now() < askAt + 1.5 * LOGIN_TIMEOUT_MS) return false;
    askAt = performance.now();
    return (await told('kv/range', { key: btoa('app/a') }, probes.pop() ?? watching)) === EXPIRED;
  });
  await idle.put('app/a', '1');
  expect(idle.token).not.toBe(token);
  expect(await told('kv/range', { key: btoa('app/a') }, watching)).toBe('done');
  await watch.return();
});
