/** The dashboard on a running cluster, and its recordings. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Relevo } from '#library/index.js';
import { until } from '../end-to-end/fixture.js';
import { fullSizeTest, IS_FULL_SIZE } from '../jest/size.js';
import { findImpossible, type DrawnNode } from './impossible-pictures.js';
import { findDisagreements, watchReplay } from './replayed-scenes.js';
import { live, needsChromium, open, ownSite, sharedSite } from './site.js';
import type { WatchedPage } from './watched-page.js';

const CONTROLS_MAX = 25;
/** Everything that reacts to a click, also the nodes and links of the picture. */
const CONTROLS = ':is(a, button, input, select, summary, .node, .link-reach):visible';
/** What browsers leave of the screens. */
const SCREENS = [
  { name: 'a laptop', width: 1_366, height: 683 },
  { name: 'a phone', width: 390, height: 664 },
];

const LOST_CONNECTION = /ERR_CONNECTION_REFUSED|ERR_EMPTY_RESPONSE|ERR_CONNECTION_RESET/;

/** The first or the last moment that the page can show, in ms. */
const endOfHistory = async ({ page }: WatchedPage, end: 'min' | 'max'): Promise<number> =>
  Number(await page.getByLabel('shown moment').getAttribute(end));

async function untilHistoryHasGrown(watched: WatchedPage, byMs: number): Promise<void> {
  const wanted = (await endOfHistory(watched, 'max')) + byMs;
  await until('the history has grown', async () => (await endOfHistory(watched, 'max')) > wanted);
}

/** The height of text that the last row of a lecture hall can read on a screen of 1080 px, in px. */
const READABLE_PX = 22;

const SAMPLES_PER_FAILOVER = IS_FULL_SIZE ? 100 : 20;
const FAILOVERS = IS_FULL_SIZE ? 6 : 1;
const WRITE_PAUSE_MS = 20;
const CELLS_MIN = 6;
/** The buttons that end a leadership, and those that bring the node back. */
const FAULTS = [
  ['kill', 'start'],
  ['isolate', 'remove all faults'],
  ['pause', 'resume'],
  ['stop', 'start'],
] as const;

type Picture = readonly (DrawnNode | null)[];

/** Runs in the browser. Reads the tables of nodes and logs after each change, and keeps each new picture. */
const RECORD = `{
  globalThis.pictures = [];
  const texts = (row) => [...row.cells].map((cell) => cell.textContent);
  new MutationObserver(() => {
    const [titles, ...states] = [...document.querySelector('.states').rows].map(texts);
    const [indexes, ...logs] = document.querySelector('.logs').rows;
    const picture = states.map((state, place) => {
      if (state.includes('state unknown')) return null;
      const [term, lastIndex, commitIndex, appliedIndex] =
        ['term', 'log', 'committed', 'applied'].map((title) => Number(state[titles.indexOf(title)]));
      const cells = [...logs[place].querySelectorAll('.entry')].map((cell) => ({
        index: Number(indexes.cells[cell.cellIndex].textContent),
        term: Number(cell.querySelector('b').textContent.slice(1)),
        isCommitted: cell.matches('.committed'),
      }));
      const matchIndex = Number(texts(logs[place]).at(-2)) || 0;
      return { role: state[1].split(' ')[1], term, lastIndex, commitIndex, appliedIndex, matchIndex, cells };
    });
    if (JSON.stringify(picture) !== JSON.stringify(pictures.at(-1))) pictures.push(picture);
    document.body.dataset.pictures = pictures.length;
  }).observe(document.querySelector('.cluster'), { subtree: true, childList: true, characterData: true, attributes: true });
}`;

async function failOver(watched: WatchedPage, round: number): Promise<void> {
  const { page } = watched;
  const [fault, repair] = FAULTS[round % FAULTS.length] ?? FAULTS[0];
  await page.getByText('3 of 3 healthy').waitFor();
  const leader = await watched.leader();
  await watched.row(leader).click();
  await watched.press(fault);
  await page.locator('.states tr.leader th b').filter({ hasNotText: leader }).first().waitFor();
  if (fault !== 'isolate') await watched.sees(leader, /(down|paused).*state unknown/);
  await watched.press(repair);
  await watched.sees(leader, /follower|leader/);
  await page.keyboard.press('Escape');
  // On a slow machine the failover alone gives many pictures, so count from its end.
  const wanted = (await page.evaluate<number>('pictures.length')) + SAMPLES_PER_FAILOVER;
  await page.locator(`//body[@data-pictures >= ${wanted}]`).waitFor();
}

