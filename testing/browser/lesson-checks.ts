/** Lessons and planted bugs in the dashboard. */
import assert from 'node:assert/strict';
import { ended, live, type Check } from './check.js';

const teaches: Check = {
  name: 'lessons: a wrong rule fails step by step, and holds with its rule on; in three languages',
  async run(place) {
    const watched = await live(place);
    await watched.press('Lessons');
    await watched.page.locator('.lesson-list b').first().waitFor();
    const titles = await watched.page.locator('.lesson-list b').allInnerTexts();
    assert.deepEqual(titles.slice(0, 2), ['One node', 'Replication']);
    await watched.press(/^An acknowledged write is lost/);
    await watched.page.locator('.lesson').waitFor();
    await watched.hurry();
    const next = watched.page.getByRole('button', { name: 'next step' });
    while (!(await next.isDisabled())) await next.click();
    await watched.page
      .getByText(/^violated property:/)
      .first()
      .waitFor({ timeout: 60_000 });
    await watched.press('rule on');
    await watched.page.getByText('all properties hold').waitFor();
    await watched.press('Lessons');
    await watched.press('Español');
    assert.equal(await watched.page.locator('.lessons').getAttribute('lang'), 'es');
    await watched.press(/^No falla nada/);
    await watched.press('paso siguiente');
    await watched.page.getByText('2/').waitFor();
    await watched.page.locator('.feed li', { hasText: 'es líder en el mandato' }).waitFor();
    const english = /\b(the|is|of|leader|follower|term|until|expect|set)\b/;
    assert.doesNotMatch(await watched.page.locator('body').innerText(), english);
    await ended(watched);
    return undefined;
  },
};

const endsStepsWhereTheyEnd: Check = {
  name: 'lessons: a step ends before the next one begins',
  async run(place) {
    const watched = await live(place);
    await watched.press('Lessons');
    await watched.press(/^The leader fails/);
    const states = watched.page.locator('.states tbody');
    for (const down of [0, 1]) {
      await watched.page.getByText(`${String(down + 1)}/5`).waitFor();
      await watched.hurry();
      await watched.page.getByRole('button', { name: 'play', exact: true }).waitFor();
      assert.equal(await states.locator('tr.down').count(), down);
      await watched.press('next step');
    }
    await ended(watched);
    return undefined;
  },
};

const catches: Check = {
  name: 'planted bugs: a counter-example step by step to what broke, and the rule off in the playground',
  async run(place) {
    const watched = await live(place);
    await watched.press('Lessons');
    const traces = '**/trace-*';
    await watched.page.route(traces, (route) => route.fulfill({ status: 404 }));
    await watched.press(/^figure 8/);
    await watched.page.getByRole('alert').getByText('the proxy answered 404').waitFor();
    await watched.page.unroute(traces);
    await watched.press(/^figure 8/);
    const trace = watched.page.locator('.trace');
    await trace.waitFor();
    await watched.press('next step');
    await trace.getByText(/^2 of /).waitFor();
    assert.equal(await trace.locator('[aria-current]').count(), 1);
    await watched.press('last step');
    await trace.locator('[aria-current]', { hasText: /^broken:/ }).waitFor();
    assert.deepEqual(await watched.violations(), []);
    await watched.press('try this bug in the playground');
    await watched.leader();
    await ended(watched, /status of 404/);
    return undefined;
  },
};

export const LESSON_CHECKS: readonly Check[] = [teaches, endsStepsWhereTheyEnd, catches];
