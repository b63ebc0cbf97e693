/** Each view with realistic data, at three widths, light and dark. With PAGE_PICTURES=FOLDER, it saves a picture of each. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import process from 'node:process';
import { Relevo } from '../../services/client/index.js';
import { ended, live, withPlace, type Check, type Place } from './check.js';
import { fill, KUBERNETES, LESSON_KEYS, SERVICES, type DataSet } from './data-sets.js';
import type { WatchedPage } from './watched-page.js';

const SCREENS = [
  { width: 390, height: 844 },
  { width: 1_280, height: 800 },
  { width: 1_920, height: 1_080 },
];
/** For the page to follow a new size. */
const SETTLE_MS = 300;

/** Returns what is wrong with the open view. */
async function inspect(watched: WatchedPage, name: string): Promise<readonly string[]> {
  const { page } = watched;
  const folder = process.env['PAGE_PICTURES'];
  const problems: string[] = [];
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' });
    for (const screen of SCREENS) {
      await page.setViewportSize(screen);
      await page.waitForTimeout(SETTLE_MS);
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

async function showAll(place: Place, data: DataSet): Promise<undefined> {
  const relevo = await Relevo.connect(place.endpoints);
  await fill(relevo, data);
  await relevo.lease.grant(600);
  const watched = await live(place);
  const problems: string[] = [];
  const look = async (view: string): Promise<void> => {
    problems.push(...(await inspect(watched, `${data.name}-${view}`)));
  };
  const first = await watched.leader();
  await watched.row(first).click();
  await watched.press('kill');
  await watched.page.getByText('won term').waitFor();
  for (let at = 0; at < 12; at += 1) await relevo.put(...data.pairAt(at % data.count));
  await relevo.close();
  await look('cluster');
  await watched.press('Metrics');
  await look('metrics');
  await watched.press('Data');
  for (const name of data.path.slice(0, -1)) await watched.press(name);
  await look('tree');
  await watched.press(data.path.at(-1) ?? '');
  await watched.page.locator('.history li').first().waitFor();
  await look('key');
  if (data === SERVICES) {
    for (const view of ['edit', 'Leases', 'Members', 'Replicas', 'Files', 'Lessons']) {
      await watched.press(view);
      await look(view.toLowerCase());
    }
    await watched.press('Français');
    await watched.page.locator('.lesson-list button').nth(5).click();
    await watched.hurry();
    await watched.leader();
    await look('lesson');
  }
  assert.deepEqual(problems, []);
  await watched.page.evaluate(
    "document.querySelector('h1').style.cssText = 'width: 2em; overflow: hidden'",
  );
  assert.match((await watched.overflows()).join(), /H1/, 'a text that is cut off is not found');
  await ended(watched);
  return undefined;
}

export const LAYOUT_CHECKS: readonly Check[] = [LESSON_KEYS, SERVICES, KUBERNETES].map((data) => ({
  name: `layout with ${data.count} keys (${data.name}): nothing is cut off, and axe finds no violation`,
  run: ({ browser }) => withPlace(browser, (place) => showAll(place, data)),
}));
