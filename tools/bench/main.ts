/** `npm run bench` measures three nodes and a proxy on this host. docs/performance.md has the method and the results. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import process from 'node:process';
import { compare, type Row } from './comparison.js';
import { EtcdCluster } from './etcd/etcd-cluster.js';
import { measureFailover } from './failover.js';
import { measureFairness } from './fairness.js';
import { findingsTable, type Finding } from './finding.js';
import { GO_CALLERS, HOW_TO_BUILD, NEWEST_ETCD } from './etcd/go-programs.js';
import { TITLES, type ClientKind, type Kind } from './operations.js';
import { drawPlot } from './plot.js';
import { measureSize, SIZE_PARTS } from './size.js';
import { CASES, measureSpeed } from './speed.js';
import { measureSteadiness } from './steady.js';
import { startEtcd, startProxyFor, startRelevo, type Subject } from './subject.js';
import { formatTable } from './table.js';
import { measureWork } from './work.js';

interface Options {
  readonly node: number;
  readonly compare?: 'etcd';
  readonly etcd: string;
  readonly beside?: string;
  readonly clients: readonly ClientKind[];
  readonly kinds: readonly Kind[];
  readonly callers: readonly number[];
  readonly rates?: readonly number[];
  readonly value: number;
  readonly rounds: number;
  readonly seconds: number;
  readonly warmUp: number;
  readonly set?: Readonly<Record<string, string>>;
  readonly root: string;
  readonly plot?: string;
  readonly json?: boolean;
}

const WRONG_USAGE = 2;
/** The exit status if a program that should be measured is missing. */
const NOT_RUN = 77;
/** The release that install.sh and the image use. */
const SHIPPED_NODE = 24;
const NPM_RELEASE = '11';
const KINDS = Object.keys(TITLES);

const command = new Command('npm run bench --')
  .description(
    'Measures rates, latencies and processor time. Lists are separated by commas. docs/performance.md has the method.',
  )
  .exitOverride(({ exitCode }) => process.exit(exitCode === 1 ? WRONG_USAGE : exitCode))
  .addOption(
    new Option('--compare <what>', 'also measure this system in the same run').choices(['etcd']),
  )
  .option(
    '--node <major>',
    'the release of Node.js; npm installs it if another one runs',
    count,
    SHIPPED_NODE,
  )
  .option('--etcd <path>', 'the program of etcd', NEWEST_ETCD)
  .option('--beside <path>', 'the program of another release of etcd, to measure it too')
  .option(
    '--clients <list>',
    "relevo (the library), etcd (a small client of etcd's API)",
    parseChoices(['relevo', 'etcd']),
    ['relevo', 'etcd'],
  )
  .option('--kinds <list>', KINDS.join(', '), parseChoices(KINDS), ['put', 'get'])
  .option('--callers <list>', 'closed loops with this many callers', counts, [1, 100, 1_000])
  .option('--rates <list>', 'instead: open loops with this many requests a second', counts)
  .option('--value <bytes>', 'the size of each value', count, 100)
  .option('--rounds <n>', 'how often to repeat each measurement', count, 5)
  .option('--seconds <n>', 'seconds for each measurement', count, 3)
  .option('--warm-up <n>', 'seconds of load before the rounds of each case', count, 8)
  .option('--set <NAME=VALUE>', "a setting for Relevo's processes; may be repeated", setting)
  .option('--root <dir>', 'directory for the data; it must be on a real disk', 'results/bench')
  .option('--plot <file>', 'also draw the results as SVG')
  .option('--json', 'print the results as JSON')
  .hook('preAction', switchNodeRelease)
  .action(() => sideBySide(false));
command
  .command('speed')
  .description(
    "Compares with etcd at lists, events, leases and large values, with etcd's Go client.",
  )
  .option(
    '--only <cases>',
    'which cases to run',
    parseChoices(Object.keys(CASES)),
    Object.keys(CASES),
  )
  .action(async ({ only: cases }: { only: string[] }) => {
    const options = command.opts<Options>();
    const machine = checkMachine(options, true, true);
    show(await measureSpeed({ ...options, cases, log }), machine);
  });
command
  .command('size')
  .description(
    'Measures memory, restarts and pauses with much data. The parts large and churn are long, and run only if you name them.',
  )
  .option(
    '--only <parts>',
    Object.keys(SIZE_PARTS).join(', '),
    parseChoices(Object.keys(SIZE_PARTS)),
    ['values', 'keys', 'watches'],
  )
  .option('--minutes <n>', 'how long the part churn runs', count, 60)
  .action(async ({ only: parts, minutes }: { only: string[]; minutes: number }) => {
    const options = command.opts<Options>();
    checkMachine(options, true, true);
    report(await measureSize({ ...options, parts, minutes, log }));
  });
command
  .command('over-etcd')
  .description('Measures what a proxy in front of an etcd cluster costs.')
  .action(() => sideBySide(true));
command
  .command('fairness')
  .description('Measures how much a client with 8,000 requests in flight delays another one.')
  .action(async () => report(await measureFairness({ ...command.opts<Options>(), log })));
