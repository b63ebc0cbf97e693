/** Each view with realistic data, at three widths. With PAGE_PICTURES=FOLDER, it saves a picture of each. */
import { join } from 'node:path';
import process from 'node:process';
import { IS_FULL_SIZE } from '../jest/size.js';
import { fill, KUBERNETES, LESSON_KEYS, SERVICES } from './data-sets.js';
import { live, ownSite, sharedSite } from './site.js';
import type { WatchedPage } from './watched-page.js';

const SCREENS = [
  { width: 390, height: 844 },
  { width: 1_280, height: 800 },
  { width: 1_920, height: 1_080 },
];
const COLOR_SCHEMES = IS_FULL_SIZE ? (['light', 'dark'] as const) : (['light'] as const);
const VIEWS_IN_CI = ['cluster', 'key'];
const DATA_SETS = IS_FULL_SIZE ? [SERVICES, LESSON_KEYS, KUBERNETES] : [SERVICES];

/** Returns what is wrong with the open view. */
async function inspect(watched: WatchedPage, name: string): Promise<readonly string[]> {
  const { page } = watched;
  const folder = process.env['PAGE_PICTURES'];
  const problems: string[] = [];
  for (const colorScheme of COLOR_SCHEMES) {
    await page.emulateMedia({ colorScheme });
    for (const screen of SCREENS) {
      await watched.resize(screen);
      const place = `${name}-${screen.width}-${colorScheme}`;
      const found = [
        ...(await watched.overflows()),
        ...(screen.width === 1_280 ? await watched.violations() : []),
      ];
      problems.push(...found.map((problem) => `${place}: ${problem}`));
      if (folder !== undefined)
        await page.screenshot({ path: join(folder, `${place}.png`), fullPage: true });
    }
  }
  return problems;
}

export function testLayout(): void {
  test.each(DATA_SETS)(
    'with $count keys ($name), nothing is cut off, and axe finds no violation',
    async (data) => {
      const site = await (data === KUBERNETES ? ownSite({}) : sharedSite());
      const relevo = await site.connect();
      await fill(relevo, data);
      await relevo.lease.grant(600);
      const watched = await live(site);
      const problems: string[] = [];
      const look = async (view: string): Promise<void> => {
        if (!IS_FULL_SIZE && !VIEWS_IN_CI.includes(view)) return;
        problems.push(...(await inspect(watched, `${data.name}-${view}`)));
      };
      const first = await watched.leader();
      await watched.row(first).click();
      await watched.press('kill');
      await watched.sees(first, 'down');
      await watched.leader();
      await watched.page.getByText('Last failover').waitFor();
      for (let at = 0; at < 12; at += 1) await relevo.put(...data.pairAt(at % data.count));
      await look('cluster');
      await watched.press('Details');
      await look('first');
      await watched.press('Metrics');
      await look('metrics');
      await watched.press('Data');
      for (const name of data.path.slice(0, -1)) await watched.press(name);
      await look('tree');
      await watched.press(data.path.at(-1) ?? '');
      await watched.page.locator('.history li').first().waitFor();
      await look('key');
      if (IS_FULL_SIZE && data === SERVICES) {
        for (const view of [
          'edit',
          'Leases',
          'Members',
          'Replicas',
          'Files',
          'show values',
          'Lessons',
        ]) {
          await watched.press(view);
          await look(view.toLowerCase());
        }
        await watched.press('Français');
        await watched.page.locator('.lesson-list button').nth(5).click();
        await watched.hurry();
        await watched.page.locator('.caption b').waitFor();
        await look('lesson');
      }
      expect(problems).toEqual([]);
      // The check finds a text that is cut off.
      await watched.page.evaluate(
        "document.querySelector('h1').style.cssText = 'max-width: 2em; white-space: nowrap; overflow: hidden'",
      );
      expect((await watched.overflows()).join()).toMatch(/H1/);
      await watched.end();
    },
    600_000,
  );
}
