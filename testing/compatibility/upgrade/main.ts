/**
 * Upgrades two proxies and three nodes from one package to another and back, under load and with TLS. It follows
 * docs/operate.md#upgrade: first the proxies, and then `relevo rolling` of the package that is being installed.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { Command } from 'commander';
import { parseWholeNumber } from '#services/client/cli/option-values.js';
import { Cluster, until, waitForEqualFiles } from '#tools/cluster/index.js';
import { Load } from '../../load/load.js';
import { verifyReplicas } from '../../load/verdict.js';
import { outputOf, spawnRelevo } from '../../end-to-end/command.js';
import { packageFile } from '../../end-to-end/releases/package.js';
import { withServiceManager } from '../../end-to-end/releases/service-manager.js';
import { portsOfCluster } from '../../end-to-end/temporary.js';
import { makeSuccessor, unpack, type Build } from './builds.js';

/** Each mixture of builds must acknowledge this many writes. */
const WRITES_PER_STEP = 100;
const WAIT_MS_MAX = 60_000;

const { from, rounds, rate } = new Command('npm run test:long -- upgrade')
  .option(
    '--from <file>',
    'upgrade from this older package; default: from this release to a copy with another version',
  )
  .option('--rounds <count>', 'how often to upgrade and go back', parseWholeNumber, 1)
  .option('--rate <writes>', 'writes per second', parseWholeNumber, 300)
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse()
  .opts<{ from?: string; rounds: number; rate: number }>();

const scratch = mkdtempSync(join(tmpdir(), 'relevo-upgrade-'));
console.log(`after a failure, the data and the logs stay in ${scratch}`);
const ownPackage = await packageFile();
const older = unpack(from ?? ownPackage, scratch);
const current = unpack(ownPackage, scratch);
const newer = from === undefined ? makeSuccessor(current) : current;
assert.notEqual(older.release, newer.release, 'the two packages must have different versions');

const cluster = await Cluster.create({
  dataDirectory: join(scratch, 'data'),
  ports: portsOfCluster(),
  proxies: 2,
  tls: true,
  // With frequent snapshots, each build loads those of the other, and mixed nodes compare theirs.
  environment: { SNAPSHOT_BYTES: '64KiB', QUIET_SNAPSHOT: '1s' },
});
cluster.onDeath((text) => assert.fail(text));
for (const { name } of [...cluster.nodes, ...cluster.proxies]) install(name, older);
await cluster.startAll();
await cluster.waitUntilReady();

const clients = await Promise.all([1, 2, 3, 4].map(() => cluster.connect()));
const load = new Load({ clients, callers: 20, writesPerSecond: rate, prefix: 'upgrade/' });
load.start();
for (let round = 0; round < rounds; round++) {
  await changeTo(newer);
  await changeTo(older);
}
await waitForWrites();
const record = await load.stop();
await Promise.all(clients.map((client) => client.close()));

const found = {
  failed: record.failures,
  stale: record.staleReads,
  ...(await verifyReplicas(cluster, record)),
};
assert.deepEqual(found, { failed: [], stale: [], lost: [], doubled: [], unexpected: [] });
const files = await waitForEqualFiles(cluster.nodes, [...record.puts.keys()], WAIT_MS_MAX);
if (files.equal === null) assert.fail(`the snapshots differ: ${files.found}`);
await cluster.stopAll();
rmSync(scratch, { recursive: true });
console.log(
  `${rounds} x ${older.release} to ${newer.release} and back: ${record.writesAcknowledged} writes and ${record.reads} reads, ` +
    `none failed, lost or doubled; equal snapshots; longest pause ${Math.round(record.longestGapMs)} ms`,
);

/** Takes effect at the next start of the process. */
function install(name: string, { programs }: Build): void {
  const child = cluster.process(name);
  const isProxy = cluster.proxies.some((proxy) => proxy.name === name);
  child.settings = {
    ...child.settings,
    program: join(programs, isProxy ? 'proxy.mjs' : 'follower.mjs'),
  };
}

function waitForWrites(): Promise<void> {
  const wanted = load.record.writesAcknowledged + WRITES_PER_STEP;
  return until(
    'writes are acknowledged',
    () => load.record.writesAcknowledged >= wanted,
    WAIT_MS_MAX,
  );
}

async function restart(name: string, build: Build): Promise<void> {
  await waitForWrites();
  await cluster.stop(name);
  install(name, build);
  await cluster.start(name);
}

async function changeTo(build: Build): Promise<void> {
  for (const { name, httpPort } of cluster.proxies) {
    await restart(name, build);
    const isReady = () =>
      fetch(`http://127.0.0.1:${httpPort}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      );
    await until(`${name} is ready`, isReady, WAIT_MS_MAX);
  }
  const options = {
    program: join(build.programs, 'client.mjs'),
    directory: scratch,
    environment: {
      RELEVO_ENDPOINTS: cluster.endpoints.join(),
      RELEVO_TLS_DIR: cluster.tlsDirectory,
    },
  };
  await withServiceManager(
    (name) => restart(name, build).then(() => 0),
    (command) => outputOf(spawnRelevo(['rolling', '--run', command], options)),
  );
  await cluster.waitUntilReady();
  const { nodes } = await cluster.status(WAIT_MS_MAX);
  assert.deepEqual(
    nodes.map(({ state }) => state?.release),
    cluster.nodes.map(() => build.release),
  );
  console.log(`all run ${build.release}; ${load.record.writesAcknowledged} writes so far`);
}
