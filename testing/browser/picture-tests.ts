/** The picture shows the four parts of the router, and can be read. */
import type { Locator } from 'playwright-core';
import { Relevo } from '#services/client/index.js';
import { untilLive } from '../end-to-end/fixture.js';
import { fullSizeTest, live, ownSite, playground, sharedSite } from './site.js';
import type { WatchedPage } from './watched-page.js';

const LABEL_PX_MIN = 12;
/** A phone, and what a browser leaves of a laptop's 1366 x 768. */
const SCREENS = [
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
  for (const { ring, ...size } of SCREENS) {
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
async function showRouterParts(watched: WatchedPage): Promise<void> {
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

export function testPicture(): void {
  test('the routes, the health and the queue, with labels of 12 px', async () => {
    const { cluster } = await sharedSite();
    // A new proxy has counted no reads.
    await cluster.kill('proxy');
    await showRouterParts(await live());
  });

  fullSizeTest('the same in the playground', async () => showRouterParts(await playground()));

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
}
