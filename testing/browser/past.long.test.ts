/** The past, its recordings and the sentences of the dashboard say only what was measured. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';
import { temporaryDirectory, until } from '../end-to-end/fixture.js';
import { shows } from './data-page.js';
import { live, needsChromium, sharedSite } from './site.js';
import type { WatchedPage } from './watched-page.js';

const NODES = ['ada', 'bob', 'cy'];
/** The page may learn of a death or a start this much later. */
const MARGIN_MS = 2_000;
const FRAMES_MAX = 3_000;
const TWO_HOURS_MS = 7_200_000;

/** Runs in the browser. Moves the time slider second by second, and reads what is drawn. */
const READ_PAST = `(async () => {
  const slider = document.querySelector('.track input');
  const moments = [];
  for (let ms = Number(slider.min) + 1, end = Number(slider.max) - 500; ms < end; ms += 1000) {
    slider.value = ms;
    slider.dispatchEvent(new Event('input'));
    await new Promise((resolve) => setTimeout(resolve));
    const time = document.querySelector('.moment').textContent;
    moments.push({
      atMs: Date.parse(new Date().toDateString() + ' ' + time),
      headline: document.querySelector('.headline').textContent,
      picture: document.querySelector('.ring').ariaLabel,
    });
  }
  return moments;
})()`;

/** Runs in the browser. Keeps each headline that was ever drawn. */
const RECORD_HEADLINES = `{
  globalThis.headlines = new Set();
  new MutationObserver(() => headlines.add(document.querySelector('.headline p')?.textContent ?? ''))
    .observe(document, { subtree: true, childList: true, characterData: true });
}`;

interface Moment {
  readonly atMs: number;
  readonly headline: string;
  readonly picture: string;
}

/** A process was surely dead in this time, and surely ran before `killingMs` and after `startedMs`. */
interface Death {
  killingMs: number;
  killedMs: number;
  startingMs: number;
  startedMs: number;
}

function findLies(moments: readonly Moment[], deaths: ReadonlyMap<string, Death>): string[] {
  return moments.flatMap(({ atMs, headline, picture }) => {
    const wasDead = (name: string): boolean => {
      const { killedMs = Infinity, startingMs = 0 } = deaths.get(name) ?? {};
      return atMs > killedMs + MARGIN_MS && atMs < startingMs;
    };
    const ran = (name: string): boolean => {
      const { killingMs = Infinity, startedMs = 0 } = deaths.get(name) ?? {};
      return atMs < killingMs - MARGIN_MS || atMs > startedMs + MARGIN_MS;
    };
    const isLie = (name: string): boolean => {
      const role = new RegExp(`${name} ([a-z-]+)`).exec(picture)?.[1];
      if (role === 'unknown') return false;
      return wasDead('proxy') || (role === 'down' ? ran(name) : wasDead(name));
    };
    const isFalselyHealthy = [...NODES, 'proxy'].some(wasDead) && headline.includes('healthy');
    return NODES.some(isLie) || isFalselyHealthy ? `${atMs}: ${headline}; ${picture}` : [];
  });
}

async function letPass({ page }: WatchedPage, ms: number): Promise<void> {
  const newestMs = async () => Number(await page.getByLabel('shown moment').getAttribute('max'));
  const wanted = (await newestMs()) + ms;
  await until('the time slider has grown', async () => (await newestMs()) > wanted);
}

async function saveRecording(watched: WatchedPage): Promise<string> {
  const [download] = await Promise.all([
    watched.page.waitForEvent('download'),
    watched.press('save'),
  ]);
  return download.path();
}

/** Writes as many frames as the page keeps, over two hours, each as large as one of five busy nodes. */
function lengthen(recording: string): string {
  const [header, ...lines] = readFileSync(recording, 'utf8').trimEnd().split('\n');
  const { status } = (JSON.parse(lines.at(-1) ?? '') as { frame: { status: ClusterStatus } }).frame;
  const frames = Array.from({ length: FRAMES_MAX }, (_, index) => {
    const frame = { status: { ...status, atMs: ((index + 1) * TWO_HOURS_MS) / FRAMES_MAX } };
    return JSON.stringify({ frame }).padEnd(40_000);
  });
  const path = join(temporaryDirectory(), 'long.jsonl');
  writeFileSync(path, [header, ...frames].join('\n'));
  return path;
}

