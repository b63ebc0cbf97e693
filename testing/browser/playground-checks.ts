/** The playground in the dashboard. */
import assert from 'node:assert/strict';
import { decodeScript, Playground } from '../../simulator/playground/index.js';
import { rulesOf } from '../../simulator/mutants/rules.js';
import { ended, live, playground, type Check } from './check.js';
import { WatchedPage } from './watched-page.js';

/** The hash that the dashboard shows with its link. */
async function shared(
  watched: WatchedPage,
): Promise<{ readonly url: string; readonly hash: string }> {
  await watched.press('link');
  const said = watched.page.locator('.toast', { hasText: 'state' });
  await said.waitFor();
  const hash = / state (\S+)$/.exec((await said.innerText()).trim())?.[1] ?? '';
  return { url: watched.page.url(), hash };
}

const travelsInTime: Check = {
  name: 'playground: rewound, continued differently from there, and shared with the same state',
  async run(place) {
    const watched = await playground(place);
    await watched.hurry();
    await watched.leader(60_000);
    await watched.press('set');
    await watched.page.locator('.calls li.ok').first().waitFor();
    await watched.page.keyboard.press('Space');
    const slider = watched.page.getByLabel('shown moment');
    const newest = Number(await slider.inputValue());
    for (let i = 0; i < 25; i += 1) await watched.page.keyboard.press('ArrowLeft');
    const back = Number(await slider.inputValue());
    assert.ok(back < newest, 'it did not go back');
    await watched.press('continue here');
    await watched.page.getByText('continuing from this moment').waitFor();
    const { url, hash } = await shared(watched);
    assert.match(hash, /^[0-9a-f]{8,}$/);

    const other = await WatchedPage.open(place.browser, url);
    await other.page.getByText('all properties hold').waitFor();
    assert.equal((await shared(other)).hash, hash, 'the link opens another state');
    await ended(other);

    const link = new URLSearchParams(new URL(url).hash.slice(1)).get('s') ?? '';
    const script = decodeScript(link);
    const again = Playground.replay(script, rulesOf);
    assert.equal(again.hash(), hash, 'Node reaches another state than the browser');
    await ended(watched);
    return `state ${hash} in two pages and in Node`;
  },
};

const breaksThePlayground: Check = {
  name: 'playground: a node killed and started, a node added, a message dropped',
  async run(place) {
    const watched = await playground(place);
    await watched.hurry();
    const leader = await watched.leader(60_000);
    await watched.row(leader).click();
    await watched.press('kill');
    await watched.sees(leader, 'down');
    await watched.page.keyboard.press('s');
    await watched.page.keyboard.press('Escape');
    await watched.leader(60_000);
    await watched.press('add node');
    await watched.page.locator('.states tbody tr').nth(3).waitFor();
    await watched.page.keyboard.press('Space');
    // Only Raft's messages can be dropped. There may be none at this moment, and the picture may be one step behind.
    const ofRaft = watched.page.locator('.flight:is(.flight-heartbeat, .flight-entries)');
    const isLost = watched.page.getByText(/a message from .* is lost/);
    for (let steps = 0; (await isLost.count()) === 0; steps += 1) {
      assert.ok(steps < 500, 'no message of Raft was dropped');
      const hasOne = (await ofRaft.count()) > 0;
      await watched.page.keyboard.press(hasOne ? 'd' : 'ArrowRight');
      if (hasOne) await watched.page.keyboard.press('ArrowRight');
    }
    await ended(watched);
    return undefined;
  },
};

/** Runs in the browser: waits until many messages are in flight, and counts frames for two seconds. */
const CROWD = `new Promise((resolve) => {
  const flights = () => document.querySelectorAll('.flight').length;
  let frames = 0, most = 0, end = 0;
  const patience = performance.now() + 40000;
  const draw = () => {
    if (end === 0 && flights() >= 40) end = performance.now() + 2000;
    most = Math.max(most, flights());
    if (end > 0) frames += 1;
    if (performance.now() >= (end > 0 ? end : patience)) resolve({ drawn: frames / 2, most });
    else requestAnimationFrame(draw);
  };
  requestAnimationFrame(draw);
})`;

/** Seven nodes whose timers expire nearly together, in slow motion: 42 requests at once. */
const drawsFast: Check = {
  name: 'playground: 40 messages in flight, drawn smoothly',
  async run(place) {
    const watched = await live(place);
    await watched.press('Lessons');
    await watched.press('7 nodes');
    await watched.page.getByText('all properties hold').waitFor();
    // Each direction of each connection.
    await watched.page.locator('.link.open').nth(41).waitFor({ state: 'attached' });
    for (let i = 0; i < 8; i += 1) await watched.page.keyboard.press('[');
    for (const node of '1234567') {
      await watched.page.keyboard.press(node);
      await watched.page.keyboard.press('t');
    }
    const { drawn, most } = await watched.page.evaluate<{ drawn: number; most: number }>(CROWD);
    assert.ok(most >= 40, `only ${String(most)} were in flight`);
    // The frame rate is only printed, not asserted, because it depends on the load of the machine.
    assert.ok(drawn > 0);
    await ended(watched);
    return `${drawn.toFixed(0)} frames a second with ${String(most)} messages in flight`;
  },
};

export const PLAYGROUND_CHECKS: readonly Check[] = [travelsInTime, breaksThePlayground, drawsFast];
