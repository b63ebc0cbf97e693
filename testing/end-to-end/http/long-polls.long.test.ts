/** Long polls of plain HTTP, and what its clients see of failures. */
import { connect, constants } from 'node:http2';
import { HTTP_VERSIONS, type HttpVersion } from '#runtime/rpc/server/testing/http-client.js';
import { wipe } from '../processes.js';
import { afterTest, followersOf, leaderOf, ownCluster, sharedCluster, until } from '../fixture.js';
import {
  httpClient,
  metric,
  rawConnection,
  untilRequests,
  untilWatches,
  WATCHES,
  type Http,
} from './client.js';

const OPTIONS = { environment: { QUEUE_TIMEOUT: '3s' } };

async function start(version?: HttpVersion) {
  const fixture = await sharedCluster(OPTIONS);
  const http = httpClient(fixture.endpoint, {}, version);
  await untilWatches(fixture.cluster, 0);
  return { ...fixture, http, key: `kv/${fixture.prefix}key`, all: `prefix/${fixture.prefix}` };
}

const poll = (
  http: Http,
  path: string,
  tag: string,
  wait = '1m',
  signal = new AbortController().signal,
) => http(`GET ${path}?wait=${wait}`, { headers: { 'if-none-match': tag }, signal });

test.each(HTTP_VERSIONS)(
  'over %s, a poll sees a creation, a change, an expiry, and what happened before it',
  async (version) => {
    const { http, key, all, cluster } = await start(version);
    const tags = async () => [(await http(`GET ${key}`)).tag, (await http(`GET ${all}`)).tag];
    const pollBoth = async ([ofKey = '', ofAll = '']: string[]) =>
      (await Promise.all([poll(http, key, ofKey), poll(http, all, ofAll)])).map(
        ({ status, text }) => (status === 404 ? 'missing' : text.replace(/".*":/, '')),
      );

    for (const [line, body, expected] of [
      [`PUT ${key}`, 'new', ['new', '{"new"}\n']],
      [`PUT ${key}`, 'new', ['new', '{"new"}\n']],
      [`POST ${key}?ttl=1ms`, '', ['missing', '{}\n']],
    ] as const) {
      const before = await tags();
      const waiting = pollBoth(before);
      await untilWatches(cluster, 2);
      await http(line, { body });
      expect(await waiting).toEqual(expected);
      expect(await pollBoth(before)).toEqual(expected);
      await untilWatches(cluster, 0);
    }
  },
);

test.each(HTTP_VERSIONS)(
  'over %s, without a change of its own keys, a poll ends with 304 after its time',
  async (version) => {
    const { http, key, all, prefix } = await start(version);
    const { tag } = await http(`GET ${all}`);
    const startedAt = performance.now();
    const polls = Promise.all([poll(http, key, '"0"', '300ms'), poll(http, all, tag, '300ms')]);
    await http(`PUT kv/other-${prefix}`);
    expect(await polls).toMatchObject([
      { status: 304, tag: '"0"' },
      { status: 304, tag },
    ]);
    expect(performance.now() - startedAt).toBeGreaterThanOrEqual(300);
  },
);

test.each(HTTP_VERSIONS)(
  'over %s, equal polls of many addresses share one read and one watch',
  async (version) => {
    const { http, key, all, cluster } = await start(version);
    const value = 'x'.repeat(200_000);
    await http(`PUT ${key}`, { body: value });
    const { tag } = await http(`GET ${all}`);
    const countReads = () => metric(cluster, /^grpc_server_handled_total.*"Range"/);
    const before = await countReads();

    const first = poll(http, all, tag);
    await untilWatches(cluster, 1);
    const others = [2, 3, 4, 5].map((host) =>
      http(`GET ${all}?wait=1m`, {
        headers: { 'if-none-match': tag },
        localAddress: `127.0.0.${host}`,
      }),
    );
    await untilRequests(cluster, 5);
    expect([await countReads(), await metric(cluster, WATCHES)]).toEqual([before + 1, 1]);

    await http(`PUT ${key}`, { body: `${value}é` });
    for (const { text } of await Promise.all([first, ...others]))
      expect(Object.values(JSON.parse(text) as object)).toEqual([`${value}é`]);
    expect(await countReads()).toBe(before + 2);
  },
);

test('the watch ends after its last poll has left', async () => {
  const { http, key, cluster } = await start();
  const all = new AbortController();
  const leaving = [1, 2].map(() => poll(http, key, '"0"', '1m', all.signal).catch(() => 'left'));
  await untilWatches(cluster, 1);
  all.abort();
  expect(await Promise.all(leaving)).toEqual(['left', 'left']);
  await untilWatches(cluster, 0);
});

test.each([
  ['PUT KEY', 'content-length: 1\r\n\r\n1', 204],
  ['GET KEY', '\r\n', 404],
  ['GET KEY?wait=10m', 'if-none-match: "0"\r\n\r\n', 304],
  ['GET KEY?wait=10m', 'if-none-match: "1"\r\n\r\n', 404],
])('after a half-close, %s with %j gets a %d', async (line, rest, status) => {
  const { key, endpoint } = await start();
  const { socket, received } = rawConnection(endpoint);
  socket.end(`${line.replace('KEY', `/v1/${key}`)} HTTP/1.1\r\nhost: a\r\n${rest}`);
  expect(await received(/\r\n\r\n/)).toMatch(`HTTP/1.1 ${status}`);
});

