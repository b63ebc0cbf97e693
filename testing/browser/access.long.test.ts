/** The ways to reach a cluster from the dashboard: with a token, through nginx, and with etcd as the back end. */
import { execFile, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { ALL_METHODS } from '#core/api/methods.js';
import { Relevo } from '#library/index.js';
import { answers, EtcdCluster } from '../bench/etcd/etcd-cluster.js';
import { EtcdConnection } from '../bench/etcd/etcd-connection.js';
import { proxyFor } from '../bench/etcd/etcd-proxy.js';
import { afterTest, ownCluster, temporaryDirectory, until } from '../end-to-end/fixture.js';
import { needs } from '../jest/needs.js';
import { shows, valueOf } from './data-page.js';
import { expectBrowsing, expectRightsEnforced } from './data-steps.js';
import { HAS_NGINX, PUBLIC_NAME, startNginx, type Nginx } from './nginx.js';
import { live, needsChromium, open, ownSite } from './site.js';
import type { WatchedPage } from './watched-page.js';
import { fullSizeTest } from '../jest/size.js';

const [FIRST, SECOND] = ['the-first-token-of-the-proxy', 'the-second-token-of-the-proxy'];

const HAS_ETCDCTL = spawnSync('etcdctl', ['version']).status === 0;
const OPTIONS = { nodes: 1, environment: { DASHBOARD_HOSTS: PUBLIC_NAME } };
const BROWSER_OPTIONS = { ignoreHTTPSErrors: true };
const ROOT = { name: 'root', password: 'password of root' };
const [KEY, VALUE] = ['private-key', 'private-value'];
const FAILED_REQUEST = /Failed to load resource/;

/** The first does not pass the header Host on, and the path of the second does not end with a slash. */
const WRONG_LOCATIONS = `
  location /bare/ { proxy_pass http://127.0.0.1:8080/; proxy_http_version 1.1; }
  location /no-slash { proxy_pass http://127.0.0.1:8080/; }`;

const PUBLIC_PATHS = ['', 'api/about', 'livez', 'readyz', 'healthz', 'metrics'];

const ETCD_VERSION = EtcdCluster.installed();

needsChromium('the dashboard', () => {
  // The dashboard of a proxy that refuses its viewer.
  describe('token', () => {
    test('says how to set a token, asks for it, and asks again when it changes', async () => {
      const environment = { PROXY_HOST: '0.0.0.0', PLAINTEXT: 'all' };
      const { cluster } = await ownCluster({ nodes: 1, environment });
      const proxy = cluster.process('proxy');
      const restartWith = async (token: string): Promise<void> => {
        await cluster.kill('proxy');
        const { settings } = proxy;
        proxy.settings = {
          ...settings,
          environment: { ...settings.environment, DASHBOARD_TOKEN: token },
        };
        await cluster.start('proxy');
        await cluster.waitUntilReady();
      };
      const address = `http://127.0.0.1:${cluster.proxies[0]?.httpPort ?? 0}/`;
      const watched = await open(address);
      const { page } = watched;
      const enter = async (token: string): Promise<void> => {
        await page.getByLabel('Token').fill(token);
        await watched.press('open the dashboard');
      };
      await page.getByText('If the proxy has no terminal').waitFor();
      expect(await watched.overflows()).toEqual([]);

      await restartWith(FIRST);
      await page.reload();
      await enter('“wrong”');
      await page.getByText('does not accept this token').waitFor();
      expect(await watched.violations()).toEqual([]);
      await enter(` ${FIRST} `);
      await page.getByText('1 of 1 healthy').waitFor();

      await restartWith(SECOND);
      await page.getByText('does not accept this token').waitFor();
      expect(await page.getByText('does not answer').count()).toBe(0);
      await page.goto(`${address}#token=${SECOND}`);
      await page.getByText('1 of 1 healthy').waitFor();
      expect(page.url()).toBe(address);

      const log = readFileSync(proxy.settings.logFile, 'utf8');
      expect(log).toMatch(/set DASHBOARD_TOKEN.*asks for the value of DASHBOARD_TOKEN/s);
      for (const token of [FIRST, SECOND, '#token']) expect(log).not.toContain(token);
      await watched.end(FAILED_REQUEST);
    });

    test('another refusal shows its reason, and not a dead proxy', async () => {
      const watched = await live(await ownSite({ nodes: 1 }));
      const { page } = watched;
      const body = 'your rights are unknown';
      await page.route('**/api/state*', (route) => route.fulfill({ status: 503, body }));
      await page.reload();
      await page.getByText(body).waitFor();
      await page.getByText('the state of the nodes is unknown').waitFor();
      expect(await page.getByText('does not answer').count()).toBe(0);
      await watched.end(FAILED_REQUEST);
    });
  });

  // The dashboard and both kinds of clients behind nginx.
  needs('nginx and etcd-client', HAS_NGINX && HAS_ETCDCTL)('behind nginx', () => {
    test('the printed configuration serves a browser and both clients, and no stranger', async () => {
      const site = await ownSite(OPTIONS);
      const nginx = await startNginx(site);
      const direct = await site.connect();
      await direct.put(KEY, VALUE);
      const watched = await open(`${nginx.origin}/relevo#key=${KEY}`, BROWSER_OPTIONS);
      const node = site.cluster.node('ada').id;
      await expectNoData(watched, node, '');

      await direct.auth.enable(ROOT.password);
      const { token: login = '' } = await site.connect(undefined, { user: ROOT });
      await expectNoData(watched, node, login);

      await editsAKey(watched, site.token);
      await loadsALesson(watched);
      await watched.end(/status of 40[0145]/);
      await servesEtcdctl(nginx);
      await servesTheLibrary(nginx);
    });

    test('a wrong configuration and a dead proxy get a sentence', async () => {
      const site = await ownSite(OPTIONS);
      const { origin } = await startNginx(site, WRONG_LOCATIONS);
      const watched = await open(`${origin}/no-slash`, BROWSER_OPTIONS);
      const { page } = watched;
      await page.getByText('its path must end with a slash').waitFor();

      await page.goto(`${origin}/bare/#token=${site.token}`);
      await watched.press('Data');
      await shows(page.getByRole('alert'), 'proxy_set_header Host $http_host');
      expect(await page.getByText('its path must end with a slash').isVisible()).toBe(false);

      await page.goto(`${origin}/relevo/`);
      await page.getByText('1 of 1 healthy').waitFor();
      await site.cluster.kill('proxy');
      await watched.press('Data');
      await shows(page.getByRole('alert'), 'the proxy does not answer; try again');
      expect(await page.getByText('Bad Gateway').count()).toBe(0);
      await watched.end(/Failed to load resource|Refused to apply style/);
    });

    test('without a token, the page has the picture, also for root, and says how to see more', async () => {
      const site = await ownCluster(OPTIONS);
      const { origin } = await startNginx(site);
      const direct = await site.connect();
      await direct.put(KEY, VALUE);
      const watched = await open(`${origin}/relevo/`, BROWSER_OPTIONS);
      const { page } = watched;
      await page.getByText('1 of 1 healthy').waitFor();
      expect(await watched.violations()).toEqual([]);
      expect(await page.content()).not.toContain('private');
      await watched.press('enter the token');
      await page.getByText('has printed at its terminal').waitFor();

      await direct.auth.enable(ROOT.password);
      await page.getByLabel('User', { exact: true }).fill(ROOT.name);
      await page.getByLabel('Password').fill(ROOT.password);
      await watched.press('log in');
      await watched.press('Cluster');
      await page.getByText('1 of 1 healthy').waitFor();
      expect(await page.content()).not.toContain('private');
      await watched.end(FAILED_REQUEST);
    });
  });

  needs('etcd-server', ETCD_VERSION !== null)('in front of etcd', () => {
    fullSizeTest('only what the proxy knows, a failover, and a write that waits', async () => {
      const { etcd, address, origin } = await startEtcdAndProxy({});
      const watched = await open(origin);
      await seesOnlyWhatIsKnown(watched);
      await seesFailures(watched, etcd, address);
      await watched.end();
    });

    fullSizeTest('the data browser, with the rights of a user', async () => {
      const token = 'a-token-of-the-page-that-is-long-enough';
      const settings = { CONTROL: 'true', DASHBOARD_TOKEN: token, BACKEND_USER: 'root:secret' };
      const { address, origin } = await startEtcdAndProxy(settings);
      const site = { origin, token, endpoints: [address] };
      await expectBrowsing(site);
      await expectRightsEnforced(site);
    });
  });
});

/** Requests each path of the HTTP port without the dashboard's token. `login` is a user's token, or empty. */
async function expectNoData({ page }: WatchedPage, node: number, login: string): Promise<void> {
  const check = async (path: string, body?: string): Promise<void> => {
    const init = { headers: { authorization: login }, ...(body && { method: 'POST', body }) };
    const { status, text } = await page.evaluate(
      async (request) => {
        const response = await fetch(`./${request.path}`, request.init);
        return { status: response.status, text: await response.text() };
      },
      { path, init },
    );

    const refusal = path.startsWith('api/') ? 401 : 405;
    expect([path, status]).toEqual([path, PUBLIC_PATHS.includes(path) ? 200 : refusal]);
    for (const secret of [KEY, VALUE, btoa(KEY), btoa(VALUE)]) expect(text).not.toContain(secret);
  };

  const reads = [
    'state',
    'past',
    'keys',
    `files/${node}`,
    `files/${node}/keys.txt`,
    'about/',
    'any-other',
  ];
  for (const path of [...PUBLIC_PATHS, ...reads.map((read) => `api/${read}`)]) await check(path);

  const gateway = ALL_METHODS.flatMap(({ http = [] }) => http.map((path) => `api/v3/${path}`));
  const body = JSON.stringify({ key: btoa(KEY) });
  for (const path of [...gateway, 'api/action', 'api/traffic/1', 'v3/kv/range'])
    await check(path, body);
}

async function editsAKey(watched: WatchedPage, token: string): Promise<void> {
  const { page } = watched;
  await page.getByLabel('Token').fill(token);
  await watched.press('open the dashboard');
  await page.getByLabel('User', { exact: true }).fill(ROOT.name);
  await page.getByLabel('Password').fill(ROOT.password);
  await watched.press('log in');
  await shows(valueOf(watched), VALUE);
  expect(page.url()).toContain(`/relevo/#key=${KEY}`);
  await watched.press('Cluster');
  await page.getByText('1 of 1 healthy').waitFor();

  await watched.press('Data');
  await watched.press(KEY);
  await watched.press('edit');
  await page.locator('textarea').fill('edited');
  await watched.press('save');
  await shows(valueOf(watched), 'edited');
  await shows(page.locator('.history del'), VALUE);
  await watched.press('restore');
  await shows(valueOf(watched), VALUE);

  // Without TLS at the front, the browser has no clipboard.
  await page.evaluate('delete Navigator.prototype.clipboard');
  await watched.press('copy');
  await page.getByText('the browser does not allow copying').waitFor();

  await watched.press('Changes');
  await shows(page.locator('.record'), KEY);
}

/** The lessons and the worker are files of their own. */
async function loadsALesson(watched: WatchedPage): Promise<void> {
  const worker = watched.page.waitForEvent('worker');
  await watched.press('Lessons');
  await watched.press(/^Start/);
  expect((await worker).url()).toContain('/relevo/worker-');
}

async function servesEtcdctl({ endpoint, authority }: Nginx): Promise<void> {
  const etcdctl = (...words: string[]) =>
    promisify(execFile)('etcdctl', [
      `--endpoints=https://${endpoint}`,
      `--cacert=${authority}`,
      ...words,
    ]);
  const { stdout } = await etcdctl(`--user=${ROOT.name}:${ROOT.password}`, 'get', KEY);
  expect(stdout).toBe(`${KEY}\n${VALUE}\n`);
  await expect(etcdctl('get', KEY)).rejects.toThrow('user name is empty');
}

/** It has 2 MB in flight. By default, nginx ends a stream after 1 MB. */
async function servesTheLibrary({ endpoint, authority }: Nginx): Promise<void> {
  const relevo = await Relevo.connect(endpoint, { tls: { authority }, user: ROOT });
  afterTest(() => relevo.close());
  const lock = await relevo.lock('lock');
  await Promise.all(Array.from({ length: 200 }, () => relevo.put('large', 'x'.repeat(10_000))));
  expect((await relevo.get('large'))?.version).toBe(200);
  expect(lock.signal.aborted).toBe(false);

  const stranger = await Relevo.connect(endpoint, { tls: { authority } });
  afterTest(() => stranger.close());
  await expect(stranger.get(KEY)).rejects.toMatchObject({ code: 'not-authenticated' });
}

async function startEtcdAndProxy(settings: Readonly<Record<string, string>>) {
  const etcd = await EtcdCluster.start(temporaryDirectory(), ETCD_VERSION ?? '');
  afterTest(() => etcd.stop());
  const { address, httpPort, process } = await proxyFor(etcd, 'proxy', settings);
  await process.start();
  afterTest(() => process.stop());
  await until('the proxy answers', () => answers(address));
  return { etcd, address, origin: `http://127.0.0.1:${httpPort}` };
}

async function seesOnlyWhatIsKnown(watched: WatchedPage): Promise<void> {
  const { page } = watched;
  const texts = (selector: string): Promise<string[]> => page.locator(selector).allTextContents();
  await page.getByText('3 of 3 healthy').waitFor();
  await watched.showDetails();
  for (const name of ['m0', 'm1', 'm2']) await watched.sees(name, /leader|follower/);
  expect(await texts('.states thead th')).toEqual(['node', 'role', 'term', 'committed', 'applied']);
  await watched.row('m0').click();
  expect(await page.locator('body').innerText()).not.toMatch(
    /properties|violation|checked|copy into|kill|Logs|Links/i,
  );
  expect(await watched.violations()).toEqual([]);
  await watched.press('Metrics');
  await page.locator('.metrics').waitFor();
  expect(await texts('figcaption b')).toEqual([
    'committed',
    'writes',
    'reads',
    'failures',
    'lag',
    'queue',
    'term',
  ]);
  await watched.press('Cluster');
}

async function seesFailures(
  watched: WatchedPage,
  etcd: EtcdCluster,
  address: string,
): Promise<void> {
  const { page } = watched;
  const placeOf = (name: string): number => Number(name.slice(1));
  const event = (text: string): Promise<void> =>
    page.locator('.feed li', { hasText: text }).first().waitFor();
  const first = await watched.leader();
  await etcd.member(placeOf(first)).kill();
  await watched.sees(first, 'silent');
  const second = await watched.leader();
  await event(`${first} does not answer the proxy`);
  await event(`${second} is leader in term`);
  await page.getByText(`${first} → ${second}`).waitFor();
  await page.getByText('no majority if one more fails').waitFor();

  await etcd.member(placeOf(second)).kill();
  await event('knows no leader');
  await page.getByText('no writes possible').waitFor();
  const client = await EtcdConnection.open(address);
  const restart = async (): Promise<void> => {
    await page.getByText(/^\d+ waiting$/).waitFor();
    for (const name of [first, second]) await etcd.member(placeOf(name)).start();
  };
  await Promise.all([client.put(Buffer.from('x'), Buffer.from('1')), restart()]);
  client.close();
  await page.getByText('3 of 3 healthy').waitFor();
}
