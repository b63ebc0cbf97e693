/** The environment of a dashboard check, and the steps that all checks share. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { Cluster, ControlSocket, type ClusterOptions } from '../../tools/cluster/index.js';
import { WatchedPage } from './watched-page.js';

export interface Place {
  readonly browser: Browser;
  /** `http://127.0.0.1:8080` */
  readonly origin: string;
  /** The dashboards of further proxies. */
  readonly otherOrigins?: readonly string[];
  readonly token: string;
  /** The addresses for clients. */
  readonly endpoints: readonly string[];
  readonly proxy: {
    kill(): Promise<void>;
    start(): Promise<void>;
    pause(): void;
    resume(): void;
  };
}

export interface Check {
  readonly name: string;
  /** Resolves with measurements to print, or with nothing. */
  run(place: Place): Promise<string | undefined>;
}

/** Runs `body` with a new cluster, as `npm start` makes it. */
export async function withPlace<Result>(
  browser: Browser,
  body: (place: Place) => Promise<Result>,
  options: Pick<ClusterOptions, 'nodes' | 'proxies' | 'environment'> = {},
): Promise<Result> {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'relevo-page-'));
  const control = new ControlSocket();
  const cluster = await Cluster.start({ dataDirectory, ports: 'random', control, ...options });
  try {
    await control.serve(cluster);
    const { name = '' } = cluster.proxies[0] ?? {};
    const [origin = '', ...otherOrigins] = cluster.proxies.map(
      ({ httpPort }) => `http://127.0.0.1:${String(httpPort)}`,
    );
    const proxy = {
      kill: () => cluster.kill(name),
      start: () => cluster.start(name),
      pause: () => cluster.pause(name),
      resume: () => cluster.resume(name),
    };
    return await body({
      browser,
      origin,
      otherOrigins,
      token: control.token,
      endpoints: cluster.endpoints,
      proxy,
    });
  } finally {
    await cluster.stopAll();
    control.close();
    rmSync(dataDirectory, { recursive: true, force: true });
  }
}

export const live = ({ browser, origin, token }: Place): Promise<WatchedPage> =>
  WatchedPage.open(browser, `${origin}/#token=${token}`);

export async function playground(place: Place): Promise<WatchedPage> {
  const watched = await live(place);
  await watched.press('playground');
  await watched.page.getByRole('heading', { name: 'playground' }).waitFor();
  await watched.page.getByText('all properties hold').waitFor();
  return watched;
}

export async function ended(watched: WatchedPage, allowed: RegExp | null = null): Promise<void> {
  const complaints = watched.complaints.filter((each) => allowed?.test(each) !== true);
  assert.deepEqual(complaints, [], 'the page complained');
  await watched.close();
}
