/** The dashboard does what its buttons say, reports what was measured, and keeps its user's work. */
import type { Page, Route } from 'playwright-core';
import { until } from '../end-to-end/fixture.js';
import { openData, otherClient, shows, valueOf, type Other } from './data-page.js';
import { live, needsChromium, open, ownSite, playground, sharedSite } from './site.js';
import type { WatchedPage } from './watched-page.js';

const RULE_NOTICE = 'A rule is off';
const PHONE = { width: 390, height: 664 };

/** Answers each question of the browser, and collects its text. */
function answerQuestions(page: Page, choice: 'accept' | 'dismiss'): string[] {
  const questions: string[] = [];
  page.removeAllListeners('dialog');
  page.on('dialog', (dialog) => {
    questions.push(dialog.message());
    void dialog[choice]();
  });
  return questions;
}

/** Another client writes the key just before each write of the page arrives. */
const keepBusy = (page: Page, other: Other, key: string) =>
  page.route('**/kv/txn', (route) => other.put(key, 'busy').then(() => route.continue()));

const sliderOf = ({ page }: WatchedPage) => page.getByLabel('shown moment');
const shownMs = async (watched: WatchedPage) => Number(await sliderOf(watched).inputValue());

needsChromium('the dashboard', () => {
  test('a save says that it is on its way, and a busy key is saved, restored and deleted', async () => {
    const site = await sharedSite();
    const other = otherClient(site);
    const half = Array.from({ length: 1_000 }, (_, at) => at.toString(36)).join('');
    await other.put('busy/key', half + half);
    const watched = await openData(site);
    const { page } = watched;
    await page.getByLabel('search keys').fill(' busy/key ');
    await watched.press('busy/key');
    await watched.press('edit');
    await page.locator('textarea').fill(`${half}NEW${half}`);

    const held: Route[] = [];
    await page.route('**/kv/txn', (route) => held.push(route), { times: 1 });
    await watched.press('save');
    await until('the save is on its way', () => held.length > 0);
    // The state of the save outlives its form.
    for (const view of ['Cluster', 'Data']) await watched.press(view);
    expect(await page.getByRole('button', { name: 'cancel' }).isDisabled()).toBe(true);
    expect(await page.locator('.editor [type=submit]').innerText()).toBe('saving …');
    await held[0]?.continue();
    await page.locator('.editor').waitFor({ state: 'detached' });
    await shows(page.locator('.history ins mark'), 'NEW');

    await keepBusy(page, other, 'busy/key');
    await watched.press('edit');
    await page.locator('textarea').fill('mine');
    await watched.press('save');
    await watched.press('save my value anyway');
    await shows(valueOf(watched), 'mine');
    const first = page.locator('.history li', { hasText: 'created' });
    await first.getByRole('button', { name: 'restore' }).click();
    await watched.press('restore anyway');
    await page.getByText('restored the value').waitFor();
    expect((await other.get('busy/key'))?.value).toBe(half + half);
    await watched.press('delete');
    await watched.press('delete 1 key');
    await page.getByText('1 key deleted').waitFor();
    expect(await other.get('busy/key')).toBeUndefined();

    await page.getByLabel('search keys').fill('busy/');
    await watched.press('history of this name, even if deleted');
    await shows(page.locator('.key-name'), /^busy\/$/);
    await watched.end();
  });

  test('a step draws its own moment', async () => {
    const { origin } = await sharedSite();
    const watched = await open(`${origin}/#lesson=leader-cut-off&step=4`);
    const picture = async (): Promise<string | null> => {
      await watched.page.locator('.lesson[data-ended=true]').waitFor();
      return watched.page.locator('.diagram').getAttribute('aria-label');
    };
    expect(await picture()).toContain('write x=9, gave up');
    await watched.page.goto(`${origin}/#lesson=three-without-synchronisation&step=3&rule=on`);
    await watched.page.getByText('Ada does not say OK.').waitFor();
    expect(await picture()).not.toMatch(/gave up|ada → client/);
    await watched.end();
  });

  test('a rule that is off stays in sight, and a lesson has its own speed and keeps the language', async () => {
    const { origin } = await sharedSite();
    const watched = await open(`${origin}/#lesson=reads-from-any-follower&step=3`);
    const { page } = watched;
    await page.locator('.lesson[data-ended=true]').waitFor();
    await watched.press('leave the lesson');
    await page.locator('.headline').waitFor();
    expect(await page.getByText('all properties hold').count()).toBe(0);
    await watched.press('link');
    await page.getByText(/link copied/).waitFor();
    await page.reload();
    for (const view of ['Data', 'Metrics', 'Cluster']) {
      await watched.press(view);
      await page.getByText(RULE_NOTICE).waitFor();
    }
    await watched.press('new playground with all rules');
    await page.getByText('all properties hold').waitFor();
    expect(await page.getByText(RULE_NOTICE).count()).toBe(0);

    await watched.hurry();
    await watched.press('Lessons');
    await watched.press(/^A follower returns old data/);
    await page.locator('.caption').waitFor();
    await watched.press('leave the lesson');
    expect(await page.locator('.speed output').innerText()).toBe('0.5×');

    await watched.press('Lessons');
    await watched.press('Start');
    await page.locator('.caption').waitFor();
    await watched.press('Next');
    await page.keyboard.press('?');
    await watched.press('Español');
    await page.keyboard.press('Escape');
    await page.goBack();
    await shows(page.locator('.caption h2'), /^1\//);
    await page.getByRole('button', { name: 'Siguiente' }).waitFor();
    await watched.end();
  });

  test('the chart has the peak of the queue, failures are told, and a removed leader keeps its name', async () => {
    const site = await ownSite({ environment: { QUEUE_TIMEOUT: '100ms' } });
    const watched = await live(site);
    const { page } = watched;
    const leader = await watched.leader();
    await watched.row(leader).click();
    await watched.press(`remove ${leader}`);
    await watched.press('remove for good');
    await watched.row(leader).waitFor({ state: 'detached' });
    await watched.press('Details');
    await shows(page.locator('.narration'), 'a majority had elected');
    expect(await page.locator('.narration').innerText()).toContain(`The leader ${leader}`);

    // Two nodes are left, so one more is too many.
    const next = await watched.leader();
    await watched.press('Details');
    await site.cluster.kill(next);
    await page.getByText('no writes possible').waitFor();
    const put = { method: 'POST', body: JSON.stringify({ key: btoa('lost') }) };
    const url = `http://${site.endpoints[0] ?? ''}/v3/kv/put`;
    await Promise.all(Array.from({ length: 15 }, () => fetch(url, put)));
    await shows(page.locator('.narration'), /1\d requests failed in the proxy/);

    await watched.press('Metrics');
    const card = page.locator('figure', { hasText: 'wait in the proxy' });
    await until('the chart has the peak', async () => {
      const { x = 0, y = 0, width = 0 } = (await card.locator('.u-over').boundingBox()) ?? {};
      for (let left = width - 1; left > 0; left -= 4) {
        await page.mouse.move(x + left, y + 20);
        if (/· 1\d requests/.test(await card.locator('.figure').innerText())) return true;
      }
      return false;
    });
    await watched.end();
  });

  test('the page keeps the past, the experiment, typed text and its place', async () => {
    const watched = await live();
    const { page } = watched;
    await watched.leader();
    await page.locator('#key').fill('typed');
    const feedBefore = await page.locator('.feed li').last().innerText();
    await until('there is a past', async () => {
      const oldestMs = Number(await sliderOf(watched).getAttribute('min'));
      return (await shownMs(watched)) > oldestMs + 500;
    });
    const oldest = await sliderOf(watched).getAttribute('min');
    // What the proxy remembers must not stand in for what the tab had.
    await page.route('**/api/past', (route) => route.fulfill({ json: [] }));

    await watched.press('playground');
    await page.getByText('all properties hold').waitFor();
    await watched.hurry();
    const killed = await watched.leader();
    await watched.press('set');
    await shows(page.locator('.key-form output'), 'Saved');
    await watched.press('link');
    await page.getByText(/link copied/).waitFor();
    await page.getByRole('button', { name: 'Kill the leader' }).press('Enter');
    await watched.sees(killed, 'down');
    expect(await page.evaluate('document.activeElement.tagName')).not.toBe('BODY');

    await watched.press('Lessons');
    const questions = answerQuestions(page, 'dismiss');
    await watched.press('5 nodes');
    expect(questions).toEqual(['Discard your experiment in the playground?']);
    await page.goBack();
    await watched.sees(killed, 'down');
    await watched.press('Data');
    await page.getByRole('button', { name: 'x', exact: true }).waitFor();
    await watched.press('Cluster');

    await watched.press('Open your cluster');
    await page.getByRole('heading', { name: 'Relevo live' }).waitFor();
    await watched.leader();
    expect(Number(await sliderOf(watched).getAttribute('min'))).toBeLessThanOrEqual(Number(oldest));
    expect(await page.locator('.feed li').last().innerText()).toBe(feedBefore);
    await page.keyboard.press('ArrowLeft');
    await page.keyboard.press('l');
    expect(await page.locator('#key').inputValue()).toBe('typed');
    await watched.press('playground');
    await watched.sees(killed, 'down');
    expect(questions).toHaveLength(1);

    await watched.press('Open your cluster');
    await page.getByRole('heading', { name: 'Relevo live' }).waitFor();
    for (const name of ['Data', 'Changes']) await watched.press(name);
    const reloadQuestions = answerQuestions(page, 'accept');
    const held: Route[] = [];
    await page.route('**/api/about', (route) => held.push(route), { times: 1 });
    await page.reload();
    await shows(page.locator('main'), 'loading …');
    for (const view of ['Metrics', 'Cluster', 'Data']) {
      await watched.press(view);
      await shows(page.locator('main'), /^loading …$/);
    }
    await until('the first call is on its way', () => held.length > 0);
    await held[0]?.abort();
    await page.locator('.changes').waitFor();
    expect(reloadQuestions).toHaveLength(1);
    await watched.end(/net::ERR_FAILED/);
  });

  test('a link shares the shown moment, and the playground continues from there', async () => {
    const watched = await playground();
    const { page } = watched;
    await watched.hurry();
    await watched.press('Kill the leader');
    await page.locator('.node.down').waitFor();
    const killedMs = await shownMs(watched);
    const pastMs = Math.floor(killedMs / 4);
    await sliderOf(watched).fill(String(pastMs));
    await watched.press('link');
    await page.getByText(/link copied/).waitFor();
    const other = await open(page.url());
    await other.page.locator('.ring').waitFor();
    await until('the link has loaded', async () => (await shownMs(other)) >= pastMs);
    expect(await shownMs(other)).toBe(pastMs);
    await other.end();

    const questions = answerQuestions(page, 'accept');
    await watched.press('continue here');
    await until('it plays', async () => (await shownMs(watched)) > killedMs + 1_000);
    expect([questions.length, await page.locator('.node.down').count()]).toEqual([1, 0]);
    await watched.end();
  });

  test('a file keeps its place on another node, and a phone saves a recording', async () => {
    const site = await sharedSite();
    const relevo = await site.connect();
    await Promise.all(Array.from({ length: 200 }, (_, at) => relevo.put(`line/${at}`, '')));
    const watched = await openData(site);
    const { page } = watched;
    await watched.press('Files');
    await watched.press('show values');
    const file = page.getByLabel('file', { exact: true });
    await file.selectOption(await file.locator('[value^="log/"]').last().getAttribute('value'));
    const contents = page.getByRole('region', { name: 'contents' });
    await contents.hover();
    await page.mouse.wheel(0, 2_000);
    await contents.locator('[data-index="0"]').waitFor({ state: 'detached' });
    await page.getByLabel('node').selectOption('bob');
    await contents.locator('li').first().waitFor();
    expect(await contents.locator('[data-index="0"]').count()).toBe(0);

    await watched.press('Cluster');
    await watched.showDetails();
    await watched.resize(PHONE);
    for (const name of ['save', 'save with values', 'open'])
      expect(await page.locator('.time').getByText(name, { exact: true }).isVisible()).toBe(true);
    expect(await watched.overflows()).toEqual([]);
    await watched.end();
  });
});
