/** The dashboard on a running cluster, and its recordings. */
import assert from 'node:assert/strict';
import { ended, live, type Check } from './check.js';
import { WatchedPage } from './watched-page.js';

const writesAndFailsOver: Check = {
  name: 'live: written, the leader killed, another leads, and the old one returns',
  async run(place) {
    const watched = await live(place);
    const first = await watched.leader();
    assert.equal(new URL(watched.page.url()).hash, '', 'the token stays in the address');
    await watched.page.getByLabel('value').fill('seven');
    await watched.press('set');
    await watched.page.getByText(/revision \d+ by/).waitFor();
    await watched.row(first).click();
    const began = performance.now();
    await watched.press('kill');
    await watched.sees(first, 'down');
    const second = await watched.leader();
    assert.notEqual(second, first);
    const took = Math.round(performance.now() - began);
    await watched.page.getByText('nodes checked: 2 of 3').waitFor();
    await watched.press('start');
    await watched.sees(first, 'follower');
    await watched.page.getByText('no violation seen').waitFor();
    await ended(watched);
    return `${String(took)} ms from the click to the new leader on the page`;
  },
};

const breaksAndHeals: Check = {
  name: 'live: a link cut in one direction, a timer expired with its reason, all healed',
  async run(place) {
    const watched = await live(place);
    await watched.leader();
    await watched.page.keyboard.press('2');
    await watched.page
      .getByRole('button', { name: /: (connected|in use) \(click: cut it\)$/ })
      .first()
      .click();
    await watched.page.getByText('faults are active').waitFor();
    assert.equal(await watched.page.locator('.link.cut').count(), 1);
    await watched.press('remove all faults');
    await watched.page.getByText('faults are active').waitFor({ state: 'detached' });
    await watched.page.keyboard.press('t');
    await watched.page
      .getByText(/asks for pre-votes/)
      .first()
      .waitFor();
    await ended(watched);
    return undefined;
  },
};

const changesMembers: Check = {
  name: 'live: a node is added, gets a vote, and is removed',
  async run(place) {
    const watched = await live(place);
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
    await ended(watched);
    return added;
  },
};

const refusesWithoutToken: Check = {
  name: 'live: without the token nothing can be done',
  async run({ browser, origin }) {
    const watched = await WatchedPage.open(browser, origin);
    await watched.leader();
    await watched.page.getByText('the token is missing').waitFor();
    assert.ok(await watched.page.getByRole('button', { name: 'set', exact: true }).isDisabled());
    const body = { type: 'set', key: 'x', value: '1' };
    const status = await watched.page.evaluate(async (act) => {
      const headers = { 'content-type': 'application/json' };
      return (await fetch('/api/action', { method: 'POST', headers, body: JSON.stringify(act) }))
        .status;
    }, body);
    assert.equal(status, 401);
    await ended(watched, /401/);
    return undefined;
  },
};

const goesOnAfterABreak: Check = {
  name: 'live: goes on after its connection broke',
  async run(place) {
    const watched = await live(place);
    await watched.leader();
    const slider = watched.page.getByLabel('shown moment');
    const oldest = await slider.getAttribute('min');
    await place.proxy.kill();
    await watched.page.getByText('does not answer').waitFor();
    await place.proxy.start();
    await watched.page.getByText('does not answer').waitFor({ state: 'detached' });
    const leader = await watched.leader();
    assert.equal(await slider.getAttribute('min'), oldest, 'what was seen before is forgotten');
    await watched.press('set');
    await watched.page.getByText(/revision \d+ by/).waitFor();
    await watched.page.waitForTimeout(2_500);
    const other = await live(place);
    await other.leader();
    const range = await Promise.all(
      ['min', 'max'].map((end) =>
        other.page.getByLabel('shown moment').getAttribute(end).then(Number),
      ),
    );
    assert.ok((range[1] ?? 0) - (range[0] ?? 0) > 2_000, 'a second tab does not show the past');
    await ended(other);
    await ended(watched, /ERR_CONNECTION_REFUSED|ERR_INCOMPLETE_CHUNKED|ERR_CONNECTION_RESET/);
    return `${leader} is seen again`;
  },
};

