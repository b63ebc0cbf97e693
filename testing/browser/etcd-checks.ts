/** The dashboard of a proxy in front of a real etcd cluster. */
import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { answers, EtcdCluster } from '../../tools/bench/etcd/etcd-cluster.js';
import { EtcdConnection } from '../../tools/bench/etcd/etcd-connection.js';
import { proxyFor } from '../../tools/bench/etcd/etcd-proxy.js';
import { ended, type Check } from './check.js';
import { browses, keepsToRights } from './data-checks.js';
import { WatchedPage } from './watched-page.js';

const showsEtcd: Check = {
  name: 'in front of etcd: only what the proxy knows, a failover, and a write that waits',
  async run({ browser }) {
    const version = EtcdCluster.installed();
    if (version === null) return 'NOT RUN: etcd is not installed: apt-get install etcd-server';
    const etcd = await EtcdCluster.start(tmpdir(), version);
    const { address, httpPort, process } = await proxyFor(etcd, 'proxy');
    try {
      await process.start();
      while (!process.died && !(await answers(address))) await pause(50);
      const watched = await WatchedPage.open(browser, `http://127.0.0.1:${httpPort}/`);
      await seesOnlyWhatIsKnown(watched);
      await seesFailures(watched, etcd, address);
      await ended(watched);
      return `etcd ${version}`;
    } finally {
      await process.stop();
      await etcd.stop();
    }
  },
};

async function seesOnlyWhatIsKnown(watched: WatchedPage): Promise<void> {
  const { page } = watched;
  const texts = (selector: string): Promise<string[]> => page.locator(selector).allTextContents();
  await page.getByText('3 of 3 healthy').waitFor();
  for (const name of ['m0', 'm1', 'm2']) await watched.sees(name, /leader|follower/);
  assert.deepEqual(await texts('.states thead th'), [
    'node',
    'role',
    'term',
    'committed',
    'applied',
  ]);
  await watched.row('m0').click();
  assert.doesNotMatch(
    await page.locator('body').innerText(),
    /properties|violation|checked|copy into|kill|Logs|Links/i,
  );
  assert.deepEqual(await watched.violations(), []);
  await watched.press('Metrics');
  await page.locator('.metrics').waitFor();
  assert.deepEqual(await texts('figcaption b'), [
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
  await page.getByText(`${first} closed its connection, ${second} won term`).waitFor();
  await page.getByText('one more failure stops writes').waitFor();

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

const browsesEtcd: Check = {
  name: 'in front of etcd: the data browser, with the rights of a user',
  async run({ browser }) {
    const version = EtcdCluster.installed();
    if (version === null) return 'NOT RUN: etcd is not installed: apt-get install etcd-server';
    const etcd = await EtcdCluster.start(tmpdir(), version);
    const token = 'a-token-of-the-page-that-is-long-enough';
    const settings = { CONTROL: 'true', DASHBOARD_TOKEN: token, BACKEND_USER: 'root:secret' };
    const { address, httpPort, process } = await proxyFor(etcd, 'proxy', settings);
    try {
      await process.start();
      while (!process.died && !(await answers(address))) await pause(50);
      const site = { browser, token, origin: `http://127.0.0.1:${httpPort}`, endpoints: [address] };
      await browses(site);
      await keepsToRights(site);
      return `etcd ${version}`;
    } finally {
      await process.stop();
      await etcd.stop();
    }
  },
};

export const ETCD_CHECKS: readonly Check[] = [showsEtcd, browsesEtcd];
