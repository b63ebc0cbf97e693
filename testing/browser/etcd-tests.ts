/** The dashboard of a proxy in front of a real etcd cluster. */
import { answers, EtcdCluster } from '../bench/etcd/etcd-cluster.js';
import { EtcdConnection } from '../bench/etcd/etcd-connection.js';
import { proxyFor } from '../bench/etcd/etcd-proxy.js';
import { afterTest, temporaryDirectory, until } from '../end-to-end/fixture.js';
import { needs } from '../jest/needs.js';
import { browses, keepsToRights } from './data-tests.js';
import { fullSizeTest, open } from './site.js';
import type { WatchedPage } from './watched-page.js';

const VERSION = EtcdCluster.installed();

export function testEtcd(): void {
  needs('etcd-server', VERSION !== null)('in front of etcd', () => {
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
      await browses(site);
      await keepsToRights(site);
    });
  });
}

async function startEtcdAndProxy(settings: Readonly<Record<string, string>>) {
  const etcd = await EtcdCluster.start(temporaryDirectory(), VERSION ?? '');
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