const tellsThatItIsLost: Check = {
  name: 'live: warns that its proxy is lost, and shows no node as alive',
  async run(place) {
    const watched = await live(place);
    const { page } = watched;
    const leader = await watched.leader();
    await page.getByText('3 of 3 healthy').waitFor();
    const isLost = async (): Promise<void> => {
      await page.getByText('The proxy does not answer.').waitFor();
      await page.getByText(/The cluster has sent no update for [1-9][\d.]* s/).waitFor();
      await watched.sees(leader, 'silent');
      assert.equal(await page.locator('.states tr.leader, .ring .node.leader').count(), 0);
      for (const text of ['no violation seen', '3 of 3 healthy', '● live']) {
        assert.equal(await page.getByText(text).count(), 0, text);
      }
    };
    // It still accepts connections, but sends nothing.
    place.proxy.pause();
    await isLost();
    place.proxy.resume();
    await watched.leader();
    await place.proxy.kill();
    await isLost();
    await watched.press('set');
    await page.getByText('not done, because the proxy does not answer').first().waitFor();
    const picture = process.env['PAGE_PICTURE'];
    if (picture !== undefined) await page.screenshot({ path: picture });
    await place.proxy.start();
    await watched.leader();
    await page.getByText('no violation seen').waitFor();
    assert.equal(await page.locator('.lost').count(), 0);
    await ended(watched, /ERR_CONNECTION_REFUSED|ERR_INCOMPLETE_CHUNKED|ERR_CONNECTION_RESET/);
    return undefined;
  },
};

const PLAYS_WITHIN_MS = 10_000;

const keepsARecording: Check = {
  name: 'recording: saved, opened elsewhere, and played',
  async run(place) {
    const watched = await live(place);
    await watched.leader();
    await watched.page.waitForTimeout(1_000);
    const saving = watched.page.waitForEvent('download');
    await watched.press('save');
    const file = await (await saving).path();
    const other = await WatchedPage.open(place.browser, place.origin);
    await other.page.locator('input[type=file]').setInputFiles(file);
    await other.page.getByRole('heading', { name: 'recording' }).waitFor();
    await other.leader();
    const slider = other.page.getByLabel('shown moment');
    const first = Number(await slider.inputValue());
    await other.press('play');
    // It may have ended before this check looks.
    const end = performance.now() + PLAYS_WITHIN_MS;
    while (Number(await slider.inputValue()) <= first) {
      assert.ok(performance.now() < end, 'it does not play');
      await other.page.waitForTimeout(50);
    }
    await ended(other);
    await ended(watched);
    return undefined;
  },
};

const forksTheLiveCluster: Check = {
  name: 'live: forked into the playground, with its keys, and a node that is down comes back there',
  async run(place) {
    const watched = await live(place);
    const killed = await watched.leader();
    await watched.press('set');
    await watched.page.getByText(/revision \d+ by/).waitFor();
    await watched.row(killed).click();
    await watched.press('kill');
    await watched.sees(killed, 'down');
    const leader = await watched.leader();
    // The first list of the leader's files names a snapshot that a newer one has replaced.
    const files = [{ path: 'data/00000000000000000001.jsonl' }];
    const about = await watched.page.request.get(`${place.origin}/api/about`);
    const { nodes } = (await about.json()) as { nodes: { id: number; name: string }[] };
    const list = `**/api/files/${String(nodes.find(({ name }) => name === leader)?.id)}`;
    await watched.page.route(list, (route) => route.fulfill({ json: { files } }), { times: 1 });
    await Promise.all([
      watched.page.waitForResponse(`${list}/data/*01.jsonl`),
      watched.press('copy into playground'),
    ]);
    await watched.page.getByRole('heading', { name: 'playground' }).waitFor();
    await watched.page.getByText('all properties hold').waitFor();
    await watched.leader(60_000);
    await watched.sees(killed, 'down');
    // It is still selected.
    await watched.press('start');
    await watched.sees(killed, 'follower', 60_000);
    await watched.press('Data');
    await watched.press('x');
    await watched.page.locator('.history li').first().waitFor();
    await ended(watched);

    const after = await live(place);
    await after.row(killed).click();
    await after.press('start');
    await after.sees(killed, 'follower');
    await ended(after);
    return undefined;
  },
};

export const LIVE_CHECKS: readonly Check[] = [
  writesAndFailsOver,
  breaksAndHeals,
  changesMembers,
  refusesWithoutToken,
  goesOnAfterABreak,
  tellsThatItIsLost,
  keepsARecording,
  forksTheLiveCluster,
];
