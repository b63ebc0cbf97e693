/** The proxy's side of the dashboard on a real cluster: what it shows, what it does, and which requests it refuses. */
import { request } from 'node:http';
import { ALL_METHODS } from '#core/api/methods.js';
import type { ClusterStatus, FeedLine } from '#proto/generated/relevo/v1/status.js';
import { ControlSocket, type Cluster } from '#tools/cluster/index.js';
import { afterTest, leaderOf, ownCluster, sharedCluster, until } from '../fixture.js';

interface LiveEvent {
  readonly status: ClusterStatus;
  readonly feed: readonly FeedLine[];
  readonly from: number;
  readonly cursor: string;
}

interface Answer {
  readonly status: number;
  readonly text: string;
  readonly headers: Readonly<Record<string, unknown>>;
}

/** The header with the dashboard's token, if the proxy has one. */
function tokenHeader(cluster: Cluster): Record<string, string> {
  const token = cluster.process('proxy').settings.environment['DASHBOARD_TOKEN'];
  return token === undefined ? {} : { 'x-dashboard-token': token };
}

/** fetch() does not allow setting Host and Origin. */
function ask(
  cluster: Cluster,
  path: string,
  headers: Readonly<Record<string, string>> = tokenHeader(cluster),
  body?: string,
): Promise<Answer> {
  const port = cluster.proxies[0]?.httpPort ?? 0;
  const method = body === undefined ? 'GET' : 'POST';
  return new Promise((resolve, reject) => {
    const asked = request({ host: '127.0.0.1', port, path, method, headers }, (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (piece: string) => (text += piece));
      response.on('end', () => {
        resolve({ status: response.statusCode ?? 0, text, headers: response.headers });
      });
    });
    asked.on('error', reject);
    asked.end(body);
  });
}

async function state(cluster: Cluster): Promise<LiveEvent> {
  return JSON.parse((await ask(cluster, '/api/state')).text) as LiveEvent;
}

const JSON_TYPE = { 'content-type': 'application/json' };

