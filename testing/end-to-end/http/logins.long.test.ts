/** Plain HTTP with users: passwords, tokens, rights and the audit log. */
import { HTTP_VERSIONS } from '#runtime/rpc/server/testing/http-client.js';
import { postTo } from '../api/calls.js';
import { needsEtcd, ownEtcd, proxyBefore, ROOT as ETCD_ROOT } from '../etcd-fixture.js';
import { ownCluster, sharedCluster, until } from '../fixture.js';
import { ADA, auditLogOf, READER, ROOT, WITH_USERS } from '../security/clusters.js';
import { basic, httpClient, metric, untilWatches } from './client.js';

const LOGINS = /^grpc_server_started_total.*"Authenticate"/;
const LOGINS_DONE = /^grpc_server_handled_total.*"Authenticate"/;

test.each(HTTP_VERSIONS)(
  'over %s, a request needs a login and the right, and a refusal is audited',
  async (version) => {
    const { endpoint, cluster } = await sharedCluster(WITH_USERS);
    const { token } = await postTo(endpoint, 'auth/authenticate', ADA);
    const statusesOf = async (headers: Record<string, string>): Promise<string> => {
      const http = httpClient(endpoint, headers, version);
      const lines = [
        'PUT kv/app/a',
        'GET kv/app/a',
        'GET prefix/app/',
        'POST kv/app/n?add=1',
        'DELETE kv/app/n',
        'GET kv/else',
        'GET prefix/',
      ];
      const statuses: number[] = [];
      for (const line of lines) statuses.push((await http(line)).status);
      return statuses.join(' ');
    };
    expect(await statusesOf(basic(ADA))).toBe('204 200 200 200 204 403 403');
    expect(await statusesOf({ authorization: `Bearer ${String(token)}` })).toBe(
      '204 200 200 200 204 403 403',
    );
    expect(await statusesOf(basic(READER))).toBe('403 200 200 403 403 403 403');
    for (const headers of [
      {},
      { authorization: 'Bearer wrong' },
      { authorization: 'Basic ???' },
      basic({ ...ADA, password: 'x'.repeat(80) }),
    ]) {
      expect(await httpClient(endpoint, headers, version)('GET kv/app/a')).toMatchObject({
        status: 401,
        headers: { 'www-authenticate': expect.stringMatching(/^Basic realm/) as string },
      });
    }

    const audited = (): string =>
      JSON.stringify(auditLogOf(cluster).filter(({ user }) => user === READER.name));
    await until('the refusal is in the audit log', () => audited().includes('app/n'));
    expect(audited()).toContain('127.0.0.1');
  },
);

test('a password is checked once, until another guess replaces it', async () => {
  const { endpoint, cluster, connect } = await sharedCluster(WITH_USERS);
  const user = { name: 'checked-once', password: 'a: b' };
  await (await connect(undefined, { user: ROOT })).auth.addUser(user.name, user.password);
  const [right, wrong] = [user, { ...user, password: 'old' }].map((each) =>
    httpClient(endpoint, basic(each)),
  );
  const loginsOf = async (http: typeof right, count: number, status: number): Promise<number> => {
    const before = await metric(cluster, LOGINS);
    const replies = await Promise.all(
      Array.from({ length: count }, async () => http?.('GET kv/a')),
    );
    expect(new Set(replies.map((reply) => reply?.status))).toEqual(new Set([status]));
    return (await metric(cluster, LOGINS)) - before;
  };
  expect([await loginsOf(right, 20, 403), await loginsOf(right, 20, 403)]).toEqual([1, 0]);
  expect([await loginsOf(wrong, 1, 401), await loginsOf(right, 20, 403)]).toEqual([1, 1]);
  // A program that still has an old password costs the others nothing.
  expect([await loginsOf(wrong, 1, 401), await loginsOf(right, 20, 403)]).toEqual([1, 0]);
});

test('a password is ignored while logins are off, and ends when it is changed', async () => {
  const { endpoint, cluster, connect } = await ownCluster({
    nodes: 1,
    environment: { CORS: '*,http://named' },
  });
  const http = httpClient(endpoint, basic(ROOT));
  const stranger = httpClient(endpoint, basic(ADA));
  for (const each of [http, stranger, http, stranger])
    expect((await each('PUT kv/a')).status).toBe(204);
  expect(await metric(cluster, LOGINS)).toBe(2);

  await (await connect()).auth.enable(ROOT.password);
  expect([
    (await http('POST kv/n?add=1')).text,
    (await stranger('POST kv/n?add=1')).status,
  ]).toEqual(['1', 401]);
  // A browser sends a password that it remembers for any page.
  const fromPage = async (origin: string): Promise<number> =>
    (await http('GET kv/n', { headers: { origin } })).status;
  expect([await fromPage('http://named'), await fromPage('http://other')]).toEqual([200, 401]);

  // The same password again ends the kept token, but not the right to log in.
  await (await connect(undefined, { user: ROOT })).auth.setPassword(ROOT.name, ROOT.password);
  const { text, tag } = await http('POST kv/n?add=1');
  expect(text).toBe('2');

  const poll = http('GET kv/n?wait=1m', { headers: { 'if-none-match': tag } });
  await untilWatches(cluster, 1);
  await (await connect(undefined, { user: ROOT })).auth.setPassword(ROOT.name, 'new');
  expect((await http('POST kv/n?add=1')).status).toBe(401);
  const renewed = httpClient(endpoint, basic({ ...ROOT, password: 'new' }));
  expect((await renewed('POST kv/n?add=1')).text).toBe('3');
  expect((await poll).status).toBe(401);
});

