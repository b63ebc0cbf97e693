/**
 * `npm run test:long -- etcd-clients`: real clients of etcd use one cluster, while its leader is killed again and
 * again. Ends with exit status 1 if a client noticed, and with 77 if this machine can't run any of them.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { formatTable } from '#services/client/cli/output/printer.js';
import { Command, InvalidArgumentError } from 'commander';
import { Cluster } from '#tools/cluster/index.js';
import { CLIENTS, GO_FOR_STM, versionOf, type Client } from './clients.js';
import { runGoLoad } from './go-load.js';
import { runGoStm } from './go-stm.js';
import { runThroughKills, type Result } from './kills.js';
import { runPageExample } from './page-examples.js';
import { prepare } from './program.js';

/** Data in memory, because the nodes need not survive a power failure here. */
const ROOT = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();

/** The headings of the examples in docs/etcd.md, by the library that they use. */
const EXAMPLES = new Map([
  ['etcd3gw', 'Python'],
  ['go.etcd.io/etcd/client/v3', 'Go'],
]);

interface Options {
  readonly only: readonly Client[];
  readonly kills: number;
  readonly load?: true;
  readonly stm?: true;
}

const program = new Command('etcd-clients')
  .description('Real clients of etcd, while the leader is killed again and again.')
  .option('--only <names>', 'some of the clients, such as go,python', named, CLIENTS)
  .option('--kills <count>', 'how often the leader is killed', whole, 5)
  .option('--load', 'afterwards, the Go client makes many calls, large reads and transactions')
  .option(
    '--stm',
    'only the transactions of the Go client; with --kills 0, to compare their rates',
  );
program.parse();
process.on('SIGTERM', () => process.exit(143));
process.on('SIGINT', () => process.exit(130));
const options = program.opts<Options>();
process.exitCode = await (options.stm === true ? compareStm(options) : main(options));

async function compareStm({ kills }: Options): Promise<number> {
  const obstacle = await prepare(GO_FOR_STM);
  if (obstacle !== null) {
    console.log(obstacle.text);
    return obstacle.isMissing ? 77 : 1;
  }
  await runGoStm(/* hasFailover */ kills > 0);
  return 0;
}

async function main({ only, kills, load }: Options): Promise<number> {
  const kits = [...new Set(only.map(({ kit }) => kit))];
  const obstacles = new Map(
    // All at the same time, because downloads mostly wait.
    await Promise.all(kits.map(async (kit) => [kit, await prepare(kit)] as const)),
  );
  const ready: Client[] = [];
  const failed: Result[] = [];
  for (const client of only) {
    const obstacle = obstacles.get(client.kit) ?? null;
    if (obstacle === null) ready.push(client);
    else if (obstacle.isMissing) console.log(`${client.name}: NOT RUN: ${obstacle.text}`);
    else failed.push({ client, kills: 0, report: null, problems: [obstacle.text] });
  }
  if (ready.length + failed.length === 0) return 77;
  const results = [
    ...failed,
    ...(await withCluster((cluster) => runThroughKills(cluster, ready, kills))),
  ];
  print(results);
  for (const client of ready) await checkExample(client);
  if (load === true) {
    await runGoLoad();
    await runGoStm(/* hasFailover */ true);
  }
  return results.every(({ problems }) => problems.length === 0) ? 0 : 1;
}

/** Throws if the page has an example for this client that does not work. */
async function checkExample({ library }: Client): Promise<void> {
  const heading = EXAMPLES.get(library);
  if (heading === undefined) return;

  assert.equal(await withCluster((cluster) => runPageExample(heading, cluster)), 'hello');
  console.log(`The example for ${heading} in docs/etcd.md works as printed.`);
}

async function withCluster<T>(use: (cluster: Cluster) => Promise<T>): Promise<T> {
  const dataDirectory = mkdtempSync(join(ROOT, 'relevo-etcd-clients-'));
  process.on('exit', () => rmSync(dataDirectory, { recursive: true, force: true }));
  const cluster = await Cluster.start({ dataDirectory, ports: 'random', proxies: 2 });
  try {
    return await use(cluster);
  } finally {
    await cluster.stopAll();
  }
}

function print(results: readonly Result[]): void {
  const head = ['client', 'library', 'operations', 'kills', 'errors', 'longest gap'];
  const rows = results.map(({ client, kills, report }) => [
    client.name,
    `${client.library} ${versionOf(client)}`,
    `${report?.operations ?? '-'}`,
    `${kills}`,
    `${report?.errors.length ?? '-'}`,
    report === null ? '-' : `${report.longestGapMs} ms`,
  ]);
  console.log(formatTable(head, rows).join('\n'));
  for (const { client, problems } of results) {
    for (const problem of problems) console.log(`${client.name}: ${problem}`);
  }
}

function named(text: string): Client[] {
  return text.split(',').map((name) => {
    const found = CLIENTS.find((client) => client.name === name);
    if (found !== undefined) return found;
    const names = CLIENTS.map((client) => client.name).join(', ');
    throw new InvalidArgumentError(`There is no ${name}. The clients are ${names}.`);
  });
}

function whole(text: string): number {
  if (/^\d{1,3}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Give a whole number.');
}