describe('a dashboard that may act', () => {
  test('sees every node, acts on keys, links, timers, disks and processes, and gets the reasons', async () => {
    const control = new ControlSocket();
    afterTest(() => control.close());
    const { cluster } = await ownCluster({ control });
    await control.serve(cluster);
    const [first, second] = cluster.nodes;
    if (first === undefined || second === undefined) throw new Error('there are two nodes');
    const act = async (what: unknown, named: Readonly<Record<string, string>> = {}) => {
      const headers = { ...JSON_TYPE, authorization: `Bearer ${control.token}`, ...named };
      const { text } = await ask(cluster, '/api/action', headers, JSON.stringify(what));
      return JSON.parse(text) as {
        readonly ok: boolean;
        readonly reason?: string;
        readonly value?: string;
      };
    };
    await until('all nodes are seen, and one leads', async () => {
      const { members } = (await state(cluster)).status;
      return (
        members.every(({ status, state: is }) => is === 'up' && status !== undefined) &&
        members.filter(({ status }) => status?.role === 'leader').length === 1 &&
        members.every(({ status }) => status?.leader !== 0)
      );
    });
    const { members } = (await state(cluster)).status;
    expect(members.map(({ name }) => name)).toEqual(cluster.nodes.map(({ name }) => name));
    const follower = members.find(({ status }) => status?.role === 'follower')?.status;
    expect(follower?.timers.map(({ name }) => name)).toContain('election');
    const leading = members.find(({ status }) => status?.role === 'leader')?.status;
    const votes = members.filter(
      ({ status }) => status?.term === leading?.term && status?.votedFor === leading?.leader,
    );
    expect(votes.length).toBeGreaterThanOrEqual(2);

    expect(await act({ type: 'set', key: 'x', value: '1' })).toMatchObject({ ok: true });
    expect(await act({ type: 'get', key: 'x', via: second.id })).toMatchObject({
      ok: true,
      value: '1',
    });
    await act({ type: 'set', key: 'folder/', value: '1' });
    expect(await act({ type: 'delete', key: 'folder/' })).toMatchObject({ succeeded: true });
    await until('what was committed was timed, by the leader', async () => {
      const timed = (await state(cluster)).status.members.filter(
        ({ counters }) => (counters?.commits ?? 0) > 0 && (counters?.commitMs ?? 0) > 0,
      );
      return timed.some(({ status }) => status?.role === 'leader');
    });
    const keys = JSON.parse((await ask(cluster, '/api/keys?prefix=x')).text) as unknown;
    expect(keys).toMatchObject({ count: 1, pairs: [{ key: btoa('x') }] });

    // Repeat the request, as a browser does if its connection ended before the answer.
    const again = { 'idempotency-key': 'one' };
    const once = await act({ type: 'set', key: 'y', value: '1' }, again);
    expect(await act({ type: 'set', key: 'y', value: '1' }, again)).toEqual(once);
    const written = await fetch(
      `http://127.0.0.1:${cluster.proxies[0]?.httpPort}/api/v3/kv/range`,
      {
        method: 'POST',
        headers: tokenHeader(cluster),
        body: JSON.stringify({ key: btoa('y') }),
      },
    );
    expect(await written.json()).toMatchObject({ kvs: [{ version: '1' }] });

    expect(await act({ type: 'cut', from: first.id, to: second.id })).toEqual({ ok: true });
    await until('the cut is seen, in that direction alone', async () => {
      const { links } = (await state(cluster)).status;
      const cut = links.filter((link) => link.cut);
      return cut.length === 1 && cut[0]?.from === first.id && cut[0].to === second.id;
    });
    expect(await act({ type: 'heal' })).toEqual({ ok: true });
    await until(
      'nothing is broken any more',
      async () => !(await state(cluster)).status.links.some((link) => link.cut),
    );

    const leader = await cluster.leader();
    const patient = cluster.nodes.find(({ name }) => name !== leader);
    if (patient === undefined) throw new Error('somebody follows');
    expect(await act({ type: 'expire', node: patient.id })).toEqual({ ok: true });
    await until('it says what it did, and why', async () => {
      const { feed } = await state(cluster);
      return feed.some(({ node, text }) => node === patient.id && text.includes('pre-votes'));
    });

    expect(await act({ type: 'kill', node: patient.id })).toEqual({ ok: true });
    await until('it is seen down', async () => {
      const down = (await state(cluster)).status.members.filter(({ state: is }) => is === 'down');
      return down.length === 1 && down[0]?.node === patient.id;
    });
    const files = `/api/files/${patient.id}`;
    const { text } = await ask(cluster, files);
    const listed = (JSON.parse(text) as { files: { path: string }[] }).files;
    expect(listed.map(({ path }) => path)).toContain('vote.json');
    const identity = JSON.parse((await ask(cluster, `${files}/identity.json`)).text) as unknown;
    expect(identity).toMatchObject({ text: expect.stringContaining(patient.name) as unknown });
    expect(await ask(cluster, `${files}/..%2F..%2Fx.json`)).toMatchObject({ status: 502 });
    expect(await act({ type: 'start', node: patient.id })).toEqual({ ok: true });
    expect(await act({ type: 'start', node: patient.id })).toMatchObject({
      ok: false,
      reason: expect.stringContaining('is already running') as unknown,
    });
    expect(await act({ type: 'disk', node: patient.id, how: 'melts' }).catch(() => 'refused')).toBe(
      'refused',
    );
  });
});

