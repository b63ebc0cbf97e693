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
import { CASES, DEFAULT_CASES, type Case } from './cases.js';
import { consulVersion } from './consul.js';
import { delayLoopback, measureRoundTripMs } from './delay.js';
import { EtcdCluster } from './etcd/etcd-cluster.js';
import { HOW_TO_BUILD, NEWEST_ETCD } from './etcd/go-programs.js';
import { measureCase } from './measurement.js';
import { measureReplay } from './replay.js';
import { formatReport } from './report.js';
import {
  CONSUL,
  isOnlyEtcd,
  isOurs,
  needsEtcd,
  prepareSystem,
  systemsOf,
  type StartSystem,
} from './systems.js';
import type { System } from './system.js';
import { measureRows } from './table/measurement.js';
import { formatRows, type Measured } from './table/report.js';
import { isOverHttp, ROWS, type Row } from './table/rows.js';

interface Options {
  readonly cases: readonly Case[];
  readonly table?: readonly Row[];
  readonly rounds?: number;
  readonly seconds?: number;
  readonly warmUp?: number;
  readonly delay?: number;
  readonly etcd: string;
}

/** The built systems and load generators. */
interface Programs {
  readonly systems: ReadonlyMap<string, StartSystem>;
  readonly goCallers: CommandLine;
  readonly nodeCallers: (system: System) => CommandLine;
}

const NODE_CALLERS = fileURLToPath(new URL('node-callers/main.js', import.meta.url));
const CASE_DEFAULTS = { rounds: 10, seconds: 1.5, warmUp: 30 };
const TABLE_DEFAULTS = { rounds: 3, seconds: 0.7, warmUp: 10 };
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
  consul        three servers of the Consul on the PATH, only for --table 'http-*'
  proxy:COMMIT  the proxy of a commit, or of ".", in front of etcd
Settings follow a commit after commas: HEAD,LOG_LEVEL=debug
In a failover, etcd also runs as etcd:30/150 and as etcd:10/50.

${wrapAnsi(`Cases: ${CASES.map(({ name }) => name).join(', ')}`, HELP_COLUMNS)}
The cases node-* use the commit's library, or npm's etcd3. All others use
etcd's Go client, except replay, which measures only Relevo, with its library.

