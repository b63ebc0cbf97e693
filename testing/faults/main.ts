/**
 * `npm run proof -- faults series|kills|blackout|majority-lost|members|quota|deletion|full-disk|long-life|over-etcd|etcd-resets`: real processes on this machine, real signals,
 * and a verdict. Ends with one line of figures; exit status 1 if anything was lost, doubled, failed or out of order.
 */
import { availableParallelism } from 'node:os';
import process from 'node:process';
import { Command, InvalidArgumentError } from 'commander';
import type { Cluster } from '../../tools/cluster/index.js';
import { blackout } from './blackout.js';
import { deleteMany } from './deletion.js';
import { loseMajority } from './majority-lost.js';
import { changeMembers } from './members.js';
import { fillUp } from './quota.js';
import { fillDisks } from './full-disk.js';
import { growthOf, liveLong, type Look } from './long-life.js';
import { hasOwnMounts, runWithOwnMounts } from '../storage/mount-namespace.js';
import { whyNoPower } from '../storage/power.js';
import { overEtcd, type OverEtcdOptions } from './over-etcd/index.js';
import { etcdResets, type ResetOptions } from './over-etcd/resets.js';
import { randomKills } from './random-kills.js';
import { FAULTS, KINDS, type Fault } from './kinds.js';
import { GAP_MS_MAX, passed, runFault, type RunResult } from './series.js';
import { withCluster } from './stage.js';

/** The exit status on a machine that can't run it. */
const NOT_RUN = 77;
const SIZE = { nodes: 3, proxies: 2 };
/** From the first command of the runbook until the data is served again. */
const SERVED_MS_MAX = 300_000;
/** Files go up and down between two snapshots, and heaps with the data that clients just wrote. */
const GROWTH_MAX = 1.15;
/** The machine may have other things to do in one half than in the other. */
const SLOWER_MAX = 1.5;

const program = new Command('faults').description(
  'Faults on real processes, and what clients saw.',
);
program
  .command('series')
  .description('The same fault again and again, under writes from 100 callers.')
  .option('--runs <n>', 'of each kind', count, 3)
  .option('--kinds <list>', `some of ${FAULTS.join(',')}`, kinds, FAULTS)
  .option('--rate <n>', 'writes per second; a run fails below two thirds of it', count, 1_500)
  .action(async (options: { runs: number; kinds: readonly Fault[]; rate: number }) => {
    process.exitCode = await series(options.kinds, options.runs, options.rate);
  });
program
  .command('kills')
  .description('Random kills, stops and freezes; the history is checked for linearizability.')
  .option('--nodes <n>', 'how many nodes', count, 3)
  .option('--seconds <n>', 'how long', count, 60)
  .option('--seed <n>', 'of victims, faults and calls', count, 1)
  .action(async (options: { nodes: number; seconds: number; seed: number }) => {
    process.exitCode = await kills(options.nodes, options.seconds, options.seed);
  });
program
  .command('blackout')
  .description('All nodes are killed at once under load, and started again.')
  .option('--runs <n>', 'how often', count, 3)
  .action(async (options: { runs: number }) => {
    process.exitCode = await blackouts(options.runs);
  });
program
  .command('majority-lost')
  .description(
    'Two of three disks are lost under 1,000 writes/s; the commands of the runbook bring the data back.',
  )
  .action(async () => {
    process.exitCode = await majorityLost();
  });
program
  .command('members')
  .description('Replaces, adds, removes and moves nodes under 1,000 writes/s from 100 callers.')
  .action(async () => {
    process.exitCode = await members();
  });
program
  .command('quota')
  .description('Puts without end: refused at the quota, and every node restarts.')
  .option('--heap <mib>', 'how much memory Node.js may use', count, 320)
  .option('--value <bytes>', 'the size of each value', count, 1_000)
  .action(async (options: { heap: number; value: number }) => {
    process.exitCode = await quota(options.heap, options.value);
  });
