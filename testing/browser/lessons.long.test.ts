/** The course for beginners, the deeper lessons, and the lessons that a teacher writes. */
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import type { Route } from 'playwright-core';
import { COURSE, DEEPER_LESSONS, LANGUAGES, listRuns } from '#simulator/scenarios/index.js';
import { parseLesson, readScenario } from '#tools/scenarios/files.js';
import { temporaryDirectory, until } from '../end-to-end/fixture.js';
import { fullSizeTest, IS_FULL_SIZE } from '../jest/size.js';
import { ROOT } from '../repository/tree.js';
import { live, needsChromium, open, sharedSite } from './site.js';
import type { WatchedPage } from './watched-page.js';

/** Runs in the browser. Collects the red labels that the proxy's card shows at any time. */
const COLLECT_RED_LABELS = `{
  globalThis.redLabels = new Set();
  new MutationObserver(() => {
    for (const label of document.querySelectorAll('.health.bad')) redLabels.add(label.textContent);
  }).observe(document.body, { subtree: true, childList: true, attributes: true });
}`;

const SCREENS = [
  { width: 1_366, height: 768 },
  { width: 390, height: 664 },
];

const FIVE_NODES = `# Five nodes
No lesson of the course has so many.

    cluster ada, bob, cy, dan, eve
    draw logs, votes

## first: The first write
Five nodes vote for a leader. A client sends it a write, and the leader sends the entry to the others.
> Three of five nodes are a majority.

    until leader
    set x 1
`;

const NAMES = IS_FULL_SIZE ? DEEPER_LESSONS.flatMap(({ names }) => [...names]) : ['figure-8'];
const LINKS = [
  ...NAMES.map((name) => ({ name, link: name })),
  { name: 'five nodes', link: `1.${Buffer.from(FIVE_NODES).toString('base64url')}` },
];

/** Runs in the browser. Lists the parts of a lesson that are absent, tiny, outside their frame, or need scrolling. */
const OFF_SCREEN = `['html', '.lesson', '.caption', '.node .disc, .outline, .course-summary', '.node .name, .diagram text, .course-summary code', '.lesson .accent'].filter((selector) => {
  const parts = [...document.querySelectorAll(selector)];
  return parts.length === 0 || parts.some((part) => {
    const { top, left, bottom, right, height } = part.getBoundingClientRect();
    const frame = part.closest('.stage')?.getBoundingClientRect() ?? new DOMRect(0, 0, innerWidth, innerHeight);
    const scrolls = part instanceof HTMLElement && part.scrollHeight > part.clientHeight + 1;
    return scrolls || height < 10 || top < frame.top || left < frame.left || bottom > frame.bottom || right > frame.right;
  });
})`;

async function openLesson(link: string): Promise<WatchedPage> {
  const watched = await open(`${(await sharedSite()).origin}/#lesson=${link}`, { hasTouch: true });
  await watched.page.locator('.caption').waitFor();
  await watched.hurry();
  return watched;
}

/** Waits for the conclusion of a step. The first step is 1. */
const endOfStep = ({ page }: WatchedPage, step: number): Promise<void> =>
  page
    .locator('.caption', { hasText: `${step}/` })
    .locator('b')
    .waitFor();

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

