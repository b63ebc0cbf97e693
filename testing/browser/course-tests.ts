/** The course for beginners: in the single file that needs no server, and in the dashboard of a real cluster. */
import { execFileSync } from 'node:child_process';
import type { Route } from 'playwright-core';
import { COURSE, LANGUAGES, listRuns } from '#simulator/scenarios/index.js';
import { parseLesson, readScenario } from '#tools/scenarios/files.js';
import { temporaryDirectory, until } from '../end-to-end/fixture.js';
import { ROOT } from '../repository/tree.js';
import { IS_FULL_SIZE } from '../jest/size.js';
import { OFF_SCREEN, SCREENS } from './lesson-tests.js';
import { live, open, sharedSite } from './site.js';
import type { WatchedPage } from './watched-page.js';

const WALK_TIMEOUT_MS = 600_000;
const LOG_ENTRIES = '.log-entry, .logs .entry';
const REAL_KEY = 'not-simulated';
const NOTICE = 'Simulated nodes and data';

/** Runs in the browser. Lists the texts of the diagram that cover another text, or are wider than their box. */
const UNREADABLE = `[...document.querySelectorAll('.diagram text')].filter((text, _, all) => {
  const a = text.getBoundingClientRect();
  const box = text.closest('.box')?.querySelector('.outline').getBoundingClientRect();
  return a.width > box?.width || all.some((other) => {
    const b = other.getBoundingClientRect();
    return other !== text && a.left < b.right && b.left < a.right && a.top + 2 < b.bottom && b.top + 2 < a.bottom;
  });
}).map((text) => text.textContent)`;

/** Runs in the browser. Lists the role, term, symbol and colour of each box and circle. */
const LOOKS = `[...document.querySelectorAll('.role-look')].map((node) => [
  /role-look (.* term-\\w+)/.exec(node.getAttribute('class'))[1],
  node.querySelector('.icon').textContent + getComputedStyle(node.querySelector('.head, .disc')).fill,
])`;

/** Runs in the browser. A message may be gone before the test looks for it. */
const NOTE_VOTES = `new MutationObserver(() => {
  if (document.querySelector('.flight.flight-vote')) document.body.dataset.sawVote = '';
}).observe(document.body, { subtree: true, childList: true })`;

/** What these captions say, and their scenarios cannot check. Each text is in the description of the picture. */
const FACTS: Readonly<Record<string, string>> = {
  'one-write not-yet': 'ada, leader, x=1',
  'one-write applied': 'ada, leader, x=2',
  'split-vote no-majority': 'bob, candidate, term 1, voted for Bob',
  'split-vote next-term': 'ada → bob: my vote',
  'happy-path written': 'proxy → ada: write x=1',
  'happy-path first-read': 'proxy → bob: read x',
  'happy-path second-read': 'proxy → cy: read x',
  'happy-path third-read': 'proxy → bob: read x',
  'follower-off cy-killed': 'Cy: unreachable',
  'follower-off second-read': 'proxy → bob: read x',
  'follower-off cy-back': 'Cy: healthy',
  'follower-off cy-reads': 'proxy → cy: read z',
  'leader-off queued': 'in the queue: 1',
  'leader-off taken-over': 'in the queue: 1',
  'leader-off released': 'in the queue: 0',
  'dashboard candidate': '1 waiting',
  'dashboard elected': 'ada down, bob leader, cy follower',
};

/** All steps that Next must lead through. */
const listSteps = () =>
  COURSE.flatMap((name) => {
    const { scenario, texts } = parseLesson(readScenario(name));
    const shown = scenario.steps.filter(({ picture }) => !picture.parts.includes('nothing'));
    return listRuns(scenario).flatMap(() => shown.map((step) => ({ ...step, name, texts })));
  });

function openFile(address: string): Promise<WatchedPage> {
  const folder = temporaryDirectory();
  execFileSync(process.execPath, ['dashboard/standalone.js', '--out', folder], { cwd: ROOT });
  return open(`file://${folder}/index.html${address}`);
}