program
  .command('deletion')
  .description('Deletes very many keys at once, under 1,000 writes/s from 100 callers.')
  .option('--keys <n>', 'how many', count, 1_000_000)
  .action(async (options: { keys: number }) => {
    process.exitCode = await deletion(options.keys);
  });
program
  .command('full-disk')
  .description(
    'The disk of a node is full for a while; nobody restarts the node. Needs root on Linux.',
  )
  .action(async () => {
    process.exitCode = await fullDisk();
  });
program
  .command('long-life')
  .description('Hours at 1,000 requests/s from 100 callers: memory, files and latency stay flat.')
  .option('--minutes <n>', 'how long', count, 120)
  .action(async (options: { minutes: number }) => {
    process.exitCode = await longLife(options.minutes);
  });
program
  .command('over-etcd')
  .description('Proxies in front of an etcd cluster, whose leader is killed, frozen and cut off.')
  .option('--kills <n>', 'how often the leader is killed', countOrNone, 50)
  .option('--freezes <n>', 'how often it is frozen for a while', countOrNone, 20)
  .option('--cuts <n>', 'how often it loses its network for a while. Needs root', countOrNone, 10)
  .option('--proxy-kills <n>', 'how often a proxy is killed', countOrNone, 20)
  .option('--callers <n>', 'how many clients write at the same time', count, 50)
  .option('--seed <n>', 'of the calls', count, 1)
  .option('--etcd <path>', 'the program', 'etcd')
  .option('--direct', 'for comparison: without proxies. It only reports', false)
  .action(async (options: OverEtcdOptions) => {
    process.exitCode = await overEtcd(options);
  });
program
  .command('etcd-resets')
  .description('Proxies in front of an etcd whose connections are reset all the time. Needs root.')
  .option('--operations <n>', 'how many puts, deletes and transactions', count, 100_000)
  .option('--percent <n>', 'of the packets to etcd that are answered by a reset', count, 3)
  .option('--callers <n>', 'how many clients write at the same time', count, 50)
  .option('--seed <n>', 'of the calls', count, 1)
  .option('--etcd <path>', 'the program', process.env['ETCD'] ?? 'etcd')
  .action(async (options: ResetOptions) => {
    process.exitCode = await etcdResets(options);
  });
await program.parseAsync();

/** First the kinds that strike the nodes as they are shipped, then those that need breakable ones. */
async function series(faults: readonly Fault[], runs: number, rate: number): Promise<number> {
  const lines: string[] = [];
  const play = async (some: readonly Fault[], cluster: Cluster): Promise<number> => {
    let allPassed = true;
    for (const fault of some) {
      const results: RunResult[] = [];
      for (let run = 1; run <= runs; run++) {
        const result = await runFault(cluster, fault, run, rate);
        results.push(result);
        console.error(`${fault} ${run}/${runs}: ${describe(result)}`);
      }
      allPassed &&= results.every(passed);
      lines.push(summary(fault, results));
    }
    return allPassed ? 0 : 1;
  };
  let status = 0;
  for (const breakable of [false, true]) {
    const some = faults.filter((fault) => KINDS[fault].breakable === breakable);
    if (some.length === 0) continue;
    const ended = await withCluster({ ...SIZE, breakable }, (cluster) => play(some, cluster));
    status = Math.max(status, ended);
  }
  for (const line of lines) console.log(line);
  return status;
}

function describe(run: RunResult): string {
  const { lost, doubled, unasked } = run.verdict;
  const verdict = passed(run)
    ? 'passed'
    : `FAILED ${run.firstFailure ?? 'or too few writes/s, or too long an outage'}`;
  return (
    `${run.victim}, ${Math.round(run.writesPerSecond)} writes/s, outage ${Math.round(run.outageMs)} ms, ` +
    `${run.acknowledged} acknowledged, ${run.failed} failed, ${lost.length} lost, ` +
    `${doubled.length} doubled, ${unasked.length} unasked; ${run.reads} reads, ${run.failedReads} failed, ` +
    `${run.staleReads} stale, slowest ${Math.round(run.slowestReadMs)} ms: ${verdict}`
  );
}

