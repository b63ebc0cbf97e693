/** `npm run bench` compares commits and etcd on this host. docs/performance.md has the method. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { cpus } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isInside, runInside } from '../fault-injection/hosts/namespaces.js';
import { missingFor } from '../fault-injection/hosts/needs.js';
import { buildCallers, installEtcd3, RESULTS } from './builds.js';
import type { CommandLine } from './callers.js';
import wrapAnsi from 'wrap-ansi';
import { consulVersion } from './consul.js';
import { delayLoopback, measureRoundTripMs } from './delay.js';
import { EtcdCluster } from './etcd/etcd-cluster.js';
import { HOW_TO_BUILD, NEWEST_ETCD } from './etcd/go-programs.js';
import { measureGroup } from './measurement.js';
import { formatReport, type Measured } from './report.js';
import type { Row } from './row.js';
import { chooseRows, DEFAULT_ROWS, groupRows, ROWS } from './rows.js';
import type { Plan } from './subject.js';
import type { System } from './system.js';
import { CONSUL, isOnlyEtcd, isOurs, needsEtcd, prepareSystem } from './systems.js';

interface Options {
  readonly rows: string;
  readonly list?: true;
  readonly share?: true;
  readonly details?: true;
  readonly rounds: number;
  readonly seconds: number;
  readonly warmUp: number;
  readonly delay?: number;
  readonly etcd: string;
}

const NODE_CALLERS = fileURLToPath(new URL('node-callers/main.js', import.meta.url));
/** The exit status if a tool is missing. */
const NOT_RUN = 77;

const HELP_COLUMNS = 80;
const HELP = `
Systems:
  .             three nodes and a proxy of the working tree
  COMMIT        the same of a commit, branch or tag
  /PATH         the same of another clone, which is built
  etcd          three members of etcd
  etcd:30/150   the same, with this heartbeat and election timeout in ms
  grpc-proxy    etcd's own proxy in front of etcd
  consul        three servers of the Consul on the PATH, only for --rows 'http-*'
  proxy:COMMIT  the proxy of a commit, or of ".", in front of etcd
Settings follow a commit after commas: HEAD,LOG_LEVEL=debug
In a failover, etcd also runs as etcd:30/150 and as etcd:10/50.

--rows 'watch-*,status' chooses rows, and --rows features those from put1 to
new-get. The rows library-* use the commit's library, or npm's etcd3. The rows
command-* need etcdctl beside etcd. docs/performance.md explains the method.`;

const LEGEND = `In brackets: a cold rate, the range of a wait, or the middle half of the multiples.
A rate with + still rose at the end of its warm-up.`;

const command: Command = new Command('npm run bench --')
  .description(
    'Compares systems in short turns. Multiples refer to etcd, or else to the first system.',
  )
  .argument('[systems...]', 'the systems to compare', ['.', 'etcd', 'grpc-proxy'])
  .option('--rows <names>', 'what to measure', DEFAULT_ROWS)
  .option('--list', 'only print the names of all rows')
  .option('--share', 'light rows share their clusters: quicker, but without cold rates')
  .option('--details', 'adds latency, processor time and memory')
  .option('--rounds <count>', 'the number of turns of each system', parsePositive, 7)
  .option(
    '--seconds <seconds>',
    'the length of a turn, and of a slice of the warm-up',
    parsePositive,
    1,
  )
  .option('--warm-up <seconds>', 'the longest wait for a steady rate', parsePositive, 40)
  .option('--delay <ms>', 'adds this time to each round trip (needs root on Linux)', parsePositive)
  .addOption(
    new Option('--etcd <path>', "etcd's program").default(NEWEST_ETCD, 'the built one, or etcd'),
  )
  .addHelpText('after', HELP)
  .action(compare);

await command.parseAsync().catch((error: unknown) => {
  command.error(`error: ${error instanceof Error ? error.message : String(error)}`);
});