describe('a dashboard of a deployment', () => {
  test('shows the cluster, continues after a cursor, does not act, and shows nothing to strangers', async () => {
    const environment = { DASHBOARD_TOKEN: 'the-token-of-a-deployment' };
    const { cluster } = await ownCluster({ environment });
    const poll = async (cursor: string) =>
      JSON.parse((await ask(cluster, `/api/state?after=${cursor}`)).text) as LiveEvent;
    await until('there are events', async () => (await poll('')).feed.length > 0);
    const first = await poll('');
    expect(first.status.members).toHaveLength(3);
    // It continues at the first line that the first answer did not have.
    expect((await poll(first.cursor)).from).toBe(first.from + first.feed.length);
    expect((await poll('other.5.0')).from).toBe(0);

    const token = tokenHeader(cluster);
    const encodingOf = async (path: string, body?: string) =>
      (await ask(cluster, path, { ...token, 'accept-encoding': 'gzip' }, body)).headers[
        'content-encoding'
      ];
    for (const path of ['/', '/api/state', '/api/past'])
      expect(await encodingOf(path)).toBe('gzip');
    expect(await encodingOf('/api/v3/kv/range', '{"key":"YQ=="}')).toBeUndefined();

    const refused = async (headers: Readonly<Record<string, string>>, path = '/api/state') =>
      (await ask(cluster, path, { ...token, ...headers })).status;
    expect(await refused({ host: 'evil.example' })).toBe(421);
    expect(await refused({ origin: 'http://evil.example' })).toBe(403);
    expect(await refused({ 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'cors' })).toBe(403);
    const write = '{"type":"set","key":"x","value":"1"}';
    const { status, text } = await ask(cluster, '/api/action', JSON_TYPE, write);
    expect(status).toBe(403);
    expect(text).toContain('CONTROL=true');
    for (const path of ['/api/traffic/1', '/api/v3/kv/txn', '/api/v3/relevo/kv/modify'])
      expect((await ask(cluster, path, JSON_TYPE, '{}')).status).toBe(403);

    const page = await ask(cluster, '/');
    expect(page.headers['content-security-policy']).toContain("default-src 'none'");
    expect(await refused({}, '/api/files/6787/../../etc/passwd')).toBe(404);
    const node = cluster.nodes[0]?.id ?? 0;
    const outside = await ask(cluster, `/api/files/${String(node)}/log/..%2f..%2fidentity.json`);
    expect(outside.status).toBe(502);
    const vote = await ask(cluster, `/api/files/${String(node)}/vote.json`);
    expect(JSON.parse(vote.text)).toMatchObject({
      text: expect.stringContaining('"vote"') as unknown,
    });
  });

  test('without a token, it shows the picture, and no route has a key or a value', async () => {
    const fixture = await sharedCluster();
    const { cluster } = fixture;
    const [key, value] = ['marker-key', 'marker-value'];
    const { cursor } = await state(cluster);
    const relevo = await fixture.connect();
    await relevo.put(key, value);
    await relevo.get(key);
    const isPut = ({ text }: { text: string }): boolean => /\bput\b/.test(text);
    await until('the put is in the events and the past', async () => {
      const past = JSON.parse((await ask(cluster, '/api/past')).text) as ClusterStatus[];
      const log = past.at(-1)?.members[0]?.status?.log ?? [];
      return log.some(isPut) && (await state(cluster)).feed.some(isPut);
    });

    const check = async (path: string, body?: string): Promise<number> => {
      const { status, text } = await ask(cluster, path, { connection: 'keep-alive' }, body);
      for (const secret of ['marker', btoa(key), btoa(value)]) expect(text).not.toContain(secret);
      return status;
    };
    const picture = ['about', 'state', `state?after=${cursor}`, 'past'].map(
      (name) => `/api/${name}`,
    );
    for (const path of [...picture, '/', '/metrics', '/health', '/readyz?verbose', '/debug/vars'])
      expect([path, await check(path)]).toEqual([path, 200]);

    const files = `files/${cluster.nodes[0]?.id ?? 0}`;
    for (const path of ['keys', files, `${files}/keys.txt`, `state/../${files}`, 'other'])
      expect([path, await check(`/api/${path}`)]).toEqual([path, 401]);
    const gateway = ALL_METHODS.filter(({ name }) => name !== 'Authenticate').flatMap(
      ({ http = [] }) => http,
    );
    for (const path of gateway)
      expect([401, 403]).toContain(
        await check(`/api/v3/${path}`, JSON.stringify({ key: btoa(key) })),
      );
  });

  test('a leader that was killed and restarted is not shown with the state of its dead process', async () => {
    const { cluster } = await sharedCluster();
    const leader = await leaderOf(cluster);
    const shownIncarnation = async (): Promise<string | undefined> => {
      const member = (await state(cluster)).status.members.find(({ name }) => name === leader);
      return member?.state === 'up' ? member.status?.incarnation : undefined;
    };
    let killed: string | undefined;
    await until(
      'the leader is shown',
      async () => (killed = await shownIncarnation()) !== undefined,
    );

    await cluster.kill(leader);
    await until('the proxy knows another leader', async () => {
      const { members } = (await state(cluster)).status;
      return members.some(
        ({ status }) => status?.role === 'leader' && status.incarnation !== killed,
      );
    });
    expect(await shownIncarnation()).toBeUndefined();

    await cluster.start(leader);
    await until('it is shown again', async () => (await shownIncarnation()) !== undefined);
    expect(await shownIncarnation()).not.toBe(killed);
  });
});
