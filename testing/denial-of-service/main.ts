/**
 * `npm run proof -- abuse`: runs all attacks on the ports of three nodes and a proxy, which are real processes, while a healthy
 * client works. Prints one line for each attack, and a summary. Exits with status 1 on any violation.
 */
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { Command, InvalidArgumentError } from 'commander';
import { Cluster } from '../../tools/cluster/index.js';
import { AttackerProcess } from './attacker-process.js';
import { ATTACKS } from './attacks/index.js';
import type { Attack } from './attacks/attack.js';
import { AttackRunner, type Verified } from './attack-runner.js';
import { detailsOf, lineOf } from './line.js';
import type { Holding } from './processes.js';

/**
 * A file system in memory. The test is about the ports, and disk stalls would distort the healthy client's latency
 * (syncs of 0.9 s were seen on a shared machine).
 */
const MEMORY = '/dev/shm';
const ROOT = existsSync(MEMORY) ? MEMORY : tmpdir();
const KEPT = join('results', 'abuse');
const NAMES = ATTACKS.map(({ name }) => name).join(', ');
/** The exit status for a run that neither passed nor failed, because the machine lacks something. */
const NOT_RUN = 77;
/** Long, so that a machine that pauses for a second causes no election. Then only an attack can change the leader. */
const ELECTION_TIMEOUT = '3000-5000ms';
/** A common limit for open files. It is lower than the default limit for connections. */
const OPEN_FILES = 1_024;
const LAUNCHER = ['/bin/sh', '-c', `ulimit -n ${OPEN_FILES}; exec "$0" "$@"`];
const SETTINGS = {
  /** The ports take their limits from the memory of the process, so these are the same on every machine. */
  MAX_MEMORY: '384MiB',
  /** Short, so that these time limits take effect during the run. */
  REQUEST_TIMEOUT: '5s',
  SESSION_TIMEOUT: '5s',
  /** Low enough that one address could take all of them in that time, if only its connections were limited. */
  MAX_SESSIONS: '2500',
};
/**
 * How much more memory a process may hold at the end than at the start, MiB, and how long it has to get there. A heap
 * that was full once stays large: never-reads leaves the proxy with about 110 MiB more, also after four runs in a row.
 * All attacks together left it with 171.
 */
const LEFT_MIB_MAX = 240;
const REST_MS = 6_000;

interface Options {
  readonly only?: readonly Attack[];
  readonly details: boolean;
}

const program = new Command('abuse')
  .description('Attacks every port. A healthy client must notice nothing.')
  .option('--only <names>', `in this order, also more than once, some of ${NAMES}`, attacksOf)
  .option('--details', 'print what each attack did, and the messages that it got', false)
  .parse();

process.exitCode = await main(program.opts<Options>());

async function main({ only = ATTACKS, details }: Options): Promise<number> {
  if (process.platform !== 'linux') {
    console.error('abuse: it needs /proc and the addresses 127.0.0.0/8, which only Linux has');
    return NOT_RUN;
  }
  const dataDirectory = mkdtempSync(join(ROOT, 'relevo-abuse-'));
  const cluster = await Cluster.create({
    dataDirectory,
    ports: 'random',
    electionTimeout: ELECTION_TIMEOUT,
    environment: SETTINGS,
  });
  const attacker = new AttackerProcess();
  let status = 1;
  try {
    for (const { process: one } of [...cluster.nodes, ...cluster.proxies]) {
      one.settings = { ...one.settings, launcher: LAUNCHER };
    }
    await cluster.startAll();
    await cluster.waitUntilReady();
    status = await attackAll(cluster, attacker, only, details);
    return status;
  } finally {
    attacker.end();
    await cluster.stopAll();
    // Keep the files of a failed run for inspection.
    if (status !== 0) {
      const kept = join(KEPT, basename(dataDirectory));
      cpSync(dataDirectory, kept, { recursive: true });
      console.error(`logs and data are kept in ${kept}`);
    }
    rmSync(dataDirectory, { recursive: true, force: true });
  }
}

async function attackAll(
  cluster: Cluster,
  attacker: AttackerProcess,
  attacks: readonly Attack[],
  details: boolean,
): Promise<number> {
  const runner = await AttackRunner.begin(cluster, attacker);
  const before = runner.holdings();
  const all: Verified[] = [];
  for (const attack of attacks) {
    const verified = await runner.play(attack);
    all.push(verified);
    console.log(lineOf(verified));
    if (details) for (const line of detailsOf(verified)) console.log(line);
  }
  await pause(REST_MS);
  const left = leftOf(before, runner.holdings());
  await runner.end();
  const violated = all.filter(({ violations }) => violations.length > 0);
  const isBack = left.every(({ mib }) => mib <= LEFT_MIB_MAX);
  console.log(summaryOf(all, violated.length, left));
  return violated.length === 0 && isBack ? 0 : 1;
}

interface Left {
  readonly name: string;
  readonly mib: number;
}

function leftOf(
  before: ReadonlyMap<string, Holding>,
  after: ReadonlyMap<string, Holding>,
): readonly Left[] {
  return [...after].map(([name, { residentMiB }]) => ({
    name,
    mib: residentMiB - (before.get(name)?.residentMiB ?? 0),
  }));
}

function summaryOf(all: readonly Verified[], violated: number, left: readonly Left[]): string {
  const sum = (pick: (verified: Verified) => number): number =>
    all.reduce((total, verified) => total + pick(verified), 0);
  const worst = Math.max(...all.map(({ trial }) => trial.during.p99Ms));
  const held = left.map(({ name, mib }) => `${name} ${mib.toFixed(0)}`).join(', ');
  return (
    `abuse: ${all.length} attacks, ${violated} violated; ` +
    `${sum(({ trial }) => trial.during.requests)} healthy requests under attack, ` +
    `${sum(({ trial }) => trial.during.failures.length)} failed, worst p99 ${worst.toFixed(1)} ms; ` +
    `MiB more than at the start, ${REST_MS / 1_000} s after: ${held} (at most ${LEFT_MIB_MAX})`
  );
}

function attacksOf(text: string): readonly Attack[] {
  return text.split(',').map((asked) => {
    const found = ATTACKS.find(({ name }) => name === asked);
    if (found === undefined) throw new InvalidArgumentError(`Give some of ${NAMES}.`);
    return found;
  });
}
