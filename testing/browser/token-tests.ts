/** The dashboard of a proxy that refuses its viewer. */
import { readFileSync } from 'node:fs';
import { ownCluster } from '../end-to-end/fixture.js';
import { live, open } from './site.js';

const [FIRST, SECOND] = ['the-first-token-of-the-proxy', 'the-second-token-of-the-proxy'];
const FAILED_REQUEST = /Failed to load resource/;

export function testToken(): void {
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
    await page.getByText('it has no token yet').waitFor();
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
    expect(log).toMatch(/locked: set DASHBOARD_TOKEN.*asks for the value of DASHBOARD_TOKEN/s);
    for (const token of [FIRST, SECOND]) expect(log).not.toContain(token);
    await watched.end(FAILED_REQUEST);
  });

  test('another refusal shows its reason, and not a dead proxy', async () => {
    const watched = await live();
    const { page } = watched;
    const body = 'your rights are unknown';
    await page.route('**/api/state*', (route) => route.fulfill({ status: 503, body }));
    await page.reload();
    await page.getByText(body).waitFor();
    await page.getByText('Its state is unknown').waitFor();
    expect(await page.getByText('does not answer').count()).toBe(0);
    await watched.end(FAILED_REQUEST);
  });
}
