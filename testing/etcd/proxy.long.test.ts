/** A proxy in front of three real members of etcd. */
import { mkdirSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa, execaNode, execaSync } from 'execa';
import { NodeRole } from '#core/envelope/frames.js';
import { hasOrderedProgress } from '#services/proxy/over-etcd/releases.js';
import { choosePort } from '#tools/cluster/ports.js';
import { programFile } from '#tools/cluster/programs.js';
import { answers, untilItAnswers } from '../bench/etcd/etcd-cluster.js';
import { EtcdConnection } from '../bench/etcd/etcd-connection.js';
import {
  ETCD,
  ETCD_VERSION,
  needsEtcd,
  ownEtcd,
  proxyBefore,
  ROOT,
  sharedEtcd,
} from '../end-to-end/etcd-fixture.js';
import { afterTest, relevo, temporaryDirectory, until } from '../end-to-end/fixture.js';
import {
  DeleteRangeResponse,
  LeaseKeepAliveResponse,
  MemberListResponse,
  PutResponse,
  StatusResponse,
} from '../generated/etcd/rpc.js';
import { needs } from '../jest/needs.js';
import { IS_FULL_SIZE } from '../jest/size.js';
import { definitionOf } from './connection.js';
import { metricsAt } from './metrics.js';
import { isNewest } from './releases.js';
import { openWatch, watch, watchPlace } from './test-watch.js';

const WAIT_MS_MAX = 120_000;

async function clientOf(address = '') {
  const connection = await EtcdConnection.open(address);
  afterTest(() => connection.close());
  const call = (method: string, request: object = {}): Promise<Buffer> => {
    const { path, requestSerialize } = definitionOf(method);
    return connection.call(path, requestSerialize(request));
  };
  /** Returns the revision. */
  const put = async (key: string, lease = 0): Promise<number> =>
    PutResponse.decode(await call('KV/Put', { key: Buffer.from(key), lease })).header?.revision ??
    0;
  return { call, put, status: async () => StatusResponse.decode(await call('Maintenance/Status')) };
}

async function enableAuth({ call }: Awaited<ReturnType<typeof clientOf>>): Promise<void> {
  await call('Auth/UserAdd', { ...ROOT, options: {} });
  await call('Auth/UserGrantRole', { user: 'root', role: 'root' });
  await call('Auth/AuthEnable');
}

/** Returns the body of the response, also after an error. */
async function postJson(address: string, path: string, body: object, token = ''): Promise<string> {
  const request = { method: 'POST', body: JSON.stringify(body), headers: { authorization: token } };
  return (await fetch(`http://${address}/v3/${path}`, request)).text();
}

/** Returns the token. */
async function logInAsRoot(address: string): Promise<string> {
  const response = await postJson(address, 'auth/authenticate', ROOT);
  return (JSON.parse(response) as { token: string }).token;
}

/** Starts a proxy, and connects a client of etcd's API to it. */
async function clientOfProxy(...args: Parameters<typeof proxyBefore>) {
  const { proxy, endpoint } = await proxyBefore(...args);
  return { proxy, address: endpoint, client: await clientOf(endpoint) };
}