needsChromium('the dashboard', () => {
  test('the past and its recording agree with the deaths of the proxy and two nodes', async () => {
    const site = await sharedSite();
    const watched = await live(site);
    const { page } = watched;
    const deaths = new Map<string, Death>();
    const kill = async (name: string): Promise<void> => {
      const killingMs = Date.now();
      await site.cluster.kill(name);
      deaths.set(name, { killingMs, killedMs: Date.now(), startingMs: 0, startedMs: 0 });
    };
    const start = async (name: string): Promise<void> => {
      const startingMs = Date.now();
      await site.cluster.start(name);
      Object.assign(deaths.get(name) ?? {}, { startingMs, startedMs: Date.now() });
    };
    await watched.leader();
    await page.getByLabel('Steady traffic').check();
    await page.getByText('3 of 3 healthy').waitFor();
    await letPass(watched, 2_000);
    await page.getByLabel('Steady traffic').uncheck();

    for (const name of ['proxy', 'ada', 'bob']) await kill(name);
    await letPass(watched, 4_000);
    await start('proxy');
    await page.getByText('1 of 3 running').waitFor();
    await letPass(watched, 2_000);
    await Promise.all(['ada', 'bob'].map(start));
    await page.getByText('3 of 3 healthy').waitFor();
    await letPass(watched, 2_000);
    const recording = await saveRecording(watched);

    const checkPast = async (): Promise<void> => {
      const moments = await page.evaluate<Moment[]>(READ_PAST);
      expect(findLies(moments, deaths)).toEqual([]);
      expect(moments.map(({ headline }) => headline).join()).toMatch(
        /3 of 3 healthy.*state unknown.*1 of 3 running.*3 of 3 healthy/,
      );
    };
    await checkPast();
    const gaps = await page.locator('.track .gap').all();
    const boxes = await Promise.all(gaps.map((gap) => gap.boundingBox()));
    const [widest] = boxes.sort((a, b) => (b?.width ?? 0) - (a?.width ?? 0));
    await page.mouse.click((widest?.x ?? 0) + (widest?.width ?? 0) / 2, (widest?.y ?? 0) + 2);
    await page.getByText('nothing was measured').waitFor();
    await watched.press('Metrics');
    await page.locator('.metrics').waitFor();
    expect(new Set(await page.locator('.figure').allInnerTexts())).toEqual(new Set(['–']));

    await watched.press('Cluster');
    await page.locator('input[type=file]').setInputFiles(recording);
    await page.getByRole('heading', { name: 'recording' }).waitFor();
    await checkPast();
    await page.locator('input[type=file]').setInputFiles(lengthen(recording));
    await page.locator(`.track input[max="${TWO_HOURS_MS}"]`).waitFor();
    await watched.end(/net::ERR_/);
  }, 300_000);

  test('no sentence is a guess: at a start of the proxy, with full disks, and after an outage', async () => {
    const site = await sharedSite();
    const watched = await live(site);
    const { page } = watched;
    await watched.leader();
    await page.locator('.link-reach').first().click();
    await page.getByText('faults are active').waitFor();
    await page.evaluate(RECORD_HEADLINES);
    await site.cluster.kill('proxy');
    await page.getByText('The proxy does not answer.').waitFor();
    expect(await page.getByText('faults are active').count()).toBe(0);
    await site.cluster.start('proxy');
    await watched.press('remove all faults');
    await page.getByText('3 of 3 healthy').waitFor();
    expect(await page.evaluate('[...headlines].join()')).not.toContain('0 of 3');

    // No request is sent during this outage, so none can fail.
    const victims = [...new Set([await watched.leader(), ...NODES])].slice(0, 2);
    for (const name of victims.toReversed()) await site.cluster.kill(name);
    await letPass(watched, 3_500);
    await Promise.all(victims.map((name) => site.cluster.start(name)));
    await watched.press('Details');
    await shows(page.locator('.narration'), 'a majority had elected');
    expect(await page.locator('.narration').innerText()).not.toContain('failed');

    const next = await watched.leader();
    for (const name of NODES.filter((each) => each !== next)) {
      await watched.row(name).click();
      await watched.press('is full');
    }
    await watched.press('set');
    await watched.press('Details');
    await shows(page.locator('.narration'), 'cannot write. Check the disks.');
    await page.getByText(/^Removing them restarts \w+, \w+\.$/).waitFor();
    await watched.press('remove all faults');
    await page.getByText('faults are active').waitFor({ state: 'detached' });
    await watched.end(/net::ERR_/);
  }, 300_000);
});
