/** The browser, the clusters and the pages of the dashboard's tests. Each test ends its pages with `end`. */
import { join } from 'node:path';
import type { Browser, BrowserContextOptions } from 'playwright-core';
import { ControlSocket, type Cluster } from '#tools/cluster/index.js';
import { afterTest, ownCluster, sharedCluster, type Fixture } from '../end-to-end/fixture.js';
import type { TemporaryOptions } from '../end-to-end/temporary.js';
import { needs } from '../jest/needs.js';
import { ROOT } from '../repository/tree.js';
import { CHROMIUM, launch } from './browser.js';
import { WatchedPage } from './watched-page.js';

const SCREENSHOTS = join(ROOT, 'results/browser');

/** A proxy with a dashboard. */
export interface Site {
  /** `http://127.0.0.1:8080` */
  readonly origin: string;
  readonly token: string;
  /** The addresses for clients. */
  readonly endpoints: readonly string[];
}

export const needsChromium = needs(
  'chromium-headless-shell, or CHROMIUM_PATH',
  CHROMIUM !== undefined,
);

let browser: Browser | undefined;
let sharedControl: ControlSocket | undefined;
let servedCluster: Cluster | undefined;

afterAll(async () => {
  sharedControl?.close();
  await browser?.close();
});

/** The cluster that the tests of a file share. */
export async function sharedSite(): Promise<Site & Fixture> {
  const control = (sharedControl ??= new ControlSocket());
  try {
    return siteOf(await sharedCluster({ control, prepare: serve }), control);
  } catch (error) {
    // The next test gets a new cluster, and a socket serves only one.
    control.close();
    sharedControl = undefined;
    throw error;
  }
}

async function serve({ cluster }: Fixture): Promise<void> {
  servedCluster = cluster;
  await sharedControl?.serve(cluster);
}

/**
 * A failed test may leave links cut, and then the cluster is not ready for the next test. Such faults end with their
 * processes, which the fixture starts again.
 */
async function killSharedCluster(): Promise<void> {
  const { nodes = [], proxies = [] } = servedCluster ?? {};
  const alive = [...nodes, ...proxies].filter((each) => each.process.state !== 'stopped');
  await Promise.all(alive.map((each) => each.process.kill()));
}

/** A cluster for this test alone. */
export async function ownSite(options: TemporaryOptions): Promise<Site & Fixture> {
  const control = new ControlSocket();
  afterTest(() => control.close());
  const fixture = await ownCluster({ control, ...options });
  await control.serve(fixture.cluster);
  return siteOf(fixture, control);
}

function siteOf(fixture: Fixture, { token }: ControlSocket): Site & Fixture {
  const { proxies, endpoints } = fixture.cluster;
  return { ...fixture, origin: `http://127.0.0.1:${proxies[0]?.httpPort ?? 0}`, token, endpoints };
}

/** If the page is still open after the test, the test has failed, and a screenshot is saved. */
export async function open(url: string, options?: BrowserContextOptions): Promise<WatchedPage> {
  // An earlier test may have crashed the browser.
  if (browser?.isConnected() !== true) browser = await launch();
  const watched = await WatchedPage.open(browser, url, options);
  const { currentTestName = '' } = expect.getState();
  const name = `${currentTestName.replace(/\W+/g, '-')}-${browser.contexts().length}.png`;
  afterTest(async () => {
    if (watched.page.isClosed()) return;
    const path = join(SCREENSHOTS, name);
    await watched.page
      .screenshot({ path, fullPage: true })
      .finally(() => watched.close())
      .finally(killSharedCluster);
    process.stderr.write(`The page of the failed test: ${path}\n`);
  });
  return watched;
}

/** Opens the dashboard with its token. The default is that of the shared cluster. */
export async function live(site?: Site, options?: BrowserContextOptions): Promise<WatchedPage> {
  const { origin, token } = site ?? (await sharedSite());
  return open(`${origin}/#token=${token}`, options);
}

export async function playground(): Promise<WatchedPage> {
  const watched = await live();
  await watched.showDetails();
  await watched.press('playground');
  await watched.page.getByRole('heading', { name: 'playground' }).waitFor();
  await watched.page.getByText('all properties hold').waitFor();
  return watched;
}
