/** The course for beginners, in the single file that needs no server. */
import { execFileSync } from 'node:child_process';
import { COURSE, LANGUAGES, listRuns } from '#simulator/scenarios/index.js';
import { parseLesson, readScenario } from '#tools/scenarios/files.js';
import { temporaryDirectory } from '../end-to-end/fixture.js';
import { ROOT } from '../repository/tree.js';
import { IS_FULL_SIZE } from '../jest/size.js';
import { OFF_SCREEN, SCREENS } from './lesson-tests.js';
import { open } from './site.js';
import type { WatchedPage } from './watched-page.js';

const WALK_TIMEOUT_MS = 600_000;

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
