// `node scripts/run.js --dev dashboard/screenshots.js` makes the pictures of the README, docs/pictures/*.png. They show the dashboard with a paused
// playground that ran from a fixed seed, and the data browser, in light and dark. Needs Debian's Chromium, or CHROMIUM_PATH.
import { createServer } from 'node:http';
import { mkdirSync, readFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));
const { Playground, encodeScript } = await import('../dist/simulator/playground/index.js');
const { chromiumPath, launch } = await import('../dist/testing/browser/browser.js');
const { live, withPlace } = await import('../dist/testing/browser/check.js');
const { fill, SERVICES } = await import('../dist/testing/browser/data-sets.js');
const { Relevo } = await import('../dist/services/client/index.js');

const OUT = 'docs/pictures';
const TYPES = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.json': 'application/json',
};

const path = chromiumPath();
if (path === null) {
  console.error('no Chromium: install it, or set CHROMIUM_PATH');
  process.exit(2);
}
mkdirSync(OUT, { recursive: true });
const server = createServer(serve);
await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
const address = `http://127.0.0.1:${server.address().port}/#s=${encodeScript(story())}`;
const browser = await launch(path);
for (const colorScheme of ['light', 'dark']) {
  const viewport = { width: 1280, height: 900 };
  const page = await browser.newPage({ viewport, colorScheme });
  await page.goto(address);
  await page.getByText('all properties hold').waitFor();
  await page.waitForTimeout(1_500);
  const picture = join(OUT, `dashboard-${colorScheme}.png`);
  await page.screenshot({ path: picture });
  console.log(picture);
}
await withPlace(browser, async (place) => {
  const relevo = await Relevo.connect(place.endpoints);
  await fill(relevo, SERVICES);
  const [key, value] = SERVICES.pairAt(6);
  await relevo.put(key, value.replace('true', 'false'));
  await relevo.put(key, value, { ttl: 90 });
  await relevo.close();
  const watched = await live(place);
  for (const name of ['Data', ...SERVICES.path]) await watched.press(name);
  await watched.page.locator('.history li').nth(2).waitFor();
  for (const colorScheme of ['light', 'dark']) {
    await watched.page.emulateMedia({ colorScheme });
    await watched.page.screenshot({ path: join(OUT, `data-${colorScheme}.png`) });
  }
});
await browser.close();
server.close();

/** An isolated old leader has an entry that no other node has. A new leader is replicating its own entries. */
function story() {
  const world = new Playground({ seed: 7, nodes: 5, linkMs: 60, diskMs: 8 });
  const leader = () =>
    world.status(0).members.find(({ status }) => status?.role === 'leader')?.node;
  const until = (holds) => {
    for (let i = 0; i < 3_000 && !holds(); i += 1) world.advance(10);
  };
  until(() => leader() !== undefined);
  for (const [key, value] of Object.entries({ x: '1', y: '2', z: '3' })) {
    world.applyAction({ type: 'set', key, value, via: 'proxy' });
    world.advance(400);
  }
  const old = leader();
  world.applyAction({ type: 'isolate', node: old });
  world.applyAction({ type: 'set', key: 'w', value: 'lost', via: old, once: true });
  until(() =>
    world.status(0).members.some(({ node, status }) => node !== old && status?.role === 'leader'),
  );
  world.advance(250);
  world.applyAction({ type: 'set', key: 'x', value: '4', via: 'proxy', once: true });
  world.applyAction({ type: 'set', key: 'y', value: '5', via: 'proxy', once: true });
  until(() => world.status(0).flights.filter(({ kind }) => kind === 'append-request').length >= 3);
  world.advance(20);
  return world.script;
}

function serve({ url = '/' }, response) {
  const name = url === '/' ? 'index.html' : url.slice(1).split('?')[0];
  try {
    const data = readFileSync(join('dist/site', name));
    response.writeHead(200, { 'content-type': TYPES[extname(name)] ?? 'text/plain' }).end(data);
  } catch {
    response.writeHead(404).end();
  }
}
