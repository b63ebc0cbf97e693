/**
 * The fixture of the end-to-end tests. A start of a cluster takes seconds, so the tests of a Jest file share
 * their clusters. Everything else that a test gets here ends with that test. Tests that use it must not be concurrent.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Cluster } from '#tools/cluster/index.js';
import { relevo, type Answered } from './command.js';
import {
  clientsOf,
  createCluster,
  removeCluster,
  startCluster,
  untilLive,
  type Temporary,
  type TemporaryOptions,
} from './temporary.js';

export { outputOf, relevo, spawnRelevo, type Answered } from './command.js';
export { followersOf, leaderOf, until, untilLive, untilRecorded } from './temporary.js';

/** The cheapest cluster. Its clients and commands go to the node. */
export const ONE_NODE = { nodes: 1, proxies: 0 } as const;

/** An idle cluster uses the processor too. Beyond this number, the one that was not used for the longest time ends. */
const SHARED_CLUSTERS_MAX = 2;

export interface Fixture extends Temporary {
  /** Runs the command in this process (`relevo` of command.ts), with the cluster's endpoints and certificates. */
  readonly relevo: (...words: string[]) => Promise<Answered>;
  /** The address of the first proxy, or else of the first node. */
  readonly endpoint: string;
  /** The variables with which a command finds the cluster, for `spawnRelevo`. */
  readonly environment: Readonly<Record<string, string>>;
  /** A prefix for keys that no other test has. It ends with a slash. */
  readonly prefix: string;
  /** An empty directory. */
  readonly directory: string;
}

export interface SharedOptions extends TemporaryOptions {
  /** Runs once after the start, for example to add users. Tests share a cluster only if they give the same function. */
  readonly prepare?: (fixture: Fixture) => Promise<void>;
}

/** The most recently used one is last. */
const shared: { readonly options: SharedOptions; readonly cluster: Cluster }[] = [];
const cleanups: (() => unknown)[] = [];
let prefixesMade = 0;

afterEach(async () => {
  const errors: unknown[] = [];
  for (const cleanup of cleanups.splice(0).reverse()) {
    try {
      await cleanup();
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
});

afterAll(async () => {
  await Promise.all(shared.splice(0).map(({ cluster }) => removeCluster(cluster)));
});

/**
 * A ready cluster that all tests of the file with equal options share. The default has three nodes and a proxy.
 * A test may stop, kill or pause its processes, because they run again before the next test gets it. Any node may lead,
 * and the data of earlier tests stays. A test that changes members, users or files needs `ownCluster`.
 */
export async function sharedCluster(options: SharedOptions = {}): Promise<Fixture> {
  const at = shared.findIndex((entry) => isDeepStrictEqual(entry.options, options));
  const [known] = at === -1 ? [] : shared.splice(at, 1);
  const oldest = shared.length === SHARED_CLUSTERS_MAX ? shared.shift() : undefined;
  if (oldest !== undefined) await removeCluster(oldest.cluster);

  const { prepare, ...ofCluster } = options;
  const cluster = known?.cluster ?? (await createCluster(ofCluster));
  try {
    if (known === undefined) {
      await startCluster(cluster, ofCluster);
      await prepare?.(fixtureOf(cluster));
    } else await heal(cluster);
  } catch (error) {
    await removeCluster(cluster);
    throw error;
  }
  shared.push({ options, cluster });
  return fixtureOf(cluster);
}

/**
 * A shared cluster without keys and leases, for a test that reads all keys, or expects that only its own
 * writes make revisions.
 */
export async function emptyCluster(options: SharedOptions = {}): Promise<Fixture> {
  const fixture = await sharedCluster(options);
  const client = await fixture.connect();
  // A lease may expire before it is revoked.
  await Promise.allSettled(
    (await client.lease.list()).map(({ lease }) => client.lease.revoke(lease)),
  );
  await client.delete({ all: true });
  return fixture;
}

/** A ready cluster for this test alone. Take the smallest that shows the point. */
export async function ownCluster(options: TemporaryOptions): Promise<Fixture> {
  const fixture = await idleCluster(options);
  await startCluster(fixture.cluster, options);
  return fixture;
}

/** A cluster for this test alone, of which no process runs yet. */
export async function idleCluster(options: TemporaryOptions): Promise<Fixture> {
  const cluster = await createCluster(options);
  afterTest(() => removeCluster(cluster));
  return fixtureOf(cluster);
}

/** An empty directory, which is removed after this test. */
export function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'relevo-test-'));
  afterTest(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Runs `cleanup` after this test, even if it fails. The newest one runs first. */
export function afterTest(cleanup: () => unknown): void {
  cleanups.push(cleanup);
}

function fixtureOf(cluster: Cluster): Fixture {
  const { connect, close } = clientsOf(cluster);
  afterTest(close);
  const directory = temporaryDirectory();
  const { proxies, nodes, tlsDirectory } = cluster;
  const endpoints = (proxies.length > 0 ? proxies : nodes).map(({ address }) => address);
  const environment = {
    RELEVO_ENDPOINTS: endpoints.join(),
    ...(tlsDirectory !== undefined && { RELEVO_TLS_DIR: tlsDirectory }),
  };
  prefixesMade += 1;
  return {
    cluster,
    connect,
    relevo: (...words) => relevo(words, { directory, environment }),
    endpoint: endpoints[0] ?? '',
    environment,
    prefix: `test-${prefixesMade}/`,
    directory,
  };
}

async function heal(cluster: Cluster): Promise<void> {
  for (const { name, process } of [...cluster.nodes, ...cluster.proxies]) {
    if (process.state === 'paused') cluster.resume(name);
    if (process.state === 'stopped') await cluster.start(name);
  }
  // The proxy may still have the state of a node's previous process.
  for (const { name } of cluster.nodes) await untilLive(cluster, name);
  await cluster.waitUntilReady();
}
