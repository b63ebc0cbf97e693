/** What a teacher uses: the presentation mode, elections step by step, and custom lessons. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { ended, live, withPlace, type Check, type Place } from './check.js';
import { WatchedPage } from './watched-page.js';

/** The height of text that the last row of a lecture hall can read on a screen of 1080 px, in px. */
const READABLE_PX = 22;

const presents: Check = {
  name: 'presentation: at 1920 x 1080 the last row can read the nodes, their logs and the last event',
  async run({ browser, origin, token }) {
    const viewport = { width: 1_920, height: 1_080 };
    const watched = await WatchedPage.open(browser, `${origin}/#token=${token}`, { viewport });
    await watched.leader();
    await watched.press('set');
    await watched.page.getByText(/revision \d+ by/).waitFor();
    await watched.page.keyboard.press('p');
    const heights: string[] = [];
    for (const text of [
      '.ring .name',
      '.logs td.entry span',
      '.newest-events p',
      '.key-form input',
    ]) {
      const { height = 0 } = (await watched.page.locator(text).first().boundingBox()) ?? {};
      assert.ok(height >= READABLE_PX, `${text} is ${height.toFixed(0)} px high`);
      heights.push(height.toFixed(0));
    }
    assert.equal(await watched.page.locator('.states, .matrix, .feed').count(), 0);
    assert.deepEqual(await watched.violations(), []);
    await watched.press('end presentation');
    await watched.page.locator('.states').waitFor();
    await ended(watched);
    return `${heights.join(', ')} px high`;
  },
};

const showsElections: Check = {
  name: 'live: stepped back through a failover, with the candidate and the answers of the voters',
  async run(place) {
    const watched = await live(place);
    const { page } = watched;
    const killed = await watched.leader();
    await watched.row(killed).click();
    await watched.press('kill');
    await watched.sees(killed, 'down');
    await watched.leader();
    await page.getByText(`${killed} closed its connection`).waitFor();
    await page.getByText('adapts to the network').waitFor();
    const candidate = page.locator('.ring .node.candidate');
    for (let steps = 0; (await candidate.count()) === 0; steps += 1) {
      assert.ok(steps < 100, 'there was no candidate');
      await page.keyboard.press('ArrowLeft');
    }
    await watched.sees(killed, 'down');
    assert.ok((await page.locator('.ring .answer').count()) > 0, 'no answer to the candidate');
    await watched.press('elections');
    assert.equal(await page.locator('.feed li.action, .feed li.call').count(), 0);
    const first = page.locator('.feed li').last().getByRole('button');
    const moment = await first.innerText();
    await first.click();
    assert.equal(await page.locator('.moment').innerText(), moment);
    await page.keyboard.press('l');
    await watched.press('start');
    await watched.sees(killed, 'follower');
    await ended(watched);
    return undefined;
  },
};

const cutsALine: Check = {
  name: 'live: a click on a line cuts it; a write to an isolated leader is in its log, not committed',
  async run(place) {
    const watched = await live(place);
    const { page } = watched;
    await watched.leader();
    const line = page.locator('.link-reach').first();
    // No other element covers its middle.
    await line.click();
    await page.locator('.link.cut').nth(1).waitFor({ state: 'attached' });
    await line.click();
    await page.locator('.link.cut').first().waitFor({ state: 'detached' });
    await ended(watched);
    // An isolated leader steps down after an election timeout, and two clicks can take seconds on a busy host.
    const environment = { ELECTION_TIMEOUT: '15000-18000ms' };
    return withPlace(place.browser, writeToIsolatedLeader, { environment });
  },
};

async function writeToIsolatedLeader(place: Place): Promise<undefined> {
  const watched = await live(place);
  const { page } = watched;
  const leader = await watched.leader();
  await watched.row(leader).click();
  await page.getByLabel('value').fill('no');
  await watched.press('isolate');
  await watched.press('set');
  const own = page.locator('.logs tbody tr').filter({ hasText: leader });
  await own.locator('td.entry.open', { hasText: '=no' }).waitFor();
  await watched.press('remove all faults');
  await own.locator('td.entry.open').first().waitFor({ state: 'detached' });
  await ended(watched);
  return undefined;
}

const LESSON = `# My lesson
It is short.

    cluster ada, bob, cy

## first: The first write
The cluster writes a key.
> All nodes have it.

    until leader
    set x 1
    until converged
`;

const takesLessons: Check = {
  name: 'lessons: a custom one is dropped as a file and opened by a link, and is ticked when the picture shows it',
  async run(place) {
    const watched = await live(place);
    await watched.page.evaluate(`
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([${JSON.stringify(LESSON)}], 'mine.md'));
      dispatchEvent(new DragEvent('drop', { dataTransfer, cancelable: true }));
    `);
    const ticks = watched.page.locator('.progress');
    await ticks.locator('.awaited').nth(2).waitFor();
    assert.equal(await ticks.locator('.held').count(), 0, 'ticked before it was shown');
    await watched.hurry();
    await ticks.locator('.held').nth(2).waitFor();
    await watched.press('link to this lesson');
    await watched.page.getByText('the link to this lesson is copied').waitFor();
    const other = await WatchedPage.open(place.browser, watched.page.url());
    await other.page.getByText('All nodes have it.').waitFor();
    await ended(other);
    await ended(watched);
    return undefined;
  },
};

const needsNoServer: Check = {
  name: 'one file: opened from the disk, it plays the demo, and opens its own links',
  async run({ browser }) {
    const folder = mkdtempSync(join(tmpdir(), 'relevo-playground-'));
    const root = fileURLToPath(new URL('../../../', import.meta.url));
    try {
      execFileSync(process.execPath, ['dashboard/standalone.js', '--out', folder], { cwd: root });
      const watched = await WatchedPage.open(browser, `file://${folder}/index.html`);
      await watched.page.getByText('1/5').waitFor();
      await watched.hurry();
      await watched.page.getByText('2/5').waitFor();
      await watched.press('end demo');
      await watched.press('link');
      await watched.page.getByText(/link copied/).waitFor();
      const other = await WatchedPage.open(browser, watched.page.url());
      await other.page.getByText('all properties hold').waitFor();
      await ended(other);
      await ended(watched);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
    return undefined;
  },
};

const playsCounterExample: Check = {
  name: 'the link of a failed exercise plays its counter-example',
  async run({ browser }) {
    const folder = mkdtempSync(join(tmpdir(), 'relevo-exercise-'));
    const main = fileURLToPath(new URL('../../tools/exercises/main.js', import.meta.url));
    try {
      const { stdout } = spawnSync(process.execPath, [main, 'majority', '--json', '--out', folder]);
      const { link } = JSON.parse(String(stdout)) as { link: string };
      const watched = await WatchedPage.open(browser, link);
      await watched.page
        .getByText(/^violated property:/)
        .first()
        .waitFor({ timeout: 60_000 });
      await watched.page.getByText(/Your rule fails here/).waitFor();
      await ended(watched);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
    return undefined;
  },
};

export const LECTURE_CHECKS: readonly Check[] = [
  presents,
  showsElections,
  cutsALine,
  takesLessons,
  needsNoServer,
  playsCounterExample,
];
