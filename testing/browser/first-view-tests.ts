/** What a new user sees and does: one calm view, which leads through a failover. */
import { until } from '../end-to-end/fixture.js';
import { findDisagreements, watchReplay } from './replayed-scenes.js';
import { fullSizeTest, live, ownSite } from './site.js';

const CONTROLS_MAX = 25;
/** Everything that reacts to a click, also the nodes and links of the picture. */
const CONTROLS = ':is(a, button, input, select, summary, .node, .link-reach):visible';
/** What browsers leave of the screens. */
const SCREENS = [
  { name: 'a laptop', width: 1_366, height: 683 },
  { name: 'a phone', width: 390, height: 664 },
];

export function testFirstView(): void {
  test.each(SCREENS)('on $name: kill the leader, write, and start it again', async (screen) => {
    const { width, height } = screen;
    const watched = await live(undefined, { viewport: { width, height } });
    const { page } = watched;
    await page.getByText('3 of 3 healthy').waitFor();
    const leader = await page.locator('.headline h2 b').innerText();
    for (const part of [
      page.locator('.headline'),
      page.locator('.ring'),
      page.getByRole('button', { name: 'Kill the leader' }),
    ]) {
      const box = await part.boundingBox();
      expect(box && box.y + box.height).toBeLessThanOrEqual(height);
    }
    await watched.press('Kill the leader');
    await page.getByText(`The leader ${leader} was lost`).waitFor();
    await page.getByLabel('value').fill(String(width));
    await watched.press('set');
    await page.getByText(/Saved .* The leader \S+ answered/).waitFor();
    await page
      .locator('.logs .committed', { hasText: `x=${width}` })
      .nth(1)
      .waitFor();
    expect(await page.locator('.logs .folded').count()).toBe(0);
    await page.getByText(/a majority had elected/).waitFor();
    expect(await page.locator(CONTROLS).count()).toBeLessThanOrEqual(CONTROLS_MAX);
    expect(await watched.overflows()).toEqual([]);
    const kill = page.getByRole('button', { name: 'Kill the leader' });
    const widthBefore = (await kill.boundingBox())?.width;
    await watched.press(`Start ${leader} again`);
    await page.getByText(`${leader} is back`).waitFor();
    expect((await kill.boundingBox())?.width).toBe(widthBefore);
    await page
      .locator('.logs .committed', { hasText: `x=${width}` })
      .nth(2)
      .waitFor();
    await watched.end();
  });

  test('on a phone, an outage is the first thing to see, and no old round trip is shown', async () => {
    const site = await ownSite({ timers: 'shipped' });
    const watched = await live(site, { viewport: { width: 390, height: 664 } });
    const { page } = watched;
    await watched.showDetails();
    await page.getByText('round trip').waitFor();
    await site.cluster.kill('ada');
    await site.cluster.kill('bob');
    const headline = page.getByRole('heading', { name: 'There is no leader' });
    await headline.waitFor();
    expect(await page.getByText('round trip').count()).toBe(0);
    await watched.press('Details');
    const [state, picture] = [
      await headline.boundingBox(),
      await page.locator('.ring').boundingBox(),
    ];
    expect(state?.y).toBeLessThan(picture?.y ?? 0);
    await watched.end();
  });

  fullSizeTest('steady traffic survives a failover, which can be replayed', async () => {
    const watched = await live(await ownSite({ timers: 'shipped' }));
    const { page } = watched;
    const answered = async (): Promise<number> =>
      Number.parseInt(await page.getByText(/\d+ answered/).innerText(), 10);
    await page.getByText('3 of 3 healthy').waitFor();
    await page.getByLabel('Steady traffic').check();
    await page.locator('.logs .committed', { hasText: 'demo/' }).first().waitFor();
    await watched.press('Kill the leader');
    await page.getByText(/was lost/).waitFor();
    const before = await answered();
    await until('more requests are answered', async () => (await answered()) > before + 10);
    expect(await page.getByText(/\d+ answered/).innerText()).toMatch(/, 0 failed$/);
    await page.getByLabel('Steady traffic').uncheck();
    const scenes = await watchReplay(watched);
    expect(findDisagreements(scenes)).toEqual([]);
    expect(scenes.map(({ sentence }) => sentence).join(' ')).toMatch(
      /was the leader .* was lost.* asked for votes.* became the leader.* Writes now go/,
    );
    // The arrow keys pause a replay, and move by one step.
    await watched.press('Replay the election in slow motion');
    for (const key of ['ArrowLeft', 'ArrowLeft', 'ArrowLeft', 'ArrowRight'])
      await page.keyboard.press(key);
    await page.locator('.replayed [aria-current]', { hasText: 'was lost' }).waitFor();
    expect(await watched.violations()).toEqual([]);
    await page.keyboard.press('l');
    await page.getByLabel('Steady traffic').check();
    // Without a majority, the queue has time to fill on any host.
    await watched.press('Kill the leader');
    await page.locator('.queue .waiting').nth(10).waitFor();
    await watched.press(/^Start .* again/);
    await page.locator('.queue').getByText('0 waiting', { exact: true }).waitFor();
    await watched.end();
  });
}