/** Opens an address in the dashboard of a real cluster that has `REAL_KEY`. */
async function openBesideCluster(address: string): Promise<WatchedPage> {
  const site = await sharedSite();
  await (await site.connect()).put(REAL_KEY, '1');
  const watched = await live(site);
  await watched.page.getByRole('heading', { name: 'Relevo live' }).waitFor();
  await watched.page.goto(`${site.origin}/${address}`);
  return watched;
}

async function expectOwnCluster(watched: WatchedPage): Promise<void> {
  const { page } = watched;
  await page.getByRole('heading', { name: 'Relevo live' }).waitFor();
  await watched.press('Data');
  await page.getByRole('button', { name: REAL_KEY }).waitFor();
  await watched.press('Cluster');
  await page.locator('.headline').waitFor();
  expect(await page.getByText(NOTICE).count()).toBe(0);
  expect(new URL(page.url()).hash).toBe('');
}

export function testCourseBesideCluster(): void {
  test('it ends at that cluster, also after a reload, and does not advise npm start', async () => {
    const watched = await openBesideCluster('#lesson=dashboard&step=5');
    const { page } = watched;
    await page.locator('.caption').waitFor();
    await page.reload();
    await page.locator('.stage').getByText('simulated').waitFor();
    await watched.press('Next');
    await page.locator('.course-summary').waitFor();
    expect(await page.getByText('npm start').count()).toBe(0);
    for (const screen of SCREENS) {
      await watched.resize(screen);
      expect(await page.evaluate(OFF_SCREEN)).toEqual([]);
    }
    await watched.press('Open your cluster');
    await expectOwnCluster(watched);
    await page.reload();
    await expectOwnCluster(watched);
    await watched.end();
  });

  test('each way out of its middle leads to that cluster', async () => {
    const watched = await openBesideCluster('#lessons');
    for (const leave of [
      () => watched.press('leave the lesson'),
      () => watched.press('Lessons'),
      () => watched.press('previous'),
      () => watched.page.goBack(),
    ]) {
      await watched.press('Lessons');
      await watched.press('Start');
      await watched.page.locator('.caption').waitFor();
      await leave();
      await expectOwnCluster(watched);
    }
    await watched.end();
  });

  test('a late answer of the proxy does not end the next lesson', async () => {
    const watched = await openBesideCluster('#lesson=one-node');
    const { page } = watched;
    await page.locator('.caption').waitFor();
    const held: Route[] = [];
    await page.route('**/api/about', (route) => held.push(route));
    await watched.press('Lessons');
    await watched.press('The leader crashes');
    const answered = page.waitForEvent('requestfinished', (each) => each.url().endsWith('/about'));
    await until('the page asks for its cluster', () => held.length > 0);
    await held[0]?.continue();
    await answered;
    await page.locator('.caption').waitFor();
    await watched.press('Next');
    await page.getByText('No more heartbeats arrive').waitFor();
    expect(new URL(page.url()).hash).toContain('new-leader&step=2');
    await watched.end();
  });

  test('each view marks a simulated cluster that stays, also after a reload of its link', async () => {
    const watched = await openBesideCluster('#lesson=figure-8');
    const { page } = watched;
    await page.locator('.caption').waitFor();
    await watched.press('leave the lesson');
    for (const view of ['Data', 'Metrics', 'Cluster']) {
      await watched.press(view);
      await page.getByText(NOTICE).waitFor();
    }
    await watched.press('link');
    await page.getByText(/link copied/).waitFor();
    await page.reload();
    await page.getByText(NOTICE).waitFor();
    await watched.press('Open your cluster');
    await expectOwnCluster(watched);
    await watched.end();
  });
}