test.each(HTTP_VERSIONS)(
  'over %s, a failover fails no request, counts each once, and keeps the polls',
  async (version) => {
    const { http, key, cluster } = await start(version);
    const polls = [1, 2].map((each) => poll(http, `${key}/${each}`, '"0"'));
    await untilWatches(cluster, 2);
    const sums: number[] = [];
    let isOver = false;
    const count = async (): Promise<void> => {
      while (!isOver) sums.push(Number((await http(`POST ${key}?add=1`)).text));
    };
    const counting = Promise.all([count(), count(), count(), count()]);
    // Each node dies once, also those with the watches.
    for (const name of [await leaderOf(cluster), ...(await followersOf(cluster))]) {
      const before = sums.length;
      await cluster.kill(name);
      await until('the writes go on', () => sums.length > before + 20);
      await cluster.start(name);
      await cluster.waitUntilReady();
    }
    isOver = true;
    await counting;
    expect(sums.sort((a, b) => a - b)).toEqual(sums.map((_, at) => at + 1));

    for (const each of [1, 2]) await http(`PUT ${key}/${each}`, { body: 'there' });
    expect(await Promise.all(polls)).toMatchObject([{ text: 'there' }, { text: 'there' }]);
  },
);

test.each(HTTP_VERSIONS)(
  'over %s, a stopping proxy answers its polls, and their tags hold after its start',
  async (version) => {
    const { http, key, all, cluster } = await start(version);
    await http(`PUT ${key}`);
    const { tag } = await http(`GET ${all}`);
    const polls = Promise.all([poll(http, `${key}-missing`, '"0"'), poll(http, all, tag)]);
    await untilWatches(cluster, 2);
    await cluster.stop('proxy');
    expect(await polls).toMatchObject([{ status: 304 }, { status: 304, tag }]);

    await cluster.start('proxy');
    await until('the proxy listens', () =>
      http('GET openapi.json').then(
        () => true,
        () => false,
      ),
    );
    expect((await poll(http, all, tag, '10ms')).status).toBe(304);
  },
);

test('without a majority, only a request that did nothing gets a status that clients repeat', async () => {
  const { http, key, cluster } = await ownCluster({
    nodes: 2,
    environment: { QUEUE_TIMEOUT: '1s', REQUEST_TIMEOUT: '2s' },
    electionTimeout: '3000-4000ms',
  }).then((fixture) => ({ ...fixture, http: httpClient(fixture.endpoint), key: 'kv/key' }));
  await http(`PUT ${key}`, { body: '0' });
  const [leader, [follower = '']] = [await leaderOf(cluster), await followersOf(cluster)];
  cluster.pause(follower);
  expect(await http(`POST ${key}?add=1`)).toMatchObject({
    status: 424,
    headers: { 'relevo-outcome': 'unknown' },
  });

  await cluster.kill(leader);
  await cluster.kill(follower);
  await until('the proxy has no leader', async () => (await cluster.leader()) === null);
  const replies = await Promise.all([http(`POST ${key}?add=1`), poll(http, key, '"1"')]);
  for (const reply of replies)
    expect(reply).toMatchObject({ status: 503, headers: { 'relevo-outcome': 'not-done' } });
});

test('a poll does not wait for the revisions of a wiped cluster', async () => {
  const { endpoint, cluster } = await ownCluster({ nodes: 1 });
  const http = httpClient(endpoint);
  await http('PUT kv/a', { body: 'old' });
  const { tag } = await http('GET prefix/');
  const waiting = poll(http, 'kv/missing', '"0"');
  await untilWatches(cluster, 1);

  const name = await leaderOf(cluster);
  await cluster.kill(name);
  wipe(cluster.node(name));
  await cluster.start(name);
  expect((await waiting).status).toBe(404);
  // The new key has the revision of the old one.
  await http('PUT kv/a', { body: 'new' });
  expect((await poll(http, 'prefix/', tag)).text).toBe('{"a":"new"}\n');
});

test('the copies of a long key count as memory, until a caller of HTTP/2 leaves', async () => {
  const { endpoint, cluster, key } = await start();
  const session = connect(`http://${endpoint}`);
  afterTest(() => session.destroy());
  const countedBytes = () => metric(cluster, /^relevo_client_memory_bytes.*"calls"/);
  const stream = session.request({
    ':path': `/v1/${key}${'x'.repeat(10_000)}?wait=1m`,
    'if-none-match': '"0"',
  });
  await untilWatches(cluster, 1);
  expect(await countedBytes()).toBeGreaterThan(100_000);
  stream.close(constants.NGHTTP2_CANCEL);
  await untilWatches(cluster, 0);
  expect(await countedBytes()).toBeLessThan(100_000);
});