function summary(fault: Fault, results: readonly RunResult[]): string {
  const total = (pick: (run: RunResult) => number): number =>
    results.reduce((sum, run) => sum + pick(run), 0);
  return (
    `${fault.padEnd(26)} ${results.length} runs, ${results.filter(passed).length} passed; ` +
    `${total((run) => run.acknowledged)} writes acknowledged, ${total((run) => run.failed)} failed, ` +
    `${total((run) => run.verdict.lost.length)} lost, ` +
    `${total((run) => run.verdict.doubled.length)} doubled; outage ${spread(results, (run) => run.outageMs)}; ` +
    `${total((run) => run.reads)} reads, ${total((run) => run.failedReads)} failed, ` +
    `${total((run) => run.staleReads)} stale; slowest ${spread(results, (run) => run.slowestReadMs)}`
  );
}

function spread(results: readonly RunResult[], pick: (run: RunResult) => number): string {
  const times = results.map(pick).sort((a, b) => a - b);
  const median = times[Math.floor(times.length / 2)] ?? 0;
  return `median ${Math.round(median)} ms, worst ${Math.round(times.at(-1) ?? 0)} ms`;
}

async function kills(nodes: number, seconds: number, seed: number): Promise<number> {
  return withCluster({ nodes, proxies: 2 }, async (cluster) => {
    console.error(`${nodes} nodes, ${seconds} s of random faults, seed ${seed} ...`);
    const result = await randomKills(cluster, seed, seconds);
    const faults = [...result.faults].map(([name, times]) => `${name} ${times}`).join(', ');
    const reads = [...result.readsByNode].map(([node, times]) => `${node}: ${times}`).join(', ');
    console.log(
      `kills: ${nodes} nodes, seed ${result.seed}, ${result.operations} operations checked on ` +
        `${result.keys} keys (${result.answered} answered, ${result.unknown} unknown, ` +
        `${result.undecided} keys undecided), linearizable reads by node ${reads}; ` +
        `faults: ${faults}; ${result.objection === null ? '0 violations' : 'VIOLATION'}`,
    );
    if (result.objection !== null) console.error(result.objection);
    const followersRead = result.readsByNode.size > 1;
    return result.objection === null && result.undecided === 0 && followersRead ? 0 : 1;
  });
}

async function blackouts(runs: number): Promise<number> {
  return withCluster({ nodes: 3, proxies: 1 }, async (cluster) => {
    let acknowledged = 0;
    let lost = 0;
    let doubled = 0;
    let worstMs = 0;
    for (let run = 1; run <= runs; run++) {
      const result = await blackout(cluster, run);
      acknowledged += result.acknowledged;
      lost += result.verdict.lost.length;
      doubled += result.verdict.doubled.length;
      worstMs = Math.max(worstMs, result.recoveredMs);
      console.error(`blackout ${run}/${runs}: back after ${Math.round(result.recoveredMs)} ms`);
    }
    console.log(
      `blackout: ${runs} times all nodes killed at once; ${acknowledged} writes acknowledged, ` +
        `${lost} lost, ${doubled} doubled; back after ${Math.round(worstMs)} ms at worst`,
    );
    return lost + doubled === 0 && acknowledged > 0 ? 0 : 1;
  });
}

async function majorityLost(): Promise<number> {
  return withCluster({ nodes: 3, proxies: 1 }, async (cluster) => {
    const result = await loseMajority(cluster);
    const { acknowledged, unreached, lost, verdict, servedMs, completeMs } = result;
    const wrong = [...lost, ...verdict.doubled, ...verdict.unasked];
    console.log(
      `majority-lost: ${acknowledged} writes acknowledged, ${unreached} of them never reached the node that is left; ` +
        `${lost.length} of the others lost, ${verdict.doubled.length} doubled; served again after ` +
        `${(servedMs / 1_000).toFixed(1)} s, three members after ${(completeMs / 1_000).toFixed(1)} s`,
    );
    if (wrong[0] !== undefined) console.error(wrong[0]);
    return wrong.length === 0 && acknowledged > 0 && servedMs <= SERVED_MS_MAX ? 0 : 1;
  });
}

