/** The dashboard on a running cluster, and its recordings. */
import { until } from '../end-to-end/fixture.js';
import { fullSizeTest, live, open, ownSite, sharedSite } from './site.js';
import type { WatchedPage } from './watched-page.js';

const LOST_CONNECTION = /ERR_CONNECTION_REFUSED|ERR_EMPTY_RESPONSE|ERR_CONNECTION_RESET/;

/** The first or the last moment that the page can show, in ms. */
const endOfHistory = async ({ page }: WatchedPage, end: 'min' | 'max'): Promise<number> =>
  Number(await page.getByLabel('shown moment').getAttribute(end));

async function untilHistoryHasGrown(watched: WatchedPage, byMs: number): Promise<void> {
  const wanted = (await endOfHistory(watched, 'max')) + byMs;
  await until('the history has grown', async () => (await endOfHistory(watched, 'max')) > wanted);
}

export function testControls(): void {
  test('a write goes through the proxy, also while the selected node is dead', async () => {
    const watched = await live();
    const first = await watched.leader();
    expect(new URL(watched.page.url()).hash).toBe('');
    await watched.row(first).click();
    await watched.press('kill');
    await watched.sees(first, 'down');
    await watched.press('set');
    await watched.page.getByText(/Saved .* The leader \S+ answered/).waitFor();
    await watched.page.getByText('nodes checked: 2 of 3').waitFor();
    await watched.press('start');
    await watched.sees(first, 'follower');
    await watched.page.getByText('no violation seen').waitFor();
    await watched.end();
  });

  test('a link cut in one direction, a timer expired with its reason, all healed', async () => {
    const watched = await live();
    await watched.leader();
    await watched.page.keyboard.press('2');
    await watched.page
      .getByRole('button', { name: /: connected \(click: cut it\)$/ })
      .first()
      .click();
    await watched.page.getByText('faults are active').waitFor();
    expect(await watched.page.locator('.link.cut').count()).toBe(1);
    await watched.press('remove all faults');
    await watched.page.getByText('faults are active').waitFor({ state: 'detached' });
    await watched.page.keyboard.press('t');
    await watched.page
      .getByText(/asks for pre-votes/)
      .first()
      .waitFor();
    await watched.end();
  });

  fullSizeTest('a node is added, gets a vote, and is removed', async () => {
    const watched = await live(await ownSite({}));
    const { page } = watched;
    await watched.leader();
    const names = (): Promise<string[]> => page.locator('.states tbody th b').allInnerTexts();
    const before = await names();
    await watched.press('add node');
    await page.getByText('4 of 4 healthy').waitFor();
    const added = (await names()).find((name) => !before.includes(name)) ?? '';
    await watched.sees(added, 'follower');
    await watched.row(added).click();
    await watched.press(`remove ${added}`);
    await page.getByText('3 of 3 healthy').waitFor();
    await watched.end();
  });

  test('without the token nothing can be seen or done', async () => {
    const { origin } = await sharedSite();
    const watched = await open(origin);
    await watched.page.getByText('This dashboard needs a token').waitFor();
    await watched.page.keyboard.press('1');
    const controls = watched.page.locator('.actions, .link-reach, .matrix button:enabled');
    expect(await controls.count()).toBe(0);
    const body = { type: 'set', key: 'x', value: '1' };
    const status = await watched.page.evaluate(async (act) => {
      const headers = { 'content-type': 'application/json' };
      return (await fetch('/api/action', { method: 'POST', headers, body: JSON.stringify(act) }))
        .status;
    }, body);
    expect(status).toBe(401);
    await watched.end(/401/);
  });
}