--table 'watch-*,status' chooses rows. The rows command-* need etcdctl beside
etcd. docs/performance.md lists the rows, and explains the method.`;

const command: Command = new Command('npm run bench --')
  .description(
    'Compares systems in short turns. Ratios refer to the first system, to etcd and to its proxy.',
  )
  .argument('[systems...]', 'the systems to compare', ['.', 'etcd', 'grpc-proxy'])
  .addOption(
    new Option('--cases <names>', 'a list, or "all"')
      .argParser(parseCases)
      .default(parseCases(DEFAULT_CASES), DEFAULT_CASES),
  )
  .addOption(
    new Option('--table [rows]', 'times each feature through each interface, in one table')
      .preset('*')
      .argParser(parseRows)
      .conflicts('cases'),
  )
  .option(
    '--rounds <count>',
    `the number of turns of each system ${usually('rounds')}`,
    parsePositive,
  )
  .option('--seconds <seconds>', `the length of a turn ${usually('seconds')}`, parsePositive)
  .option(
    '--warm-up <seconds>',
    `the length of the load before the turns ${usually('warmUp')}`,
    parsePositive,
  )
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
  const { cases, table, delay, etcd } = options;
  const missing = delay === undefined ? [] : missingFor(new Set(['network', 'delay']), null);
  if (missing.length > 0) refuse(missing.join('; '));
  const hasConsul = names.includes(CONSUL);
  if (hasConsul && table?.some(isOverHttp) !== true)
    throw new Error("Consul runs only in the rows of HTTP; add --table 'http-*'");
  const versions = checkTools(names.some(needsEtcd) ? etcd : null, hasConsul);
  const systems = new Map(names.map((name) => [name, prepareSystem(name, etcd)]));
  const goCallers: CommandLine = [buildCallers()];
  const needsEtcd3 =
    names.some(isOnlyEtcd) && (table ?? cases).some(({ isNodeProgram }) => isNodeProgram);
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
  const programs = { systems, goCallers, nodeCallers };
  await (table === undefined
    ? printCases(programs, options)
    : printTable(table, programs, options));
  relay?.stop();
}

async function printTable(
  rows: readonly Row[],
  programs: Programs,
  options: Options,
): Promise<void> {
  const { rounds, seconds, warmUp, etcd } = { ...TABLE_DEFAULTS, ...options };
  // After an error, the directory stays for its logs.
  const directory = mkdtempSync(join(RESULTS, 'data-'));
  const etcdctl = join(dirname(etcd), 'etcdctl');
  const plan = {
    ...programs,
    etcdctl,
    directory,
    rounds,
    turnMs: 1_000 * seconds,
    warmUpMs: 1_000 * warmUp,
  };
  const measured: Measured[] = [];
  try {
    for await (const [{ name, title }, samples] of measureRows(rows, plan)) {
      console.error(`measured ${name} (${measured.push([title, samples])} of ${rows.length})`);
      const ours = [...samples].flatMap(([system, each]) => (isOurs(system) ? each : []));
      if (ours.some(({ failed }) => failed > 0)) process.exitCode = 1;
    }
  } finally {
    console.log(
      `Medians of ${rounds} rounds.\n\n${formatRows([...programs.systems.keys()], measured)}`,
    );
  }
  rmSync(directory, { recursive: true, maxRetries: 3 });
}

async function printCases(
  { systems, goCallers, nodeCallers }: Programs,
  options: Options,
): Promise<void> {
  const { cases, rounds, warmUp, etcd } = { ...CASE_DEFAULTS, ...options };
  console.log(`Medians of ${rounds} rounds. The middle half of the ratios is in brackets.`);
  for (const each of cases) {
    console.log(`\n${each.name}: ${each.title}\n`);
    // After an error, the directory stays for its logs.
    const directory = mkdtempSync(join(RESULTS, 'data-'));
    const measure = each.isReplay === true ? measureReplay : measureCase;
    const compared = systemsOf(each, [...systems.keys()]);
    const samples = await measure(each, {
      systems: compared.map((name) => systems.get(name) ?? prepareSystem(name, etcd)),
      callersFor: each.isNodeProgram === true ? nodeCallers : () => goCallers,
      directory,
      rounds,
      turnMs: 1_000 * (options.seconds ?? each.seconds ?? CASE_DEFAULTS.seconds),
      warmUpMs: 1_000 * warmUp,
    });
    console.log(formatReport(compared, samples));
    rmSync(directory, { recursive: true, maxRetries: 3 });
    // During a fault, etcd is expected to fail requests. Its proxy also refuses each RangeStream.
    // And STM fails if its second read reaches a member that does not have the revision of the first yet.
    const mayEtcdFail = each.fault !== undefined || ['stream', 'stm'].includes(each.load.kind);
    const checked = samples.filter((_, at) => !mayEtcdFail || !isOnlyEtcd(compared[at] ?? ''));
    if (checked.flat().some(({ failed }) => failed > 0)) process.exitCode = 1;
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

function parseCases(text: string): readonly Case[] {
  if (text === 'all') return CASES;
  return text.split(',').map((name) => {
    const found = CASES.find((each) => each.name === name);
    if (found !== undefined) return found;
    throw new InvalidArgumentError(`The cases are ${CASES.map((each) => each.name).join(', ')}.`);
  });
}

function parseRows(text: string): readonly Row[] {
  const chosen = text.split(',').flatMap((pattern) => {
    const found = ROWS.filter(({ name }) =>
      pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern,
    );
    if (found.length > 0) return found;
    throw new InvalidArgumentError(
      `There is no row ${pattern}. The rows are ${ROWS.map(({ name }) => name).join(', ')}.`,
    );
  });
  return [...new Set(chosen)];
}

function usually(name: keyof typeof CASE_DEFAULTS): string {
  return `(usually ${CASE_DEFAULTS[name]}, in the table ${TABLE_DEFAULTS[name]})`;
}

function parsePositive(text: string): number {
  if (Number(text) > 0) return Number(text);
  throw new InvalidArgumentError('Expected a number above 0.');
}
