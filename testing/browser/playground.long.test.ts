/** The playground in the dashboard. */
import { rulesOf } from '#simulator/mutants/rules.js';
import { decodeScript, Playground } from '#simulator/playground/index.js';
import { until } from '../end-to-end/fixture.js';
import { live, needsChromium, open, playground, sharedSite } from './site.js';
import type { WatchedPage } from './watched-page.js';
import { fullSizeTest } from '../jest/size.js';

/** The scope of the playground's worker, for a function that runs there. */
declare const self: { postMessage: (message: { type: string }) => void };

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

needsChromium('the dashboard', () => {
  describe('playground', () => {
    fullSizeTest(
      'rewound, continued differently from there, and shared with the same state',
      async () => {
        const watched = await playground();
        await watched.hurry();
        await watched.leader();
        await watched.press('set');
        await watched.page.getByText(/Saved .* The leader \S+ answered/).waitFor();
        await watched.page.keyboard.press('Space');
        const slider = watched.page.getByLabel('shown moment');
        const newest = Number(await slider.inputValue());
        for (let i = 0; i < 25; i += 1) await watched.page.keyboard.press('ArrowLeft');
        const back = Number(await slider.inputValue());
        expect(back).toBeLessThan(newest);
        watched.page.once('dialog', (dialog) => void dialog.accept());
        await watched.press('continue here');
        await watched.page.getByText('continuing from this moment').waitFor();
        await watched.press('pause playback');
        const { url, hash } = await shared(watched);
        expect(hash).toMatch(/^[0-9a-f]{8,}$/);

        const other = await open(url);
        await other.page.getByText('all properties hold').waitFor();
        expect((await shared(other)).hash).toBe(hash);
        await other.end();

        const link = new URLSearchParams(new URL(url).hash.slice(1)).get('s') ?? '';
        const script = decodeScript(link);
        const again = Playground.replay(script, rulesOf);
        expect(again.hash()).toBe(hash);
        await watched.end();
      },
    );

    test('the simulation waits for a busy page, so that no frames pile up on a slow device', async () => {
      const watched = await playground();
      await watched.hurry();
      await watched.leader();
      const sentAt = await watched.page.workers()[0]?.evaluateHandle(() => {
        const times: number[] = [];
        const post = self.postMessage.bind(self);
        self.postMessage = (message) => {
          if (message.type === 'frame') times.push(Date.now());
          post(message);
        };
        return times;
      });
      const { from, to } = await watched.page.evaluate(() => {
        const start = Date.now();
        let end = start;
        while (end < start + 1_000) end = Date.now();
        return { from: start, to: end };
      });
      const readTimes = async () => (await sentAt?.jsonValue()) ?? [];
      await until('the simulation goes on', async () => (await readTimes()).some((at) => at > to));
      expect((await readTimes()).filter((at) => at > from && at < to).length).toBeLessThanOrEqual(
        2,
      );
      await watched.end();
    });

    test('a node killed and started, a node added, a message dropped', async () => {
      const watched = await playground();
      await watched.hurry();
      const leader = await watched.leader();
      await watched.row(leader).click();
      await watched.press('kill');
      await watched.sees(leader, 'down');
      await watched.page.keyboard.press('s');
      await watched.page.keyboard.press('Escape');
      await watched.leader();
      await watched.press('add node');
      await watched.page.locator('.states tbody tr').nth(3).waitFor();
      await watched.page.keyboard.press('Space');
      // Only Raft's messages can be dropped. There may be none at this moment, and the picture may be one step behind.
      const ofRaft = watched.page.locator('.flight:is(.flight-heartbeat, .flight-entries)');
      const isLost = watched.page.getByText(/a message from .* is lost/);
      for (let steps = 0; (await isLost.count()) === 0; steps += 1) {
        expect(steps).toBeLessThan(500);
        const hasOne = (await ofRaft.count()) > 0;
        await watched.page.keyboard.press(hasOne ? 'd' : 'ArrowRight');
        if (hasOne) await watched.page.keyboard.press('ArrowRight');
      }
      await watched.end();
    });

    // Seven nodes whose timers expire nearly together, in slow motion: 42 requests at once.
    fullSizeTest('40 messages in flight are drawn', async () => {
      const watched = await live(await sharedSite(), { reducedMotion: 'no-preference' });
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
      await watched.page.locator('.flight').nth(39).waitFor({ state: 'attached' });
      await watched.end();
    });
  });
});
