/** The data browser, in front of Relevo's own nodes. */
import { until } from '../end-to-end/temporary.js';
import { fullSizeTest, IS_FULL_SIZE } from '../jest/size.js';
import { openData, otherClient, shows, valueOf } from './data-page.js';
import { fill, KUBERNETES } from './data-sets.js';
import { expectBrowsing, expectRightsEnforced } from './data-steps.js';
import { keepsADeadline } from './editor-steps.js';
import { needsChromium, ownSite, sharedSite } from './site.js';
import { hidesValuesInLogsAndFiles, readsOnlyVisibleValues } from './team-steps.js';

const MIB = 1_024 * 1_024;

const MANY_KEYS = IS_FULL_SIZE ? 1_000_000 : 3_000;

const TABS = 10;

needsChromium('the dashboard', () => {
  describe('data', () => {
    test('pages, search, edits that collide, history, locks, and hostile bytes', async () => {
      const site = await sharedSite();
      await (await site.connect()).delete({ all: true });
      await expectBrowsing(site);
    }, 300_000);

    test('the rights of a user', async () => expectRightsEnforced(await ownSite({ nodes: 1 })));

    test('a read-only cluster lists a key whose time has ended, and marks it', async () => {
      const site = await ownSite({ nodes: 1 });
      const relevo = await site.connect();
      await relevo.put('token', 'secret', { ttl: 2 });
      await relevo.cluster.setReadOnly(true);
      const isDue = async () =>
        (await fetch(`http://${site.endpoints[0]}/v1/kv/token`)).status === 503;
      await until('the token is due', isDue);
      const watched = await openData(site);
      const row = watched.page.locator('.tree-row.key');
      await shows(row, 'ended');
      expect(await row.getByRole('button').allTextContents()).toEqual(['token']);
      await watched.press('token');
      await shows(valueOf(watched), 'secret');

      // The form refuses by itself, because the proxy would hold the write.
      await watched.page.getByText('Nothing is written').waitFor();
      for (const name of ['Cluster', 'set']) await watched.press(name);
      await shows(watched.page.locator('.key-form output'), /^The cluster is read-only\.$/);
      await watched.end(/503/);
    });

    test(`with ${MANY_KEYS} keys and values of 1 MiB, it reads and draws only what it shows`, async () => {
      const site = await (IS_FULL_SIZE ? ownSite({}) : sharedSite());
      const relevo = await site.connect();
      const small = (at: number) => [KUBERNETES.pairAt(at)[0], 'k8s\0'] as const;
      await fill(relevo, { ...KUBERNETES, count: MANY_KEYS, pairAt: small });
      for (const name of 'abcd') await relevo.put(`large/${name}`, Buffer.alloc(MIB, `${name}\0`));
      const watched = await openData(site);
      let bytes = 0;
      watched.page.on('response', (response) => {
        if (response.url().includes('/v3/'))
          void response.body().then(
            ({ length }) => (bytes += length),
            () => 0,
          );
      });
      for (const name of [/^large\//, /^\/registry\//, ...KUBERNETES.path, 'a']) {
        await watched.press(name);
        if (String(name).includes('payment')) await watched.press(/^\/registry\//);
      }
      await shows(valueOf(watched), '61 00 61 00');
      // The page must not read more while it is idle.
      await watched.page.waitForTimeout(3_000);
      const elements = await watched.page.locator('main *').count();
      expect(bytes).toBeLessThan(2.5 * MIB);
      expect(elements).toBeLessThan(500);
      await readsOnlyVisibleValues(watched, relevo);
      await keepsADeadline(watched, otherClient(site), 'session/100');
      await hidesValuesInLogsAndFiles(watched, relevo);
      await watched.end();
    }, 900_000);
  });

  // Many tabs of one browser, which share its six connections to the proxy.
  describe('tabs', () => {
    fullSizeTest('ten tabs follow a quiet prefix, and a save reaches them all', async () => {
      const site = await sharedSite();
      await otherClient(site).put('tabs', 'old');
      const watched = await openData(site);
      const context = watched.page.context();
      for (let count = 1; count < TABS; count += 1) {
        const tab = await context.newPage();
        await tab.goto(`${site.origin}/#token=${site.token}`);
        await tab.getByRole('heading', { name: 'live' }).waitFor();
        for (const name of ['Data', 'Changes'])
          await tab.getByRole('button', { name, exact: true }).dispatchEvent('click');
        await tab.getByLabel('prefix').fill('tabs');
      }
      const others = context.pages().slice(1);
      for (const tab of others) await shows(tab.locator('.changes .record'), '1 key created');

      await watched.page.getByLabel('search keys').fill('tabs');
      await watched.press('tabs');
      await watched.press('edit');
      await watched.page.locator('.editor textarea').fill('new');
      await watched.press('save');
      await shows(valueOf(watched), 'new');
      for (const tab of others) await shows(tab.locator('.changes .record'), '1 key changed');
      await watched.end();
    });
  });
});
