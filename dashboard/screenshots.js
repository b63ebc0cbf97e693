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
/** The smallest window in which the picture has its full size. */
const viewport = { width: 1_140, height: 680 };

mkdirSync(OUT, { recursive: true });
const browser = await launch();
for (const colorScheme of ['light', 'dark'])
  await withDashboard((_relevo, open) => filmFailover(open, colorScheme));
await withDashboard(async (relevo, open) => {
  await fill(relevo, SERVICES);
  const [key, value] = SERVICES.pairAt(6);
  await relevo.put(key, value.replace('true', 'false'));
  await relevo.put(key, value, { ttl: 90 });
  const watched = await open();
  for (const name of ['Data', 'show values', ...SERVICES.path]) await watched.press(name);
  // Only the oldest version shows its value. The others show what has changed.
  await watched.page.locator('.history li:nth-child(3) .short-value').waitFor();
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
    await body(await connect(), (options) => WatchedPage.open(browser, url, options));
  }).finally(() => control.close());
}

/** Films the window in real time, while it presses the buttons that a user would. */
async function filmFailover(open, colorScheme) {
  const watched = await open({ colorScheme, viewport });
  const { page } = watched;
  await page.getByText('3 of 3 healthy').waitFor();
  await page.getByLabel('Steady traffic').check();
  await page.waitForTimeout(3_000);
  const stopFilming = await startFilming(page);
  await page.waitForTimeout(2_000);
  await watched.press('Kill the leader');
  await page.waitForTimeout(2_000);
  await watched.press('Replay the election in slow motion');
  await page.getByRole('heading', { name: 'replay' }).waitFor();
  await page.getByText(/answered, 0 failed/).waitFor();
  await page.waitForTimeout(2_500);
  const frames = stopFilming();
  await watched.end();
  writeGif(frames, join(OUT, `failover-${colorScheme}.gif`));
}

/** Resolves with a function that stops the film, and returns one PNG for each `FRAME_MS`. */
async function startFilming(page) {
  const frames = [];
  let shown;
  const session = await page.context().newCDPSession(page);
  session.on('Page.screencastFrame', ({ data, sessionId }) => {
    shown = Buffer.from(data, 'base64');
    // The page may have closed since.
    session.send('Page.screencastFrameAck', { sessionId }).catch(() => undefined);
  });
  await session.send('Page.startScreencast', { format: 'png' });
  const timer = setInterval(() => shown && frames.push(shown), FRAME_MS);
  return () => {
    clearInterval(timer);
    return frames;
  };
}

function writeGif(frames, file) {
  const palette = 'split[a][b];[a]palettegen=max_colors=128[p];[b][p]paletteuse=dither=none';
  const options = `-v error -y -f image2pipe -framerate ${1_000 / FRAME_MS} -i - -vf ${palette}`;
  execFileSync('ffmpeg', [...options.split(' '), file], { input: Buffer.concat(frames) });
}
