/** The views of the dashboard can be read on screens of each size. */
import { join } from 'node:path';
import process from 'node:process';
import type { Locator } from 'playwright-core';
import { Relevo } from '#library/index.js';
import { untilLive } from '../end-to-end/fixture.js';
import { fullSizeTest, IS_FULL_SIZE } from '../jest/size.js';
import { fill, KUBERNETES, LESSON_KEYS, SERVICES } from './data-sets.js';
import { live, needsChromium, ownSite, playground, sharedSite } from './site.js';
import type { WatchedPage } from './watched-page.js';

const LABEL_PX_MIN = 12;
/** A phone, and what a browser leaves of a laptop's 1366 x 768. */
const PICTURE_SCREENS = [
  { width: 390, height: 1_000, ring: '.ring:not(.wide)' },
  { width: 1_366, height: 683, ring: '.ring.wide' },
];

/** Runs in the browser. Lists the labels that are too small as rendered, leave their frame, or cover another one. */
const UNREADABLE = `[...document.querySelectorAll('.ring :is(.proxy, .node) text:not(.icon)')]
  .filter((label) => label.textContent !== '').flatMap((label, _, all) => {
  const px = parseFloat(getComputedStyle(label).fontSize) * label.getScreenCTM().a;
  const box = label.getBoundingClientRect();
  const frame = (label.closest('g:has(> rect.box)')?.querySelector('rect.box:last-of-type') ?? label.closest('.ring')).getBoundingClientRect();
  const covers = (other) => Math.min(box.right, other.right) - Math.max(box.left, other.left) > 2 &&
    Math.min(box.bottom, other.bottom) - Math.max(box.top, other.top) > 3;
  return [
    px < ${LABEL_PX_MIN} && 'has ' + px + ' px',
    (box.left < frame.left || box.right > frame.right || box.top < frame.top || box.bottom > frame.bottom) && 'is outside',
    all.some((other) => other !== label && covers(other.getBoundingClientRect())) && 'covers a label',
  ].filter(Boolean).map((problem) => label.textContent + ' ' + problem);
})`;

async function expectReadable(watched: WatchedPage): Promise<void> {
  for (const { ring, ...size } of PICTURE_SCREENS) {
    await watched.resize(size);
    await watched.page.locator(`${ring} .backend`).first().waitFor();
    expect([size, await watched.page.evaluate(UNREADABLE)]).toEqual([size, []]);
  }
}

const rowOf = ({ page }: WatchedPage, node: string): Locator =>
  page.locator('.backend').filter({ has: page.getByText(node, { exact: true }) });

/**
 * The name of the node that gets the writes, if the table shows it as leader. One query, because the leader
 * may change between two.
 */
const LEADER_WITH_WRITES =
  '//*[@class="backend"][*[contains(@class, "writes used")]]/*[. = //tr[contains(@class, "leader")]/th/b]';

/** Waits until this many nodes get reads, and each has answered `reads` of them. */
function seesReads({ page }: WatchedPage, nodes: number, reads: number): Promise<void> {
  return page
    .locator('.count.reads.used')
    .getByText(String(reads), { exact: true })
    .nth(nodes - 1)
    .waitFor();
}

/** Three nodes lose their majority, so the queue stays full however slow this machine is. */
async function expectRouterParts(watched: WatchedPage): Promise<void> {
  const { page } = watched;
  await watched.leader();
  await seesReads(watched, 2, 0);
  // After a stall of this machine the proxy may skip a follower, so the counts need not be equal.
  const unread = page.locator('.count.reads.used').getByText('0', { exact: true });
  for (let reads = 0; (await unread.count()) > 0; reads += 1) {
    expect(reads).toBeLessThan(100);
    await watched.press('get');
  }
  const leader = (await page.locator(LEADER_WITH_WRITES).textContent()) ?? '';
  const followers = page.locator('.states tr.follower th b').filter({ hasNotText: leader });
  const follower = await followers.first().innerText();
  for (const node of [leader, follower]) {
    await watched.row(node).click();
    await watched.press('kill');
    await rowOf(watched, node).getByText('unreachable').waitFor();
  }
  await page.locator('.route .writes').waitFor({ state: 'detached' });
  await page.keyboard.press('Escape');
  await watched.press('set');
  await page.locator('.queue .waiting').first().waitFor();
  await watched.row(follower).click();
  await watched.press('start');
  await page.getByText(/last wait: .* \([1-9]/).waitFor();
  await page.getByText('0 waiting').waitFor();
  await page.locator(LEADER_WITH_WRITES).waitFor();
  await expectReadable(watched);
  // The check finds labels that are too small.
  await page.evaluate("document.querySelector('.ring').style.width = '80%'");
  expect(String(await page.evaluate(UNREADABLE))).toMatch(/ px/);
  await watched.end();
}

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

needsChromium('the dashboard', () => {
  // The picture shows the four parts of the router, and can be read.
  describe('picture', () => {
    test('the routes, the health and the queue, with labels of 12 px', async () => {
      const { cluster } = await sharedSite();
      // A new proxy has counted no reads.
      await cluster.kill('proxy');
      await expectRouterParts(await live());
    });

    fullSizeTest('the same in the playground', async () => expectRouterParts(await playground()));

    for (const nodes of [1, 5]) {
      fullSizeTest(`each of two proxies shows its own counts, with ${nodes} nodes`, async () => {
        const site = await ownSite({ nodes, proxies: 2, timers: 'shipped' });
        const { cluster } = site;
        const [, second] = cluster.proxies;
        // The fixture has read the members through one of the proxies. A new proxy has counted no reads.
        await cluster.kill('proxy');
        await cluster.start('proxy');
        await untilLive(cluster, 'proxy');

        const relevo = await Relevo.connect(site.endpoints.slice(1));
        for (const key of ['config/database/url', 'locks/nightly', 'x']) {
          await relevo.put(key, 'a value');
          await relevo.get(key);
        }
        await relevo.close();
        const idle = await live(site);
        await seesReads(idle, Math.max(1, nodes - 1), 0);
        await idle.showDetails();
        await idle.page.getByText('adapts to the network').waitFor();
        await idle.end();
        const used = await live({ ...site, origin: `http://127.0.0.1:${second?.httpPort ?? 0}` });
        await used.page.locator('.count.reads').getByText(/[1-9]/).first().waitFor();
        await used.leader();
        await expectReadable(used);
        await used.end();
      });
    }

    for (const language of ['Español', 'Français']) {
      fullSizeTest(`seven nodes, in ${language}`, async () => {
        const watched = await live();
        for (const name of ['Lessons', language, /^7 n/]) await watched.press(name);
        await watched.hurry();
        await seesReads(watched, 6, 0);
        await expectReadable(watched);
        await watched.end();
      });
    }
  });

  // Each view with realistic data, at three widths. With PAGE_PICTURES=FOLDER, it saves a picture of each.
  describe('layout', () => {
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
  });
});