async function members(): Promise<number> {
  return withCluster({ nodes: 3, proxies: 1 }, async (cluster) => {
    const { stages, record, verdict } = await changeMembers(cluster);
    for (const { name, tookMs, outageMs } of stages) {
      console.log(
        `${name.padEnd(24)} ${(tookMs / 1_000).toFixed(1)} s, longest gap ${Math.round(outageMs)} ms`,
      );
    }
    const wrong = verdict.lost.length + verdict.doubled.length + verdict.unasked.length;
    const { failures, staleReads } = record;
    console.log(
      `members: ${record.writesAcknowledged} writes acknowledged, ${failures.length} requests failed, ` +
        `${verdict.lost.length} lost, ${verdict.doubled.length} doubled, ${staleReads.length} stale reads`,
    );
    if (failures[0] !== undefined) console.error(failures[0].message);
    return wrong + failures.length + staleReads.length === 0 && record.writesAcknowledged > 0
      ? 0
      : 1;
  });
}

async function quota(heapMib: number, valueBytes: number): Promise<number> {
  const environment = { ...process.env, NODE_OPTIONS: `--max-old-space-size=${heapMib}` };
  return withCluster({ nodes: 3, proxies: 1, environment }, async (cluster) => {
    const result = await fillUp(cluster, valueBytes);
    const { written, refused, failures, ended, restartMs, roomMs, isComplete } = result;
    console.log(
      `quota: heap of ${heapMib} MiB; ${written} writes of ${valueBytes} bytes acknowledged, then ${refused} refused, ` +
        `${failures.length} failed otherwise; ${ended.length} processes ended; all nodes restarted in ` +
        `${(restartMs / 1_000).toFixed(1)} s ${isComplete ? 'with everything' : 'WITHOUT EVERYTHING'}; ` +
        `room ${Math.round(roomMs)} ms after half was deleted`,
    );
    for (const text of [...failures, ...ended]) console.error(text);
    const isWrong = failures.length + ended.length > 0 || !isComplete || roomMs === Infinity;
    return isWrong || refused === 0 ? 1 : 0;
  });
}

async function deletion(keys: number): Promise<number> {
  return withCluster({ nodes: 3, proxies: 1 }, async (cluster) => {
    const { deleted, tookMs, outageMs, record, verdict } = await deleteMany(cluster, keys);
    const { lost, doubled, unasked } = verdict;
    const { failures, writesAcknowledged } = record;
    console.log(
      `deletion: ${deleted} keys in ${Math.round(tookMs)} ms; longest gap of the other writes ` +
        `${Math.round(outageMs)} ms (limit ${GAP_MS_MAX}); ${writesAcknowledged} acknowledged, ` +
        `${failures.length} requests failed, ${lost.length} lost, ${doubled.length} doubled`,
    );
    if (failures[0] !== undefined) console.error(failures[0].message);
    const wrong = failures.length + lost.length + doubled.length + unasked.length;
    return wrong === 0 && deleted === keys && outageMs <= GAP_MS_MAX ? 0 : 1;
  });
}

