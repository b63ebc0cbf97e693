/** The dashboard and both kinds of clients behind nginx. */
import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import { ALL_METHODS } from '#core/api/methods.js';
import { Relevo } from '#services/client/index.js';
import { afterTest, ownCluster } from '../end-to-end/fixture.js';
import { needs } from '../jest/needs.js';
import { shows, valueOf } from './data-page.js';
import { HAS_NGINX, PUBLIC_NAME, startNginx, type Nginx } from './nginx.js';
import { open, ownSite } from './site.js';
import type { WatchedPage } from './watched-page.js';

const HAS_ETCDCTL = spawnSync('etcdctl', ['version']).status === 0;
const OPTIONS = { nodes: 1, environment: { DASHBOARD_HOSTS: PUBLIC_NAME } };
const BROWSER_OPTIONS = { ignoreHTTPSErrors: true };
const ROOT = { name: 'root', password: 'password of root' };
const [KEY, VALUE] = ['private-key', 'private-value'];
const FAILED_REQUEST = /Failed to load resource/;

/** The first does not pass the header Host on, and the path of the second does not end with a slash. */
const WRONG_LOCATIONS = `
  location /bare/ { proxy_pass http://127.0.0.1:8080/; }
  location /no-slash { proxy_pass http://127.0.0.1:8080/; }`;

const PUBLIC_PATHS = ['', 'api/about', 'livez', 'readyz', 'healthz', 'metrics'];

export function testNginx(): void {
  needs('nginx and etcd-client', HAS_NGINX && HAS_ETCDCTL)('behind nginx', () => {
    test('the printed configuration serves a browser and both clients, and no stranger', async () => {
      const site = await ownSite(OPTIONS);
      const nginx = await startNginx(site);
      const direct = await site.connect();
      await direct.put(KEY, VALUE);
      const watched = await open(`${nginx.origin}/relevo#key=${KEY}`, BROWSER_OPTIONS);
      const node = site.cluster.node('ada').id;
      await givesNoData(watched, node, '');

      await direct.auth.enable(ROOT.password);
      const { token: login = '' } = await site.connect(undefined, { user: ROOT });
      await givesNoData(watched, node, login);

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

    test('without a token, the page says that a reverse proxy needs one', async () => {
      const { origin } = await startNginx(await ownCluster(OPTIONS), WRONG_LOCATIONS);
      const watched = await open(`${origin}/relevo/`, BROWSER_OPTIONS);
      const advice = watched.page.getByText('It needs one behind a reverse proxy');
      await advice.waitFor();
      await watched.page.goto(`${origin}/bare/`);
      await advice.waitFor();
      await watched.end(FAILED_REQUEST);
    });
  });
}

/** Requests each path of the HTTP port without the dashboard's token. `login` is a user's token, or empty. */
async function givesNoData({ page }: WatchedPage, node: number, login: string): Promise<void> {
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