command
  .command('steady')
  .description(
    'Runs at 70 % of the capacity. Latency, memory, open files and garbage collection must stay flat.',
  )
  .option('--minutes <n>', 'how long', count, 60)
  .action(async ({ minutes }: { minutes: number }) => {
    report(await measureSteadiness(command.opts<Options>().root, minutes, log));
  });
command
  .command('failover')
  .description('Kills the leader again and again under 1,500 puts a second, and measures the gaps.')
  .option('--kills <n>', 'how often, for each API', count, 50)
  .action(async ({ kills }: { kills: number }) => {
    report(await measureFailover(command.opts<Options>().root, kills, log));
  });
command
  .command('work')
  .description(
    'Counts system calls, wake-ups and garbage of each process, for each operation. Needs Linux.',
  )
  .action(async () => console.log(await measureWork(command.opts<Options>())));
await command.parseAsync();

/** If another release of Node runs than the chosen one, runs the benchmark on the chosen one, and exits. */
function switchNodeRelease(benchmark: Command): void {
  const { node } = benchmark.opts<Options>();
  if (process.versions.node.startsWith(`${node}.`)) return;
  const args = ['scripts/on-node.sh', String(node), NPM_RELEASE, 'node', ...process.argv.slice(1)];
  const { status, error } = spawnSync('bash', args, { stdio: 'inherit' });
  if (error !== undefined || status === NOT_RUN)
    log(`Install Node.js ${node}, or add --node ${parseInt(process.versions.node)}.`);
  process.exit(status ?? NOT_RUN);
}

async function sideBySide(isOverEtcd: boolean): Promise<void> {
  const options = command.opts<Options>();
  const { root, set, rates, beside } = options;
  const needsEtcd = isOverEtcd || options.compare !== undefined;
  const machine = checkMachine(options, needsEtcd);
  const subjects: Subject[] = [];
  try {
    const etcd = needsEtcd ? await startEtcd(root, options.etcd) : null;
    if (etcd !== null) subjects.push(etcd);
    if (etcd !== null && isOverEtcd) {
      subjects.unshift(await startProxyFor(etcd.cluster, 'proxy', { ...set }));
    } else subjects.unshift(await startRelevo(root, set));
    if (beside !== undefined) {
      subjects.push(await startEtcd(root, beside, `etcd ${String(EtcdCluster.installed(beside))}`));
    }
    const loads =
      rates?.map((perSecond) => ({ perSecond })) ?? options.callers.map((callers) => ({ callers }));
    show(await compare(subjects, { ...options, loads, valueBytes: options.value }, log), machine);
  } finally {
    for (const subject of subjects) await subject.stop();
  }
}

/** Prints and draws the rows. The exit status is 1 if a request has failed. */
function show(rows: readonly Row[], machine: string): void {
  const { json, plot, rates } = command.opts<Options>();
  console.log(json === true ? JSON.stringify(rows) : formatTable(rows));
  if (plot !== undefined)
    writeFileSync(plot, drawPlot(rows, rates === undefined ? 'rate' : 'p99', machine));
  if (rows.some(({ rounds }) => rounds.some(({ failed }) => failed > 0))) process.exitCode = 1;
}

/** Prints and returns a description of the machine. Ends the process if a program is missing. */
function checkMachine({ etcd, beside }: Options, needsEtcd: boolean, needsGo = false): string {
  const missing = (path: string): never =>
    command.error(`NOT RUN: ${path} is missing; ${HOW_TO_BUILD}`, { exitCode: NOT_RUN });
  if (beside !== undefined && EtcdCluster.installed(beside) === null) missing(beside);
  if (needsGo && !existsSync(GO_CALLERS)) missing(GO_CALLERS);
  const host = `${cpus().length} x ${cpus()[0]?.model ?? 'unknown'}, Node ${process.versions.node}`;
  const machine = needsEtcd
    ? `${host}, etcd ${EtcdCluster.installed(etcd) ?? missing(etcd)}`
    : host;
  log(`machine    ${machine}`);
  return machine;
}

/** Prints the findings. The exit status is 1 if a target was missed. */
function report(findings: readonly Finding[]): void {
  console.log(
    command.opts<Options>().json === true ? JSON.stringify(findings) : findingsTable(findings),
  );
  if (findings.some(({ isMet }) => isMet === false)) process.exitCode = 1;
}

function log(text: string): void {
  console.error(text);
}

function count(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Expected a whole number above 0.');
}

function counts(text: string): number[] {
  return text.split(',').map(count);
}

function parseChoices(known: readonly string[]): (text: string) => string[] {
  return (text) => {
    const names = text.split(',');
    if (names.every((name) => known.includes(name))) return names;
    throw new InvalidArgumentError(`Expected some of ${known.join(', ')}.`);
  };
}

function setting(text: string, earlier: Options['set']): Options['set'] {
  const [, name, value = ''] = /^(\w+)=(.*)$/.exec(text) ?? [];
  if (name === undefined) throw new InvalidArgumentError('Expected NAME=VALUE.');
  return { ...earlier, [name]: value };
}
