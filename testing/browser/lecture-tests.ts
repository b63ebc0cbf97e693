/** What a teacher uses: the presentation mode, elections step by step, and custom lessons. */
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { temporaryDirectory } from '../end-to-end/fixture.js';
import { ROOT } from '../repository/tree.js';
import { fullSizeTest, live, open, ownSite, sharedSite } from './site.js';

/** The height of text that the last row of a lecture hall can read on a screen of 1080 px, in px. */
const READABLE_PX = 22;

export function testLecture(): void {
  fullSizeTest(
    'in a presentation at 1920 x 1080 the last row can read the nodes, their logs and the narration',
    async () => {
      const viewport = { width: 1_920, height: 1_080 };
      const watched = await live(await sharedSite(), { viewport });
      await watched.leader();
      await watched.press('set');
      await watched.page.getByText(/Saved .* The leader \S+ answered/).waitFor();
      await watched.page.keyboard.press('p');
      for (const text of [
        '.ring .name',
        '.logs td.entry span',
        '.narration li',
        '.key-form input',
      ]) {
        const { height = 0 } = (await watched.page.locator(text).first().boundingBox()) ?? {};
        expect(height).toBeGreaterThanOrEqual(READABLE_PX);
      }
      expect(await watched.page.locator('.states, .matrix, .feed').count()).toBe(0);
      expect(await watched.violations()).toEqual([]);
      await watched.press('end presentation');
      await watched.page.locator('.states').waitFor();
      await watched.end();
    },
  );

  fullSizeTest(
    'stepped back through a failover, with the candidate and the answers of the voters',
    async () => {
      const watched = await live();
      const { page } = watched;
      const killed = await watched.leader();
      await watched.row(killed).click();
      await watched.press('kill');
      await watched.sees(killed, 'down');
      await watched.leader();
      await page.getByText(`${killed} → `).waitFor();
      const candidate = page.locator('.ring .node.candidate');
      for (let steps = 0; (await candidate.count()) === 0; steps += 1) {
        expect(steps).toBeLessThan(100);
        await page.keyboard.press('ArrowLeft');
      }
      await watched.sees(killed, 'down');
      expect(await page.locator('.ring .answer').count()).toBeGreaterThan(0);
      await watched.press('elections');
      expect(await page.locator('.feed li.action, .feed li.call').count()).toBe(0);
      const first = page.locator('.feed li').last().getByRole('button');
      const moment = await first.innerText();
      await first.click();
      expect(await page.locator('.moment').innerText()).toBe(moment);
      await page.keyboard.press('l');
      await watched.press('start');
      await watched.sees(killed, 'follower');
      await watched.end();
    },
  );

  test('a click on a line cuts it', async () => {
    const watched = await live();
    const { page } = watched;
    await watched.leader();
    const line = page.locator('.link-reach').first();
    // No other element covers its middle.
    await line.click();
    await page.locator('.link.cut').nth(1).waitFor({ state: 'attached' });
    await line.click();
    await page.locator('.link.cut').first().waitFor({ state: 'detached' });
    await watched.end();
  });

  fullSizeTest('a write to an isolated leader is in its log, not committed', async () => {
    // An isolated leader steps down after an election timeout, and two clicks can take seconds on a busy host.
    const watched = await live(await ownSite({ electionTimeout: '15000-18000ms' }));
    const { page } = watched;
    const leader = await watched.leader();
    await watched.row(leader).click();
    await page.getByLabel('value').fill('no');
    await page.getByLabel(`send directly to ${leader}`).check();
    await watched.press('isolate');
    await watched.press('set');
    const own = page.locator('.logs tbody tr').filter({ hasText: leader });
    await own.locator('td.entry.open', { hasText: '=no' }).waitFor();
    await watched.press('remove all faults');
    await own.locator('td.entry.open').first().waitFor({ state: 'detached' });
    await watched.end();
  });
}

const LESSON = `# My lesson
It is short.

    cluster ada, bob, cy
    draw logs

## first: The first write
The cluster writes a key.
> All nodes have it.

    until leader
    set x 1
    until converged
`;

export function testOwnLessons(): void {
  fullSizeTest('a lesson is dropped as a file and opened by a link', async () => {
    const watched = await live();
    await watched.page.evaluate(`
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([${JSON.stringify(LESSON)}], 'mine.md'));
      dispatchEvent(new DragEvent('drop', { dataTransfer, cancelable: true }));
    `);
    await watched.hurry();
    await watched.page.getByText('All nodes have it.').waitFor();
    await watched.press('link to this lesson');
    await watched.page.getByText('the link to this lesson is copied').waitFor();
    const other = await open(watched.page.url());
    await other.page.getByText('All nodes have it.').waitFor();
    await other.end();
    await watched.end();
  });

  fullSizeTest(
    'one file: opened from the disk, it shows a failover, and opens its own links',
    async () => {
      const folder = temporaryDirectory();
      execFileSync(process.execPath, ['dashboard/standalone.js', '--out', folder], { cwd: ROOT });
      const watched = await open(`file://${folder}/index.html`);
      await watched.press('Cluster');
      await watched.page.getByText('all properties hold').waitFor();
      await watched.hurry();
      await watched.press('Kill the leader');
      await watched.page.getByText('a majority had elected').waitFor();
      await watched.page.keyboard.press('Space');
      await watched.press('link');
      await watched.page.getByText(/link copied/).waitFor();
      const other = await open(watched.page.url());
      await other.page.getByText('all properties hold').waitFor();
      await other.end();
      await watched.end();
    },
  );

  fullSizeTest('the link of a failed exercise plays its counter-example', async () => {
    const folder = temporaryDirectory();
    const main = join(ROOT, 'dist/tools/exercises/main.js');
    const { stdout } = spawnSync(process.execPath, [main, 'majority', '--json', '--out', folder]);
    const { link } = JSON.parse(String(stdout)) as { link: string };
    const watched = await open(link);
    await watched.page.getByText('Safety is violated').first().waitFor();
    await watched.page.getByText(/Your rule fails here/).waitFor();
    await watched.end();
  });
}