describe('a proxy', () =>
  needsEtcd(`in front of etcd ${ETCD_VERSION}`, () => {
    test('an idle watch survives a compaction and the death of its member', async () => {
      // Older releases need this flag (docs/over-etcd.md).
      const flags = hasOrderedProgress(ETCD_VERSION)
        ? []
        : ['--experimental-watch-progress-notify-interval=1s'];
      const etcd = await ownEtcd({ flags });
      const { place, decorate } = watchPlace();
      const { address, client } = await clientOfProxy(etcd, {}, decorate);
      const seen = await watch(address, { key: Buffer.from('idle') });
      await client.put('other');
      const revision = await client.put('other');
      await client.call('KV/Compact', { revision });
      await until('the watch has passed the compacted revision', () => place.next > revision);
      await etcd.member(place.member).kill();
      await client.put('idle');
      await until('the watch has a message', () => seen.length > 0);
      expect(seen).toEqual(['idle']);
    });

    test('a watch of all keys gets each event once, and no record, when its member dies', async () => {
      const etcd = await sharedEtcd();
      const { place, decorate } = watchPlace();
      const { address, client } = await clientOfProxy(etcd, {}, decorate);
      const seen = await watch(address, { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
      const keys = Array.from({ length: 60 }, (_, at) => `key-${at}`);
      for (const key of keys) {
        await Promise.all([client.put(key), key === 'key-30' && etcd.member(place.member).kill()]);
      }
      await until('the watch has all events', () => seen.length >= keys.length);
      expect(seen).toEqual(keys);
    });

    test('a lease is renewed while the leader dies, and keeps its key', async () => {
      const etcd = await sharedEtcd();
      const { proxy, address, client } = await clientOfProxy(etcd);
      await client.call('Lease/LeaseGrant', { ID: 7, TTL: 30 });
      // After a failure, its expiry would be an event in the watch of another test.
      afterTest(() => client.call('Lease/LeaseRevoke', { ID: 7 }).catch(() => null));
      await client.put('leased', 7);
      const seen = await watch(address, { key: Buffer.from('leased') });
      await etcd.member(proxy.view().leader - 1).kill();
      expect(
        LeaseKeepAliveResponse.decode(await client.call('Lease/LeaseKeepAlive', { ID: 7 })).TTL,
      ).toBe(30);
      expect(seen).toEqual([]);
      await client.call('Lease/LeaseRevoke', { ID: 7 });
      await until('the key is deleted', () => seen.includes('leased'));
    });

    test('no read and no watch fails while etcd has a learner', async () => {
      const etcd = await ownEtcd();
      const { proxy, address, client } = await clientOfProxy(etcd);
      await until('both followers serve reads', () => proxy.view().readers.length === 2);
      const member = etcd.member((proxy.view().readers[0] ?? 0) - 1);
      const { members } = MemberListResponse.decode(await client.call('Cluster/MemberList'));
      const { ID, peerURLs } = members.find(({ name }) => name === member.name) ?? {};
      await member.kill();
      await client.call('Cluster/MemberRemove', { ID });
      // etcd can drop a change of members that directly follows another.
      await client.put('between');
      await client.call('Cluster/MemberAdd', { peerURLs, isLearner: true });
      // The learner may ask any member for the list. A linearizable read shows that a member has applied the change.
      for (const voter of etcd.addresses.filter((_, at) => etcd.member(at) !== member))
        await untilItAnswers(voter);
      rmSync(join(etcd.directory, member.name), { recursive: true });
      member.settings = {
        ...member.settings,
        environment: { ETCD_INITIAL_CLUSTER_STATE: 'existing' },
      };
      await member.start();
      await until(
        'the learner knows the leader',
        () =>
          proxy
            .view()
            .nodes.some(({ state }) => state?.role === NodeRole.learner && state.leader !== 0),
        WAIT_MS_MAX,
      );
      for (let count = 0; count < 4; count++) {
        expect(await postJson(address, 'kv/range', { key: btoa('a') })).toContain('revision');
        expect(await watch(address, { key: Buffer.from('a') })).toEqual([]);
      }
    });

    test('a full cluster refuses puts in its own words, and clients can make room', async () => {
      const etcd = await ownEtcd();
      const { client: early } = await clientOfProxy(etcd);
      await early.put('first');
      const alarm = { memberID: (await early.status()).leader, alarm: 'NOSPACE' };
      for (const key of ['0', '1']) await early.put(key);
      await early.call('Maintenance/Alarm', { ...alarm, action: 'ACTIVATE' });
      // This proxy can't get a lease for its records.
      const { client: late } = await clientOfProxy(etcd);
      for (const [at, client] of [early, late].entries()) {
        const key = Buffer.from(String(at));
        await expect(client.put('more')).rejects.toThrow(
          'etcdserver: mvcc: database space exceeded',
        );
        const { header } = DeleteRangeResponse.decode(await client.call('KV/DeleteRange', { key }));
        await client.call('KV/Compact', { revision: header?.revision });
        await expect(client.call('KV/Range', { key, revision: 1 })).rejects.toThrow(
          'etcdserver: mvcc: required revision has been compacted',
        );
      }
      await late.call('Maintenance/Alarm', { ...alarm, action: 'DEACTIVATE' });
      for (const client of [early, late]) await client.put('more');
    });

    test('a command finds the proxy of its directory, unless another one serves another etcd', async () => {
      const directory = temporaryDirectory();
      const running = join(directory, 'data/.running');
      mkdirSync(running, { recursive: true });
      const startByHand = async (members: readonly string[]): Promise<void> => {
        const port = await choosePort(0, 'random', new Set());
        const httpPort = await choosePort(0, 'random', new Set([port]));
        const env = {
          BACKEND: `etcd://${members.join()}`,
          PROXY_PORT: `${port}`,
          PROXY_HTTP_PORT: `${httpPort}`,
        };
        const proxy = execaNode(programFile('services/proxy'), {
          cwd: directory,
          env,
          reject: false,
        });
        afterTest(() => proxy.kill('SIGKILL') && proxy);
        const file = join(running, `${String(proxy.pid)}.json`);
        await until(
          'the proxy has recorded its address',
          () => (statSync(file, { throwIfNoEntry: false })?.size ?? 0) > 0,
        );
      };
      await startByHand((await sharedEtcd()).addresses);
      expect(await relevo(['set', 'found', '1'], { directory })).toMatchObject({ status: 0 });
      await startByHand(['127.0.0.1:1']);
      expect((await relevo(['ls'], { directory })).err).toContain('proxies of several clusters');
    });

    test('the dashboard gives nobody more rights than etcd', async () => {
      const etcd = await ownEtcd();
      const direct = await clientOf(etcd.addresses[0]);
      const token = 'a-token-of-the-page-that-is-long-enough';
      const { proxy } = await clientOfProxy(etcd, {
        CONTROL: 'true',
        DASHBOARD_TOKEN: token,
      });
      const statusOf = async (path: string, login = ''): Promise<number> => {
        const response = await fetch(`http://127.0.0.1:${proxy.httpPort}/api/${path}`, {
          method: path === 'action' ? 'POST' : 'GET',
          headers: { 'x-dashboard-token': token, authorization: login },
        });
        await response.body?.cancel();
        return response.status;
      };
      expect(await statusOf('state')).toBe(200);
      for (const path of ['keys', 'files/1', 'action']) expect(await statusOf(path)).toBe(403);

      await enableAuth(direct);
      // Older releases give their status to everybody.
      const expected = await Promise.all([direct.status(), direct.call('Cluster/MemberList')]).then(
        () => 200,
        () => 401,
      );
      for (const address of etcd.addresses) {
        await until('the member has users', async () => !(await answers(address)));
      }
      const login = await fetch(`http://127.0.0.1:${proxy.httpPort}/api/v3/auth/authenticate`, {
        headers: { 'x-dashboard-token': token },
        method: 'POST',
        body: JSON.stringify({ name: 'root', password: 'secret' }),
      });
      const { token: root } = (await login.json()) as { token: string };
      const read = await fetch(`http://127.0.0.1:${proxy.httpPort}/api/v3/kv/range`, {
        headers: { 'x-dashboard-token': token },
        method: 'POST',
        body: JSON.stringify({ key: btoa('a') }),
      });
      expect(await read.text()).toContain('user name is empty');
      for (const path of ['state', 'past', 'state?after=']) {
        expect(await statusOf(path)).toBe(expected);
        expect(await statusOf(path, 'wrong.1')).toBe(expected);
        expect(await statusOf(path, root)).toBe(200);
      }
      expect(await statusOf('keys', root)).toBe(403);

      await etcd.stop();
      expect(await statusOf('state')).toBe(expected);
    });

    // Later releases tell their status only to a user, so a proxy without one soon serves nobody.
    const invalidUsers = ETCD_VERSION.startsWith('3.4.') ? ['root:wrong', ''] : [];
    test.each(['root:secret', ...invalidUsers])(
      'forged tokens are refused at once, and do not stop other writes (BACKEND_USER=%s)',
      async (BACKEND_USER) => {
        const etcd = await ownEtcd();
        const { address, client } = await clientOfProxy(etcd, { BACKEND_USER });
        await enableAuth(client);
        for (const path of ['kv/put', 'kv/range']) {
          expect(await postJson(address, path, { key: 'YQ==' }, 'forged.99999999')).toContain(
            'invalid auth token',
          );
        }
        const token = await logInAsRoot(address);
        expect(await postJson(address, 'kv/put', { key: 'YQ==' }, token)).toContain('revision');
      },
    );

    test('a new token works for watches and serializable reads at a follower that lags behind its login', async () => {
      const etcd = await ownEtcd();
      const { proxy, address, client } = await clientOfProxy(etcd);
      await enableAuth(client);
      const read = { key: btoa('a'), serializable: true };
      for (let round = 0; round < 20; round++) {
        await until('both followers serve reads', () => proxy.view().readers.length === 2);
        const { readers } = proxy.view();
        const follower = etcd.member((readers[0] ?? 0) - 1);
        follower.pause();
        const token = await logInAsRoot(address);
        // Each follower gets one request. The paused one finds it together with the login's entry.
        const errors = readers.map(async () =>
          round % 2 === 0
            ? watch(address, { key: Buffer.from('a') }, token)
            : (/"message".*/.exec(await postJson(address, 'kv/range', read, token)) ?? []),
        );
        await Promise.race(errors);
        follower.resume();
        expect(await Promise.all(errors)).toEqual([[], []]);
      }
    });

    test('watches share a stream, but no refusal and no expired login', async () => {
      const etcd = await ownEtcd({ flags: ['--max-request-bytes=10000'] });
      const { place, decorate } = watchPlace();
      const { proxy, address, client } = await clientOfProxy(etcd, {}, decorate);
      const key = Buffer.from('a');
      await client.call('Auth/RoleAdd', { name: 'app' });
      await client.call('Auth/RoleGrantPermission', { name: 'app', perm: { key } });
      for (const name of ['root', 'app']) {
        await client.call('Auth/UserAdd', { name, password: 'secret', options: {} });
        await client.call('Auth/UserGrantRole', { user: name, role: name });
      }
      const withoutLogin = await watch(address, { key });
      await client.call('Auth/AuthEnable');
      const post = async (path: string, body: object, authorization = '', to = address) => {
        const request = { method: 'POST', body: JSON.stringify(body), headers: { authorization } };
        const response = await fetch(`http://${to}/v3/${path}`, request);
        expect(response.status).toBe(200);
        return (await response.json()) as { token: string };
      };
      const { token: root } = await post('auth/authenticate', { name: 'root', password: 'secret' });
      const { token } = await post('auth/authenticate', { name: 'app', password: 'secret' });
      const watches = await Promise.all(
        Array.from({ length: 12 }, () => watch(address, { key }, token)),
      );
      const { member } = place;
      await until('the member has at most one watcher for each login', async () =>
        /_watcher_total [012]\n/.test(await metricsAt(etcd.addresses[member] ?? '')),
      );
      for (const refused of [Buffer.from('forbidden'), Buffer.alloc(600_000)])
        expect(await watch(address, { key: refused }, token)).toEqual(['ended']);
      await post('kv/put', { key: btoa('a') }, root);
      await until('each watch has a response', () => watches.every(({ length }) => length > 0));
      expect(watches).toEqual(watches.map(() => ['a']));

      // This ends the token. A linearizable read shows that a member has applied it.
      await post('auth/user/changepw', { name: 'app', password: 'other' }, root);
      for (const to of etcd.addresses) await post('kv/range', { key: btoa('a') }, root, to);
      expect(await watch(address, { key }, token)).toEqual(['ended']);
      // Clients log in and resume after a broken stream, but not after a cancellation.
      // A restarted member forgets tokens.
      const [follower = 0] = proxy.view().readers;
      await etcd.member(follower - 1).kill();
      await until('the follower is lost', () => !proxy.view().readers.includes(follower));
      await etcd.member(follower - 1).start();
      await until('both followers serve reads again', () => proxy.view().readers.length === 2);
      for (let count = 0; count < 2; count++)
        expect(await watch(address, { key }, root)).not.toContain('ended');
      watches.push(withoutLogin);
      for (const each of etcd.members) {
        await each.kill();
        await each.start();
      }
      await until(
        'each watch is over',
        () => watches.every((seen) => seen.includes('broken') || seen.includes('ended')),
        WAIT_MS_MAX,
      );
      expect(watches.flat()).not.toContain('ended');
    });

    test(
      'watches get a history that exceeds the memory of the proxy',
      async () => {
        const etcd = await ownEtcd({ members: 1 });
        const { address } = await clientOfProxy(etcd, { MAX_MEMORY: '384MiB' });
        const keys = Array.from({ length: 20 }, (_, at) => `key-${at}`);
        for (const key of keys) {
          const body = JSON.stringify({ key: btoa(key), value: btoa('x'.repeat(1_000_000)) });
          await (await fetch(`http://${address}/v3/kv/put`, { method: 'POST', body })).text();
        }
        const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), startRevision: 1 };
        // Each watch gets 20 MB, and the proxy has at most 120 MiB for its clients.
        const count = IS_FULL_SIZE ? 20 : 7;
        const watches = Array.from({ length: count }, () => openWatch(address, all).seen);
        // Even the creation of a watch waits for memory. A slow host may need minutes, so only a
        // standstill is a failure.
        while (watches.some(({ length }) => length < keys.length)) {
          const received = watches.flat();
          expect(received.filter((key) => !keys.includes(key))).toEqual([]);
          await until(
            'more events come',
            () => watches.flat().length > received.length,
            WAIT_MS_MAX,
          );
        }
        expect(watches).toEqual(watches.map(() => keys));
      },
      5 * WAIT_MS_MAX,
    );

    test.each(['wiped', 'restarted'])('old and new watches after etcd was %s', async (how) => {
      const etcd = await ownEtcd();
      const { address, client } = await clientOfProxy(etcd);
      let revision = 0;
      for (let n = 0; n < 20; n++) revision = await client.put('old');
      await Promise.all(etcd.members.map((member) => member.kill()));
      for (const name of how === 'wiped' ? ['m0', 'm1', 'm2'] : [])
        rmSync(join(etcd.directory, name), { recursive: true });
      await Promise.all(etcd.members.map((member) => member.start()));
      await until('the proxy answers', () => answers(address));

      const key = Buffer.from('new');
      const continued = await watch(address, { key, startRevision: revision + 1 });
      const fresh = await watch(address, { key });
      await client.put('new');
      await until('both watches have a response', () => continued.length > 0 && fresh.length > 0);
      expect([continued, fresh]).toEqual([[how === 'wiped' ? 'ended' : 'new'], ['new']]);
    });
  }));

