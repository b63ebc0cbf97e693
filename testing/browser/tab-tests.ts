/** Many tabs of one browser, which share its six connections to the proxy. */
import { openData, otherClient, shows, valueOf } from './data-page.js';
import { fullSizeTest, sharedSite } from './site.js';

const TABS = 10;

export function testTabs(): void {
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
}
