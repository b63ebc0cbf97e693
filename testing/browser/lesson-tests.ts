/** Lessons in the dashboard. */
import { DEEPER_LESSONS } from '#simulator/scenarios/index.js';
import { IS_FULL_SIZE } from '../jest/size.js';
import { fullSizeTest, live, open, sharedSite } from './site.js';
import type { WatchedPage } from './watched-page.js';

/** Runs in the browser. Collects the red labels that the proxy's card shows at any time. */
const COLLECT_RED_LABELS = `{
  globalThis.redLabels = new Set();
  new MutationObserver(() => {
    for (const label of document.querySelectorAll('.health.bad')) redLabels.add(label.textContent);
  }).observe(document.body, { subtree: true, childList: true, attributes: true });
}`;

export const SCREENS = [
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
export const OFF_SCREEN = `['html', '.lesson', '.caption', '.node .disc, .outline, .course-summary', '.node .name, .diagram text, .course-summary code', '.lesson .accent'].filter((selector) => {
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

export function testLessons(): void {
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
    await watched.page.getByRole('alert').getByText('the proxy answered 404').waitFor();
    await watched.end(/status of 404/);
  });
}