needsChromium('the dashboard', () => {
  // In the single file, which needs no server.
  describe('the course', () => {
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
  });

  describe('the course beside a real cluster', () => {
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
      const answered = page.waitForEvent('requestfinished', (each) =>
        each.url().endsWith('/about'),
      );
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
  });

  describe('lessons', () => {
    test.each(LINKS)(
      'each step fits on one screen of a laptop and a phone: $name',
      async ({ link }) => {
        const watched = await openLesson(link);
        const { page } = watched;
        const next = page.getByRole('button', { name: 'Next' });
        for (let step = 1; ; step += 1) {
          await endOfStep(watched, step);
          for (const screen of SCREENS) {
            await watched.resize(screen);
            const problems = [
              ...(await page.evaluate<string[]>(OFF_SCREEN)),
              ...(await watched.overflows()),
            ];
            expect({ step, screen, problems }).toEqual({ step, screen, problems: [] });
          }
          if ((await page.locator('.caption h2').innerText()).startsWith(`${step}/${step} `)) break;
          await next.click();
        }
        // The check finds a caption that pushes the button out.
        await page.evaluate("document.querySelector('.caption').style.minHeight = '600px'");
        expect(await page.evaluate(OFF_SCREEN)).toContain('.lesson .accent');
        await watched.end();
      },
    );

    fullSizeTest(
      'a mutant fails step by step, and holds with its rule on; in three languages',
      async () => {
        const watched = await live();
        await watched.showDetails();
        await watched.press('Lessons');
        await watched.page.locator('.lesson-list b').first().waitFor();
        await watched.press(/^An acknowledged write is lost/);
        await watched.hurry();
        for (const [rule, answer, alerts] of [
          ['rule off', /: missing$/, 1],
          ['rule on', /: 2$/, 0],
        ] as const) {
          await watched.page.getByRole('button', { name: rule, pressed: true }).waitFor();
          for (let step = 2; step <= 4; step += 1) await watched.press('Next');
          await endOfStep(watched, 4);
          expect(await watched.page.locator('.client b').innerText()).toMatch(answer);
          expect(await watched.page.getByText('Safety is violated').count()).toBe(alerts);
          await watched.press('Next');
        }
        await watched.press('Lessons');
        await watched.press('Español');
        expect(await watched.page.locator('.lessons').getAttribute('lang')).toBe('es');
        await watched.page.locator('.lesson-list button').first().click();
        await watched.press('Siguiente');
        await endOfStep(watched, 2);
        const english = /\b(the|is|of|leader|follower|term|until|expect|set)\b/;
        expect(await watched.page.locator('body').innerText()).not.toMatch(english);
        await watched.press('salir de la lección');
        await watched.page.locator('.feed li', { hasText: 'es líder en el mandato' }).waitFor();
        expect(await watched.page.locator('body').innerText()).not.toMatch(english);
        await watched.end();
      },
    );

    test('figure 8 shows the lost entry and no proxy, also back in time', async () => {
      const watched = await openLesson('figure-8');
      const { page } = watched;
      const entriesOfBob = page.locator('.logs tr', { hasText: 'bob' }).locator('.entry span');
      for (let step = 2; step <= 6; step += 1) await watched.press('Next');
      await page.getByText('A committed entry is lost.').waitFor();
      expect(await entriesOfBob.allInnerTexts()).toEqual(['x=1', 'no-op', '∗', 'no-op']);
      expect(await page.getByText('Safety is violated').count()).toBe(1);
      expect(await page.locator('.proxy').count()).toBe(0);
      expect(await watched.violations()).toEqual([]);
      await page.keyboard.press('ArrowLeft');
      await endOfStep(watched, 5);
      expect(await entriesOfBob.allInnerTexts()).toEqual(['x=1', 'x=2']);
      expect(await page.getByText('Safety is violated').count()).toBe(0);
      // The conclusion waits for the end of its step, which is far away at the lowest speed.
      for (let i = 0; i < 8; i += 1) await page.keyboard.press('[');
      await watched.press('again');
      await page.locator('.caption b').waitFor({ state: 'hidden' });
      await watched.hurry();
      await endOfStep(watched, 5);
      await watched.press('leave the lesson');
      expect(await watched.leader()).toBe('cy');
      await watched.end();
    });

    fullSizeTest('the proxy shows no red label while the nodes start', async () => {
      const watched = await live();
      await watched.press('Lessons');
      await watched.page.evaluate(COLLECT_RED_LABELS);
      await watched.press('3 nodes');
      await watched.hurry();
      await watched.leader();
      expect(await watched.page.evaluate('[...redLabels]')).toEqual([]);
      await watched.end();
    });

    test('the page says why it cannot load them', async () => {
      const watched = await live();
      await watched.page.route('**/lessons-*', (route) => route.fulfill({ status: 404 }));
      await watched.page.reload();
      await watched.press('Lessons');
      const alert = watched.page.getByRole('alert').filter({ hasText: 'the proxy answered' });
      expect(await alert.innerText()).toContain('the proxy answered 404');
      await watched.end(/status of 404/);
    });
  });

  describe('own lessons', () => {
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
      await watched.press('leave the lesson');
      expect(await watched.page.locator('.rule-notice code').innerText()).toBe('exercise');
      await watched.end();
    });
  });
});