export function testLostProxy(): void {
  fullSizeTest('goes on after its connection broke', async () => {
    const site = await sharedSite();
    const watched = await live(site);
    await watched.leader();
    const oldest = await endOfHistory(watched, 'min');
    await site.cluster.kill('proxy');
    await watched.page.getByText('does not answer').waitFor();
    await site.cluster.start('proxy');
    await watched.page.getByText('does not answer').waitFor({ state: 'detached' });
    await watched.leader();
    expect(await endOfHistory(watched, 'min')).toBe(oldest);
    await watched.press('set');
    await watched.page.getByText(/Saved .* The leader \S+ answered/).waitFor();
    await untilHistoryHasGrown(watched, 2_500);
    // A second tab gets the past from the proxy.
    const state = await fetch(`${site.origin}/api/state`, {
      headers: { 'x-dashboard-token': site.token },
    });
    const { status } = (await state.json()) as { status: { atMs: number } };
    const other = await live(site);
    await other.leader();
    await until(
      'the past has loaded',
      async () => (await endOfHistory(other, 'min')) < status.atMs - 2_000,
    );
    await other.end();
    await watched.end(LOST_CONNECTION);
  });

  test('warns that its proxy is lost, and shows no node as alive', async () => {
    const site = await sharedSite();
    const watched = await live(site);
    const { page } = watched;
    const leader = await watched.leader();
    await page.getByText('3 of 3 healthy').waitFor();
    const isLost = async (): Promise<void> => {
      await page.getByText('The proxy does not answer.').waitFor();
      await page.getByText(/The cluster has sent no update for [1-9][\d.]* s/).waitFor();
      await page.getByRole('heading', { name: 'disconnected' }).waitFor();
      await watched.sees(leader, 'silent');
      expect(await page.locator('.states tr.leader, .ring .node.leader').count()).toBe(0);
      for (const text of ['no violation seen', '3 of 3 healthy', '● live']) {
        expect(await page.getByText(text).count()).toBe(0);
      }
    };
    // It still accepts connections, but sends nothing.
    site.cluster.pause('proxy');
    await isLost();
    site.cluster.resume('proxy');
    await watched.leader();
    await site.cluster.kill('proxy');
    await isLost();
    await watched.press('set');
    await page.getByText('not done, because the proxy does not answer').first().waitFor();
    await watched.press('Metrics');
    await page.locator('.metrics').waitFor();
    expect(new Set(await page.locator('.figure').allInnerTexts())).toEqual(new Set(['–']));
    await watched.press('Cluster');
    await site.cluster.start('proxy');
    await watched.leader();
    await page.getByText('no violation seen').waitFor();
    expect(await page.locator('.lost').count()).toBe(0);
    await watched.end(LOST_CONNECTION);
  });
}

export function testCopies(): void {
  fullSizeTest('a recording is saved, opened elsewhere, and played', async () => {
    const site = await sharedSite();
    const watched = await live(site);
    await watched.leader();
    await untilHistoryHasGrown(watched, 1_000);
    const saving = watched.page.waitForEvent('download');
    await watched.press('save');
    const file = await (await saving).path();
    const other = await live(site);
    await other.showDetails();
    await other.page.locator('input[type=file]').setInputFiles(file);
    await other.page.getByRole('heading', { name: 'recording' }).waitFor();
    await other.leader();
    const slider = other.page.getByLabel('shown moment');
    const first = Number(await slider.inputValue());
    await other.press('play');
    await until('it plays', async () => Number(await slider.inputValue()) > first);
    await other.end();
    await watched.end();
  });

  test('forked into the playground, with its keys, and a node that is down comes back there', async () => {
    const site = await sharedSite();
    const watched = await live(site);
    const killed = await watched.leader();
    await watched.press('set');
    await watched.page.getByText(/Saved .* The leader \S+ answered/).waitFor();
    await watched.row(killed).click();
    await watched.press('kill');
    await watched.sees(killed, 'down');
    const leader = await watched.leader();
    // The first list of the leader's files names a snapshot that a newer one has replaced.
    const files = [{ path: 'snapshots/00000000000000000001.jsonl' }];
    const about = await watched.page.request.get(`${site.origin}/api/about`);
    const { nodes } = (await about.json()) as { nodes: { id: number; name: string }[] };
    const list = `**/api/files/${String(nodes.find(({ name }) => name === leader)?.id)}`;
    await watched.page.route(list, (route) => route.fulfill({ json: { files } }), { times: 1 });
    await Promise.all([
      watched.page.waitForResponse(`${list}/snapshots/*01.jsonl`),
      watched.press('copy into playground'),
    ]);
    await watched.page.getByRole('heading', { name: 'playground' }).waitFor();
    await watched.page.getByText('all properties hold').waitFor();
    await watched.leader();
    await watched.sees(killed, 'down');
    // It is still selected.
    await watched.press('start');
    await watched.sees(killed, 'follower');
    await watched.press('Data');
    await watched.press('x');
    await watched.page.locator('.history li').first().waitFor();
    await watched.end();
  });
}
