/** Lessons in the dashboard. */
import { fullSizeTest, live } from './site.js';

/** Runs in the browser. Collects the red labels that the proxy's card shows at any time. */
const COLLECT_RED_LABELS = `{
  globalThis.redLabels = new Set();
  new MutationObserver(() => {
    for (const label of document.querySelectorAll('.health.bad')) redLabels.add(label.textContent);
  }).observe(document.body, { subtree: true, childList: true, attributes: true });
}`;

export function testLessons(): void {
  fullSizeTest(
    'a wrong rule fails step by step, and holds with its rule on; in three languages',
    async () => {
      const watched = await live();
      await watched.showDetails();
      await watched.press('Lessons');
      await watched.page.locator('.lesson-list b').first().waitFor();
      const titles = await watched.page.locator('.lesson-list b').allInnerTexts();
      expect(titles.slice(0, 2)).toEqual(['One node', 'Replication']);
      await watched.press(/^An acknowledged write is lost/);
      await watched.page.locator('.lesson').waitFor();
      await watched.page.getByText('all properties hold').waitFor({ state: 'detached' });
      await watched.hurry();
      const next = watched.page.getByRole('button', { name: 'next step' });
      while (!(await next.isDisabled())) await next.click();
      await watched.page
        .getByText(/^violated property:/)
        .first()
        .waitFor();
      await watched.press('rule on');
      await watched.page.getByText('all properties hold').waitFor();
      await watched.press('Lessons');
      await watched.press('Español');
      expect(await watched.page.locator('.lessons').getAttribute('lang')).toBe('es');
      await watched.press(/^No falla nada/);
      await watched.press('paso siguiente');
      await watched.page.getByText('2/').waitFor();
      await watched.page.locator('.feed li', { hasText: 'es líder en el mandato' }).waitFor();
      const english = /\b(the|is|of|leader|follower|term|until|expect|set)\b/;
      expect(await watched.page.locator('body').innerText()).not.toMatch(english);
      await watched.end();
    },
  );

  fullSizeTest('a step ends before the next one begins, and no running node is red', async () => {
    const watched = await live();
    await watched.press('Lessons');
    await watched.page.evaluate(COLLECT_RED_LABELS);
    await watched.press(/^The leader fails/);
    for (const down of [0, 1]) {
      await watched.page.getByText(`${String(down + 1)}/5`).waitFor();
      await watched.hurry();
      await watched.page.getByRole('button', { name: 'play', exact: true }).waitFor();
      expect(await watched.page.locator('.node.down').count()).toBe(down);
      if (down === 0) expect(await watched.page.evaluate('[...redLabels]')).toEqual([]);
      await watched.press('next step');
    }
    await watched.end();
  });

  test('figure 8 is a picture, and the texts follow it, also back in time', async () => {
    const watched = await live();
    const { page } = watched;
    await watched.press('Lessons');
    await watched.press(/^Figure 8/);
    await page.getByText('1/5').waitFor();
    await watched.hurry();
    await page.getByText('All nodes have committed x=1.').waitFor();
    for (let step = 2; step <= 5; step += 1) await watched.press('next step');
    const conclusion = page.getByText('A committed entry is lost.');
    await conclusion.waitFor();
    await watched.showDetails();
    await watched.sees('cy', 'leader');
    expect(await watched.violations()).toEqual([]);
    await page.keyboard.press('ArrowLeft');
    await conclusion.waitFor({ state: 'hidden' });
    await page.locator('.feed li', { hasText: 'leads in term 3 by' }).getByRole('button').click();
    await page.getByText('4/5').waitFor();
    await watched.press('set');
    await page.locator('.lesson').waitFor({ state: 'detached' });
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