export function testCourse(): void {
  test.each(IS_FULL_SIZE ? LANGUAGES : (['en'] as const))(
    'Next alone leads to its end, and each step fits a laptop and a phone: %s',
    async (language) => {
      const watched = await openFile(language === 'en' ? '' : `#lessons&lang=${language}`);
      const { page } = watched;
      await page.locator('.course .accent').click();
      await watched.hurry();
      const problems: string[] = [];
      const looks = new Map<string, string>();
      const screens = [...SCREENS];
      for (const { name, id, picture, texts } of listSteps()) {
        const hasControls = picture.parts.includes('controls');
        const hasText = texts[language].steps.get(id)?.title ?? id;
        await page.locator(`.lesson[data-ended=${!hasControls}]`, { hasText }).waitFor();
        const found = await page.locator('.ill').allInnerTexts();
        // Each step begins with the screen that the last one has left, which saves time.
        for (const screen of screens.reverse()) {
          if (page.viewportSize()?.width !== screen.width) await watched.resize(screen);
          found.push(...(await page.evaluate<string[]>(`[...${OFF_SCREEN}, ...${UNREADABLE}]`)));
        }
        if ((await page.locator('.marked').count()) !== picture.marks.length)
          found.push('a mark is missing');
        if (picture.parts.includes('logs') && (await page.locator(LOG_ENTRIES).count()) === 0)
          found.push('no log');
        if (picture.arrows.length > 0 && (await page.locator('.arrow').count()) === 0)
          found.push('no arrow');
        for (const [role, look] of await page.evaluate<[string, string][]>(LOOKS)) {
          if ((looks.get(role) ?? look) !== look) found.push(`${role} has another look`);
          looks.set(role, look);
        }
        const fact = language === 'en' ? FACTS[`${name} ${id}`] : undefined;
        if (fact !== undefined)
          expect(await page.locator('.stage > svg').getAttribute('aria-label')).toContain(fact);
        problems.push(...found.map((problem) => `${name} ${id}: ${problem}`));
        await page.locator('.lesson .accent:enabled').dispatchEvent('click');
      }
      expect(problems).toEqual([]);
      expect(looks.get('candidate term-1')).toMatch(/^\?/);
      await page.locator('.lesson-list').first().waitFor();
      // The first tab is Cluster. It shows a playground, and not the last step again.
      await page.locator('header .tabs button').first().click();
      await page.locator('.headline').waitFor();
      expect(await page.locator('.source-notice').count()).toBe(0);
      await watched.end();
    },
    WALK_TIMEOUT_MS,
  );

  test('at its end, the learner kills the leader, sees the votes travel, and gets a summary', async () => {
    const watched = await openFile('#lesson=dashboard&step=5');
    const { page } = watched;
    await page.locator('.node.follower').nth(1).waitFor();
    await page.evaluate(NOTE_VOTES);
    await watched.press('Kill the leader');
    await page.locator('body[data-saw-vote] .node.down').waitFor();
    await watched.hurry();
    await watched.press('Write a new x');
    await page.locator('.row-result', { hasText: /^OK$/ }).waitFor();
    expect(await page.locator('.node.leader').count()).toBe(1);
    expect(await watched.violations()).toEqual([]);
    await watched.press('Restart crashed nodes');
    await page.locator('.node.follower').nth(1).waitFor();

    await watched.press('Next');
    await page.getByText('npm start').waitFor();
    expect(await watched.violations()).toEqual([]);
    await watched.end();
  });

  test('each step has an address for reload and Back, and a presenter’s keys change it', async () => {
    const watched = await openFile('#lessons');
    const { page } = watched;
    const sees = (text: string) => page.getByText(text).waitFor();
    await watched.press('Why wait for a majority?');
    await watched.press('rule on');
    await sees('with the rule on');
    await page.locator('.lesson .accent[aria-disabled=false]').waitFor();
    await page.keyboard.press('PageDown');
    expect(new URL(page.url()).hash).toBe(
      '#lesson=three-without-synchronisation&step=2&rule=on&lang=en',
    );
    await page.reload();
    await sees('The network cuts Ada off again.');
    await page.goBack();
    await sees('with the rule on');
    await page.keyboard.press('PageUp');
    await sees('is lost!');
    await page.evaluate('history.go(-3)');
    await sees('A course of 15 minutes.');
    await page.goForward();
    await sees('switch this rule off');
    await watched.end();
  });
}
