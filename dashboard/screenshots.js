// `node dashboard/screenshots.js` makes the pictures of the dashboard in docs/pictures, in light and dark:
// a failover of a running cluster, and the data browser. It needs ffmpeg, and Debian's Chromium or CHROMIUM_PATH.
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));
const { launch } = await import('../dist/testing/browser/browser.js');
const { WatchedPage } = await import('../dist/testing/browser/watched-page.js');
const { withCluster } = await import('../dist/testing/end-to-end/temporary.js');
const { ControlSocket } = await import('../dist/tools/cluster/index.js');
const { fill, SERVICES } = await import('../dist/testing/browser/data-sets.js');

const OUT = 'docs/pictures';
const FRAME_MS = 100;
/** The parts of the animation: from and to in ms after the failure, and how many times slower it plays. */
const scenes = (failoverMs) => [
  [-2_500, 0, 1],
  [0, failoverMs + 100, 10],
  [failoverMs + 100, failoverMs + 3_800, 1],
];

mkdirSync(OUT, { recursive: true });
const browser = await launch();
await withDashboard(filmFailover);
await withDashboard(async (relevo, open) => {
  await fill(relevo, SERVICES);
  const [key, value] = SERVICES.pairAt(6);
  await relevo.put(key, value.replace('true', 'false'));
  await relevo.put(key, value, { ttl: 90 });
  const watched = await open();
  for (const name of ['Data', ...SERVICES.path]) await watched.press(name);
  await watched.page.locator('.history li').nth(2).waitFor();
  for (const colorScheme of ['light', 'dark']) {
    await watched.page.emulateMedia({ colorScheme });
    await watched.page.screenshot({ path: join(OUT, `data-${colorScheme}.png`) });
  }
});
await browser.close();

/** Runs `body` with a client of a new cluster, as `npm start` makes it, and a function that opens its dashboard. */
async function withDashboard(body) {
  const control = new ControlSocket();
  await withCluster({ timers: 'shipped', control }, async ({ cluster, connect }) => {
    await control.serve(cluster);
    const url = `http://127.0.0.1:${cluster.proxies[0].httpPort}/#token=${control.token}`;
    await body(await connect(), () => WatchedPage.open(browser, url));
  }).finally(() => control.close());
}

/** Kills the leader under load, and then takes the frames from the dashboard's own history. */
async function filmFailover(relevo, open) {
  const watched = await open();
  const { page } = watched;
  await page.getByText('3 of 3 healthy').waitFor();
  const requests = [];
  const load = setInterval(() => {
    const count = requests.length;
    requests.push(count % 8 === 0 ? relevo.put('x', String(count / 8)) : relevo.get('x'));
  }, 12);
  await page.waitForTimeout(3_000);
  await watched.press('Kill the leader');
  await page.waitForTimeout(5_000);
  clearInterval(load);
  // A failed request ends this script.
  await Promise.all(requests);
  const { status } = await (await page.request.get(new URL('/api/state', page.url()).href)).json();
  const { agoMs, durationMs } = status.proxies[0].lastHold;
  const failedAt = status.atMs - agoMs - durationMs;
  const moments = scenes(durationMs).flatMap(([from, to, slowdown]) => {
    const stepMs = FRAME_MS / slowdown;
    return Array.from(
      { length: (to - from) / stepMs },
      (_, step) => failedAt + from + step * stepMs,
    );
  });
  // A step into the past brings up the time slider. This is the smallest window in which the picture has its full size.
  await page.keyboard.press('ArrowLeft');
  await page.setViewportSize({ width: 1_140, height: 650 });
  for (const colorScheme of ['light', 'dark']) {
    await page.emulateMedia({ colorScheme });
    const frames = [];
    for (const ms of moments) frames.push(await takeFrame(page, ms));
    writeGif(frames, join(OUT, `failover-${colorScheme}.gif`));
  }
  await watched.close();
}

async function takeFrame(page, ms) {
  await page.getByLabel('shown moment').evaluate((slider, value) => {
    slider.value = value;
    slider.dispatchEvent(new Event('input'));
  }, ms);
  const stage = page.locator('main');
  // The animations of the style sheet are off. This moves the dots on the routes with the time of the frame.
  await stage.evaluate((element, value) => {
    for (const flow of element.querySelectorAll('.flow')) flow.style.strokeDashoffset = -value / 16;
  }, ms);
  return page.screenshot({ clip: await stage.boundingBox() });
}

function writeGif(frames, file) {
  const palette = 'split[a][b];[a]palettegen=max_colors=128[p];[b][p]paletteuse=dither=none';
  const options = `-v error -y -f image2pipe -framerate ${1_000 / FRAME_MS} -i - -vf ${palette}`;
  execFileSync('ffmpeg', [...options.split(' '), file], { input: Buffer.concat(frames) });
}
