/**
 * `npm run test:long -- kubernetes`: two API servers of Kubernetes store their objects in one cluster,
 * while its leader is killed again and again. Ends with exit status 1 if a client of Kubernetes noticed,
 * and with 77 if this machine can't build the programs.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { Command, InvalidArgumentError } from 'commander';
import { REPOSITORY } from '../../fault-injection/repository.js';
import { CASES } from '../../fault-injection/cases.js';
import { nodeThatIs } from '../../fault-injection/faults/fault.js';
import { Hardware } from '../../fault-injection/hosts/hardware.js';
import { startSystem } from '../../fault-injection/systems/index.js';
import type { System } from '../../fault-injection/systems/system.js';
import { ApiServer, TOKEN } from './api-server.js';
import { ApiClient, type Report } from './api-client.js';

const SOURCES = join(REPOSITORY, 'testing', 'etcd', 'kubernetes', 'go');
/** The programs, and the logs of the API servers. */
const RESULTS = join(REPOSITORY, 'results', 'kubernetes');
/** Data in memory, because the nodes need not survive a power failure here. */
const ROOT = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();
/** With all nodes, before each kill. */
const BEFORE_MS = 10_000;
const ERRORS_SHOWN = 20;

interface Options {
  readonly kills: number;
  readonly over?: string;
}

const program = new Command('kubernetes')
  .description('API servers of Kubernetes, while the leader of their store is killed.')
  .option('--kills <count>', 'how often the leader is killed', whole, 5)
  .option('--over <path>', 'this etcd behind two proxies, instead of the nodes of Relevo');
program.parse();
process.on('SIGTERM', () => process.exit(143));
process.on('SIGINT', () => process.exit(130));
process.exitCode = await main(program.opts<Options>());

async function main({ kills, over }: Options): Promise<number> {
  const version = /k8s.io\/kubernetes v([\d.]+)/.exec(
    readFileSync(join(SOURCES, 'go.mod'), 'utf8'),
  )?.[1];
  if (!go('mod', 'download')) {
    console.log('NOT RUN: this machine has no Go 1.26, or does not get the packages');
    return 77;
  }
  console.log(`Building kube-apiserver ${String(version)}. The first time, this takes long.`);
  const flags = `-s -w -X k8s.io/component-base/version.gitVersion=v${String(version)}`;
  const packages = ['./client', 'k8s.io/kubernetes/cmd/kube-apiserver'];
  if (!go('build', '-ldflags', flags, '-o', `${RESULTS}/`, ...packages)) return 1;
  // The checks of the client must find mistakes.
  if (!go('test', '-vet=off', './client')) return 1;

  const store = await startStore(over);
  try {
    return print(await runThroughKills(store, kills), kills);
  } finally {
    await store.stop();
  }
}

/** Three nodes of Relevo, or three members of this etcd, behind two proxies. */
async function startStore(etcd: string | undefined): Promise<System> {
  const directory = mkdtempSync(join(ROOT, 'relevo-kubernetes-'));
  process.on('exit', () => rmSync(directory, { recursive: true, force: true }));
  const hardware = await Hardware.build({ nodes: 3, proxies: 2, clients: 0 }, new Set(), directory);
  return startSystem(etcd === undefined ? CASES.kills : { ...CASES['over-etcd'], etcd }, hardware);
}

function go(...words: readonly string[]): boolean {
  const environment = { ...process.env, CGO_ENABLED: '0' };
  const settings = { cwd: SOURCES, env: environment, stdio: 'inherit' } as const;
  return spawnSync('go', words, settings).status === 0;
}

async function runThroughKills(store: System, kills: number): Promise<Report> {
  const servers: ApiServer[] = [];
  let load: ApiClient | null = null;
  try {
    for (const number of [1, 2] as const) {
      const directory = join(RESULTS, `server-${number}`);
      const server = await ApiServer.start(
        join(RESULTS, 'kube-apiserver'),
        number,
        directory,
        store.endpoints,
      );
      servers.push(server);
      await server.waitUntilReady();
    }
    const running = new ApiClient(join(RESULTS, 'client'), [
      ...servers.map(({ address }) => address),
      TOKEN,
    ]);
    load = running;
    await running.progress();
    for (let kill = 1; kill <= kills; kill += 1) {
      await pause(BEFORE_MS);
      await (await nodeThatIs('leader', store)).kill();
      await running.progress();
      await store.recover();
    }
    return await running.end();
  } finally {
    load?.kill();
    for (const server of servers) server.stop();
  }
}

function print(report: Report, kills: number): number {
  const { writes, lists, events, kept, longestMs, errors } = report;
  console.log(`${writes} writes, ${lists} lists, ${events} events, ${kept} objects at the end`);
  console.log(`${kills} kills, ${errors.length} errors, longest wait ${longestMs} ms`);
  for (const error of errors.slice(0, ERRORS_SHOWN)) console.log(error);
  return errors.length === 0 ? 0 : 1;
}

function whole(text: string): number {
  if (/^\d{1,3}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Give a whole number.');
}