const ETCDCTL = join(dirname(ETCD), 'etcdctl');
const isInstalled =
  ETCD_VERSION !== '' && !execaSync(ETCDCTL, ['version'], { reject: false }).failed;

async function etcdctl(line: string) {
  const words = ['--command-timeout=30s', '--dial-timeout=30s', ...line.split(' ')];
  const { exitCode, stdout, stderr } = await execa(ETCDCTL, words, {
    reject: false,
    stripFinalNewline: false,
  });
  // The lines in JSON are the log of the client.
  return { exit: exitCode, stdout, stderr: stderr.replaceAll(/^\{.*\n/gm, '') };
}

const column = ({ stdout }: { stdout: string }, at: number): string[] =>
  stdout
    .trim()
    .split('\n')
    .map((row) => row.split(', ')[at] ?? '');

async function countCalls(address: string, method: string): Promise<number> {
  const metrics = await metricsAt(address);
  return Number(
    new RegExp(`^grpc_server_started_total.*"${method}".* (\\d+)$`, 'm').exec(metrics)?.[1] ?? 0,
  );
}

async function throughProxy(takeEtcd = sharedEtcd) {
  const etcd = await takeEtcd();
  const { endpoint, directory } = await proxyBefore(etcd);
  const proxied = (line: string) => etcdctl(`--endpoints ${endpoint} ${line}`);
  const direct = (line: string) => etcdctl(`--endpoints ${etcd.addresses.join()} ${line}`);
  const isAnyDown = async () => (await proxied('member list')).stdout.includes('is-down');
  /** In the order of `etcd.addresses`. */
  const readIds = async () => column(await direct('endpoint status'), 1);
  return { etcd, endpoint, directory, proxied, direct, isAnyDown, readIds };
}

/** The commands of etcdctl that concern members, through a proxy and directly at etcd. */
describe('etcdctl', () =>
  needs('etcd-server and etcd-client', isInstalled)('through a proxy', () => {
    test('member list differs only in the client URLs', async () => {
      const { etcd, endpoint, proxied, direct } = await throughProxy();
      const expected = etcd.addresses.reduce(
        (text, address) => text.replace(`${address},`, `${endpoint},`),
        (await direct('member list')).stdout,
      );
      expect((await proxied('member list')).stdout.replaceAll(/:0+/g, ':')).toBe(expected);
    });

    test('endpoint status --cluster has one row for each member', async () => {
      const { proxied, direct } = await throughProxy();
      const line = 'endpoint status --cluster';
      expect(column(await proxied(line), 1)).toEqual(column(await direct(line), 1));
    });

    test.each([
      ['defrag', 'Defragment'],
      ['endpoint hashkv', 'HashKV'],
    ])('%s --cluster reaches each member once', async (line, method) => {
      const { etcd, proxied } = await throughProxy();
      const count = () => Promise.all(etcd.addresses.map((address) => countCalls(address, method)));
      const expected = (await count()).map((calls) => calls + 1);
      expect(await proxied(`${line} --cluster`)).toMatchObject({ exit: 0 });
      expect(await count()).toEqual(expected);
    });

    test('the URL of a member that does not exist is refused', async () => {
      const { endpoint } = await throughProxy();
      const address = endpoint.replace(':', ':0000');
      expect((await etcdctl(`--endpoints ${address} defrag`)).stderr).toContain('no such member');
    });

    test.each([
      'alarm list',
      'alarm disarm',
      'member remove 77',
      'member promote 77',
      'member update 77 --peer-urls=http://127.0.0.1:1',
      'move-leader 77',
      ...(isNewest(ETCD_VERSION)
        ? ['downgrade validate 3.6', 'downgrade enable 3.4', 'downgrade cancel']
        : []),
    ])('%s prints what it prints at etcd', async (line) => {
      const { proxied, direct } = await throughProxy();
      expect(await proxied(line)).toEqual(await direct(line));
    });

    test.each(['defrag', 'endpoint hashkv'])(
      '%s is refused with a command that reaches each member',
      async (line) => {
        const { etcd, proxied } = await throughProxy();
        const { exit, stdout, stderr } = await proxied(line);
        expect([exit, stdout]).toEqual([1, '']);
        const advised = await etcdctl(/members: etcdctl ([^)\n]+)/.exec(stderr)?.[1] ?? '');
        expect(advised.exit).toBe(0);
        for (const address of etcd.addresses) expect(advised.stdout).toContain(address);
      },
    );

    test('right after move-leader, the status and the snapshot come from the new leader', async () => {
      const { etcd, directory, proxied, readIds } = await throughProxy();
      for (const [at, id] of (await readIds()).entries()) {
        expect(await proxied(`move-leader ${id}`)).toMatchObject({ exit: 0 });
        expect(column(await proxied('endpoint status'), 1)).toEqual([id]);
        expect(await proxied(`snapshot save ${join(directory, id)}`)).toMatchObject({
          exit: 0,
        });
        expect(await countCalls(etcd.addresses[at] ?? '', 'Snapshot')).toBe(1);
      }
    });

    test('a learner is added, updated and removed, and is not promoted before it has the data', async () => {
      const { proxied, readIds } = await throughProxy(ownEtcd);
      const ids = await readIds();
      const { stdout } = await proxied('member add dee --learner --peer-urls=http://127.0.0.1:1');
      const [, id = ''] = /Member +(\w+) added/.exec(stdout) ?? [];
      expect((await proxied(`member promote ${id}`)).stderr).toContain('in sync with leader');
      await proxied(`member update ${id} --peer-urls=http://127.0.0.1:2`);
      expect((await proxied('member list')).stdout).toContain(
        `${id}, unstarted, , http://127.0.0.1:2, ,`,
      );
      await proxied(`member remove ${id}`);
      expect(column(await proxied('member list'), 0).sort()).toEqual(ids.toSorted());
    });

    test('health and status of the cluster fail while a member is down, and name it', async () => {
      const { etcd, proxied, isAnyDown, readIds } = await throughProxy();
      const lines = ['endpoint health --cluster', 'endpoint status --cluster'];
      const ids = await readIds();
      await etcd.member(0).kill();
      await until('the proxy has lost the member', isAnyDown);
      const results = lines.map((line) =>
        proxied(`--command-timeout=3s --dial-timeout=3s ${line}`),
      );
      for (const { exit, stderr } of await Promise.all(results)) {
        expect(exit).not.toBe(0);
        expect(stderr).toContain(`member-${ids[0] ?? ''}-is-down`);
      }
      expect(await proxied('endpoint health')).toMatchObject({ exit: 0 });
      await etcd.member(0).start();
      await until('the member is back', async () => !(await isAnyDown()));
      for (const line of lines) expect(await proxied(line)).toMatchObject({ exit: 0 });
    });
  }));