async function compare(names: readonly string[], options: Options): Promise<void> {
  if (options.list) {
    console.log(wrapAnsi(ROWS.map(({ name }) => name).join(', '), HELP_COLUMNS));
    return;
  }
  const { delay, etcd } = options;
  const rows = chooseRows(options.rows);
  const missing = delay === undefined ? [] : missingFor(new Set(['network', 'delay']), null);
  if (missing.length > 0) refuse(missing.join('; '));
  const hasConsul = names.includes(CONSUL);
  if (hasConsul && !rows.some(({ isOverHttp }) => isOverHttp))
    throw new Error("Consul runs only in the rows of HTTP; add --rows 'http-*'");
  const versions = checkTools(names.some(needsEtcd) ? etcd : null, hasConsul);
  const systems = new Map(names.map((name) => [name, prepareSystem(name, etcd)]));
  const goCallers: CommandLine = [buildCallers()];
  const needsEtcd3 = names.some(isOnlyEtcd) && rows.some(({ isNodeProgram }) => isNodeProgram);
  const etcd3 = needsEtcd3 ? installEtcd3() : '';
  // The builds come first, because nothing can be downloaded in the namespace.
  if (delay !== undefined && !isInside()) process.exit(await runInside());
  const relay = delay === undefined ? null : await delayLoopback(delay);
  const nodeCallers = ({ build }: System): CommandLine =>
    build === null
      ? [process.execPath, NODE_CALLERS, 'etcd3', etcd3]
      : [process.execPath, NODE_CALLERS, 'relevo', build];
  console.log(`${cpus().length} x ${cpus()[0]?.model ?? 'unknown processor'}, ${versions}`);
  console.log(`A round trip takes ${(await measureRoundTripMs()).toFixed(2)} ms.`);
  await printReport(groupRows(rows, options.share ?? false), names, options, {
    starterOf: (name) => systems.get(name) ?? prepareSystem(name, etcd),
    goCallers,
    nodeCallers,
    etcdctl: join(dirname(etcd), 'etcdctl'),
    rounds: options.rounds,
    turnMs: 1_000 * options.seconds,
    warmUpMsMax: 1_000 * options.warmUp,
  });
  relay?.stop();
}

/** After an error, it prints the rows so far, and the directory stays for its logs. */
async function printReport(
  groups: readonly Row[][],
  names: readonly string[],
  { details }: Options,
  plan: Omit<Plan, 'directory'>,
): Promise<void> {
  const measured: Measured[] = [];
  try {
    for (const group of groups) {
      const directory = mkdtempSync(join(RESULTS, 'data-'));
      for await (const each of measureGroup(group, names, { ...plan, directory })) {
        console.error(
          `measured ${each.row.name} (${measured.push(each)} of ${groups.flat().length})`,
        );
        const ours = [...each.samples].flatMap(([name, rounds]) => (isOurs(name) ? rounds : []));
        if (ours.some(({ failed }) => failed > 0)) process.exitCode = 1;
      }
      rmSync(directory, { recursive: true, maxRetries: 3 });
    }
  } finally {
    console.log(
      `Medians of ${plan.rounds} rounds. ${LEGEND}\n\n${formatReport(measured, details ?? false)}`,
    );
  }
}

/** Returns the versions of Node, etcd and Consul. Ends the process if a tool is missing. */
function checkTools(etcd: string | null, hasConsul: boolean): string {
  if (spawnSync('go', ['version']).status !== 0) {
    refuse("the load comes from etcd's Go client, but Go is missing; see https://go.dev/dl");
  }
  const versions = [`Node ${process.versions.node}`];
  if (etcd !== null) {
    const version = EtcdCluster.installed(etcd) ?? refuse(`${etcd} is missing; ${HOW_TO_BUILD}`);
    versions.push(`etcd ${version}`);
  }
  if (hasConsul)
    versions.push(`Consul ${consulVersion() ?? refuse('consul is missing; conda-forge has it')}`);
  return versions.join(', ');
}

function refuse(reason: string): never {
  command.error(`NOT RUN: ${reason}`, { exitCode: NOT_RUN });
}

function parsePositive(text: string): number {
  if (Number(text) > 0) return Number(text);
  throw new InvalidArgumentError('Expected a number above 0.');
}