test('a request id holds over a new login of its user', async () => {
  const { endpoint, connect } = await sharedCluster(WITH_USERS);
  const { auth } = await connect(undefined, { user: ROOT });
  const user = { name: 'retrier', password: 'password' };
  await auth.addUser(user.name, user.password);
  await auth.grantRole(user.name, ADA.name);
  const { token } = await postTo(endpoint, 'auth/authenticate', user);
  const { session } = await postTo(endpoint, 'relevo/session/open', {}, { authorization: token });
  const http = httpClient(endpoint, {
    ...basic(user),
    'relevo-request-id': `${String(session)}:1`,
  });
  expect((await http('POST kv/app/retried?add=1')).text).toBe('1');
  await auth.setPassword(user.name, user.password);
  expect((await http('POST kv/app/retried?add=1')).text).toBe('1');
});

test('a long poll shares no answer with another user, and ends with its right', async () => {
  const { endpoint, cluster, connect } = await sharedCluster(WITH_USERS);
  const { auth } = await connect(undefined, { user: ROOT });
  const user = { name: 'poller', password: 'password' };
  await auth.addUser(user.name, user.password);
  await auth.grantRole(user.name, READER.name);
  await untilWatches(cluster, 0);
  const polls = [];
  for (const each of [ADA, user]) {
    polls.push(
      httpClient(endpoint, basic(each))('GET kv/app/polled?wait=1m', {
        headers: { 'if-none-match': '"0"' },
      }),
    );
    await untilWatches(cluster, polls.length);
  }
  await auth.revokeRole(user.name, READER.name);
  await httpClient(endpoint, basic(ADA))('PUT kv/app/polled', { body: 'secret' });
  expect((await Promise.all(polls)).map(({ status }) => status)).toEqual([200, 403]);
});

test.each(HTTP_VERSIONS)(
  'over %s, polls share by their password, and one whose password or right has ended gets nothing',
  async (version) => {
    const { endpoint, cluster, connect } = await sharedCluster(WITH_USERS);
    const { auth } = await connect(undefined, { user: ROOT });
    const name = `sharer-${HTTP_VERSIONS.indexOf(version)}`;
    await auth.addUser(name, 'old');
    await auth.grantRole(name, READER.name);
    await untilWatches(cluster, 0);
    const poll = async (password: string, host: number, tag = '"0"') =>
      httpClient(
        endpoint,
        basic({ name, password }),
        version,
      )(`GET kv/app/${name}?wait=1m`, {
        headers: { 'if-none-match': tag },
        localAddress: `127.0.0.${host}`,
      });

    const logins = await metric(cluster, LOGINS);
    const old = [poll('old', 2), poll('old', 3)];
    await until(
      'both have logged in',
      async () => (await metric(cluster, LOGINS_DONE)) === logins + 2,
    );
    await untilWatches(cluster, 1);
    await auth.setPassword(name, 'new');
    const renewed = [poll('new', 4), poll('new', 5)];
    const { tag } = await httpClient(endpoint, basic(ADA))(`PUT kv/app/${name}`, {
      body: 'secret',
    });
    expect(await Promise.all([...old, ...renewed])).toMatchObject([
      { status: 401 },
      { status: 401 },
      { text: 'secret' },
      { text: 'secret' },
    ]);

    // No key changes from here on.
    await untilWatches(cluster, 0);
    const waiting = [poll('new', 4, tag), poll('new', 5, tag)];
    await untilWatches(cluster, 1);
    await auth.revokeRole(name, READER.name);
    expect(await Promise.all(waiting)).toMatchObject([{ status: 403 }, { status: 403 }]);
  },
);

needsEtcd('in front of etcd', () => {
  test('etcd checks the password', async () => {
    const BACKEND_USER = `${ETCD_ROOT.name}:${ETCD_ROOT.password}`;
    const { endpoint, connect } = await proxyBefore(await ownEtcd({ members: 1 }), {
      BACKEND_USER,
    });
    const http = httpClient(endpoint, basic(ETCD_ROOT));
    expect((await http('PUT kv/a')).status).toBe(204);
    await (await connect()).auth.enable(ETCD_ROOT.password);
    expect(await http('PUT kv/a')).toMatchObject({ status: 204, text: '' });
    for (const headers of [{}, basic({ ...ETCD_ROOT, password: 'wrong' })])
      expect((await httpClient(endpoint, headers)('GET kv/a')).status).toBe(401);
  });
});