async function recordUnderLoad(relevo: Relevo, watched: WatchedPage): Promise<readonly Picture[]> {
  const done = new AbortController();
  const write = async (): Promise<void> => {
    for (let count = 0; !done.signal.aborted; count += 1) {
      // Other tests are about the results of requests. Here they are only the load.
      await relevo.put(`services/worker-${count % 50}`, 'up').catch(() => undefined);
      await sleep(WRITE_PAUSE_MS);
    }
  };
  const load = write();
  try {
    await watched.page.evaluate(RECORD);
    for (let round = 0; round < FAILOVERS; round += 1) await failOver(watched, round);
    return await watched.page.evaluate('pictures');
  } finally {
    done.abort();
    await load;
  }
}

needsChromium('the dashboard', () => {
  // What a new user sees and does: one calm view, which leads through a failover.
  describe('first view', () => {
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

    test('on a phone, a replay shows its sentence', async () => {
      const site = await ownSite({ timers: 'shipped' });
      const watched = await live(site, { viewport: { width: 390, height: 664 } });
      const { page } = watched;
      await page.getByText('3 of 3 healthy').waitFor();
      await watched.press('Kill the leader');
      await watched.press('Replay the election in slow motion');
      const sentence = page.locator('.replayed [aria-current=step]');
      const top = async (): Promise<number> => (await sentence.boundingBox())?.y ?? -1;
      await until('the sentence is not above the screen', async () => (await top()) >= 0);
      expect(await top()).toBeLessThan(664 / 2);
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
  });

  describe('controls', () => {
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
      await watched.press('remove for good');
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
  });

  describe('without its proxy', () => {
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
        await page.getByText(/This page has had no update for [1-9][\d.]* s/).waitFor();
        await page.getByRole('heading', { name: 'disconnected' }).waitFor();
        await watched.sees(leader, 'unknown');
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
  });

  describe('copies', () => {
    test('a secret is in no view of the cluster, and in a recording or a link only on request', async () => {
      const site = await sharedSite();
      const watched = await live(site);
      const { page } = watched;
      const save = async (button: string): Promise<string> => {
        const [download] = await Promise.all([
          page.waitForEvent('download'),
          watched.press(button),
        ]);
        return readFileSync(await download.path(), 'utf8');
      };
      const expectChoice = async (): Promise<void> => {
        await until('the page has the secret', async () =>
          (await save('save with values')).includes('hunter2'),
        );
        expect(await save('save')).not.toMatch(/hunter2|db\/password/);
      };
      await watched.leader();
      await watched.showDetails();
      await (await site.connect()).put('db/password', 'hunter2');
      await expectChoice();
      expect(await page.content()).not.toContain('hunter2');
      expect(await watched.violations()).toEqual([]);

      await watched.press('copy into playground');
      await page.getByRole('heading', { name: 'playground' }).waitFor();
      await watched.leader();
      await watched.showDetails();
      await expectChoice();
      const questions: string[] = [];
      page.once('dialog', (dialog) => {
        questions.push(dialog.message());
        void dialog.dismiss();
      });
      await watched.press('link');
      expect(questions).toEqual([expect.stringContaining('all keys and values')]);
      expect(page.url()).not.toContain('#s=');

      // A page that opens the link has the real data too.
      page.once('dialog', (dialog) => void dialog.accept());
      await watched.press('link');
      await page.getByText(/link copied/).waitFor();
      await page.reload();
      await watched.leader();
      await expectChoice();
      await watched.end();
    });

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
      const files = [{ path: 'snapshots/00000000000000000001.jsonl', bytes: 100 }];
      const about = await watched.page.request.get(`${site.origin}/api/about`);
      const { nodes } = (await about.json()) as { nodes: { id: number; name: string }[] };
      const list = `**/api/files/${String(nodes.find(({ name }) => name === leader)?.id)}`;
      await watched.page.route(list, (route) => route.fulfill({ json: { files } }), { times: 1 });
      await Promise.all([
        watched.page.waitForResponse(`${list}/snapshots/*01.jsonl?*`),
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
      const newest = watched.page.locator('.history li').first();
      expect(await newest.innerText()).toContain('current');
      await watched.end();
    });
  });

  // What a teacher uses: the presentation mode, and elections step by step.
  describe('lecture', () => {
    fullSizeTest(
      'in a presentation at 1920 x 1080 the last row can read the nodes, their logs and the narration',
      async () => {
        const viewport = { width: 1_920, height: 1_080 };
        const watched = await live(await sharedSite(), { viewport });
        await watched.leader();
        await watched.press('set');
        await watched.page.getByText(/Saved .* The leader \S+ answered/).waitFor();
        await watched.page.keyboard.press('p');
        for (const text of [
          '.ring .name',
          '.logs td.entry span',
          '.narration li',
          '.key-form input',
        ]) {
          const { height = 0 } = (await watched.page.locator(text).first().boundingBox()) ?? {};
          expect(height).toBeGreaterThanOrEqual(READABLE_PX);
        }
        expect(await watched.page.locator('.states, .matrix, .feed').count()).toBe(0);
        expect(await watched.violations()).toEqual([]);
        await watched.press('end presentation');
        await watched.page.locator('.states').waitFor();
        await watched.end();
      },
    );

    fullSizeTest(
      'stepped back through a failover, with the candidate and the answers of the voters',
      async () => {
        const watched = await live();
        const { page } = watched;
        const killed = await watched.leader();
        await watched.row(killed).click();
        await watched.press('kill');
        await watched.sees(killed, 'down');
        await watched.leader();
        await page.getByText(`${killed} → `).waitFor();
        const candidate = page.locator('.ring .node.candidate');
        for (let steps = 0; (await candidate.count()) === 0; steps += 1) {
          expect(steps).toBeLessThan(100);
          await page.keyboard.press('ArrowLeft');
        }
        await watched.sees(killed, 'down');
        expect(await page.locator('.ring .answer').count()).toBeGreaterThan(0);
        await watched.press('elections');
        expect(await page.locator('.feed li.action, .feed li.call').count()).toBe(0);
        const first = page.locator('.feed li').last().getByRole('button');
        const moment = await first.innerText();
        await first.click();
        expect(await page.locator('.moment').innerText()).toBe(moment);
        await page.keyboard.press('l');
        await watched.press('start');
        await watched.sees(killed, 'follower');
        await watched.end();
      },
    );

    test('a click on a line cuts it', async () => {
      const watched = await live();
      const { page } = watched;
      await watched.leader();
      const line = page.locator('.link-reach').first();
      // No other element covers its middle.
      await line.click();
      await page.locator('.link.cut').nth(1).waitFor({ state: 'attached' });
      // Both directions of this line, and no other.
      expect(await page.locator('.link.cut').count()).toBe(2);
      await line.click();
      await page.locator('.link.cut').first().waitFor({ state: 'detached' });
      await watched.end();
    });

    fullSizeTest('a write to an isolated leader is in its log, not committed', async () => {
      // An isolated leader steps down after an election timeout, and two clicks can take seconds on a busy host.
      const watched = await live(await ownSite({ electionTimeout: '15000-18000ms' }));
      const { page } = watched;
      const leader = await watched.leader();
      await watched.row(leader).click();
      await page.getByLabel('value').fill('no');
      await page.getByLabel(`send directly to ${leader}`).check();
      await watched.press('isolate');
      await watched.press('set');
      const own = page.locator('.logs tbody tr').filter({ hasText: leader });
      await own.locator('td.entry.open', { hasText: '=no' }).waitFor();
      await watched.press('remove all faults');
      await own.locator('td.entry.open').first().waitFor({ state: 'detached' });
      await watched.end();
    });
  });

  // Under load and through failovers, the dashboard draws no state that Raft forbids.
  describe('consistency', () => {
    test(
      'no picture is impossible, with load and failovers',
      async () => {
        const site = await sharedSite();
        const watched = await live(site);
        const { page } = watched;
        await watched.leader();
        const pictures = await recordUnderLoad(await site.connect(), watched);
        const judged = pictures.map((picture) => ({ problems: findImpossible(picture), picture }));
        expect(judged.find(({ problems }) => problems.length > 0)).toBeUndefined();
        // An empty picture is always possible.
        const complete = pictures.filter(
          (picture) =>
            !picture.includes(null) &&
            picture.some(
              (node) =>
                node?.role === 'leader' &&
                node.cells.filter(({ term }) => term > 0).length >= CELLS_MIN,
            ),
        );
        expect(complete.length).toBeGreaterThanOrEqual((FAILOVERS * SAMPLES_PER_FAILOVER) / 2);
        for (const row of await page.locator('.states tbody tr').all()) {
          await row.click();
          await watched.press('kill');
        }
        await page.locator('.lamp:not(.good)', { hasText: 'no node answers' }).waitFor();
        await watched.end();
      },
      FAILOVERS * 120_000,
    );
  });
});