async function fullDisk(): Promise<number> {
  const missing = whyNoPower();
  if (missing !== null) {
    console.error(`NOT RUN: ${missing}.`);
    return NOT_RUN;
  }
  if (!hasOwnMounts()) return runWithOwnMounts();
  return withCluster({ nodes: 3, proxies: 1 }, async (cluster) => {
    const { rounds, record, verdict } = await fillDisks(cluster);
    for (const { role, noticedMs, backMs, outageMs, faults } of rounds) {
      console.log(
        `full disk of the ${role.padEnd(8)} noticed after ${Math.round(noticedMs)} ms, longest gap ` +
          `${Math.round(outageMs)} ms; back ${(backMs / 1_000).toFixed(1)} s after there was room`,
      );
      for (const fault of faults) console.error(fault);
    }
    const { lost, doubled, unasked } = verdict;
    const { failures, staleReads, writesAcknowledged } = record;
    console.log(
      `full-disk: ${writesAcknowledged} writes acknowledged, ${failures.length} requests failed, ${lost.length} lost, ` +
        `${doubled.length} doubled, ${staleReads.length} stale reads`,
    );
    if (failures[0] !== undefined) console.error(failures[0].message);
    const wrong = lost.length + doubled.length + unasked.length + staleReads.length;
    const isWrong = wrong + failures.length + rounds.flatMap(({ faults }) => faults).length > 0;
    return isWrong || writesAcknowledged === 0 ? 1 : 0;
  });
}

async function longLife(minutes: number): Promise<number> {
  if (process.platform !== 'linux') {
    console.error('NOT RUN: it reads the memory of processes as Linux shows it.');
    return NOT_RUN;
  }
  if (minutes < 8) throw new InvalidArgumentError('Less than 8 minutes show nothing.');
  return withCluster({ nodes: 3, proxies: 1 }, async (cluster) => {
    const { looks, requests, failures } = await liveLong(cluster, minutes, (look) =>
      console.error(describeLook(look)),
    );
    const names = Object.keys(looks[0]?.liveMib ?? {});
    const live = names.map((name) => growthOf(looks, (look) => look.liveMib[name] ?? NaN));
    const share = processorShare(looks);
    const files = growthOf(looks, (look) => look.filesMib);
    const latency = growthOf(looks, (look) => look.p50);
    console.log(
      `long life: ${minutes} min, ${requests} requests, ${failures.length} failed; ` +
        `the cluster took ${Math.round(share * 100)} % of the processors; ` +
        `from the second quarter to the last: live heap ${names.map((name, at) => `${name} x ${live[at]?.toFixed(2)}`).join(', ')}; ` +
        `files x ${files.toFixed(2)}; median latency x ${latency.toFixed(2)}`,
    );
    for (const text of failures.slice(0, 5)) console.error(text);
    const isFlat = [...live, files].every((growth) => growth <= GROWTH_MAX);
    return isFlat && latency <= SLOWER_MAX && failures.length === 0 ? 0 : 1;
  });
}

/** Of all processors of this machine, from the first look to the last. */
function processorShare(looks: readonly Look[]): number {
  const [first, last] = [looks[0], looks.at(-1)];
  if (first === undefined || last === undefined) return NaN;
  const worked = last.processorSeconds - first.processorSeconds;
  return worked / ((last.atMinutes - first.atMinutes) * 60 * availableParallelism());
}

function describeLook({ atMinutes, memoryMib, liveMib, filesMib, p50, p99 }: Look): string {
  const memory = Object.entries(memoryMib).map(
    ([name, mib]) => `${name} ${Math.round(mib)} (${liveMib[name]?.toFixed(1)})`,
  );
  return (
    `${atMinutes.toFixed(0).padStart(3)} min  ${memory.join(', ')} MiB (live heap); files ${Math.round(filesMib)} MiB; ` +
    `p50 ${p50.toFixed(1)} ms, p99 ${p99.toFixed(1)} ms`
  );
}

function count(text: string): number {
  const value = Number(text);
  if (Number.isInteger(value) && value > 0) return value;
  throw new InvalidArgumentError('Give a whole number above 0.');
}

function countOrNone(text: string): number {
  return text === '0' ? 0 : count(text);
}

function kinds(text: string): readonly Fault[] {
  const asked = text.split(',');
  const found = FAULTS.filter((fault) => asked.includes(fault));
  if (found.length === asked.length) return found;
  throw new InvalidArgumentError(`Give some of ${FAULTS.join(',')}.`);
}
