/** Under load and through failovers, the dashboard draws no state that Raft forbids. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Relevo } from '#services/client/index.js';
import { IS_FULL_SIZE } from '../jest/size.js';
import { findImpossible, type DrawnNode } from './impossible-pictures.js';
import { live, sharedSite } from './site.js';
import type { WatchedPage } from './watched-page.js';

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

export function testConsistency(): void {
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
}
