// `npm run cost` counts the work for each operation in a real cluster, and fails if a count is more than 10 % above
// cost/baseline.json. `-- --note` writes that file. Unlike times, these counts hardly depend on the machine.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { program } from 'commander';
import { countCalls } from './cost/calls.js';
import { DIST, takeReports, withCountedCluster } from './cost/cluster.js';

const BASELINE = new URL('cost/baseline.json', import.meta.url);
const GROWTH_MAX = 1.1;
/** On a slow machine, timers add a few system calls to a burst. Without batches there would be many times as many. */
const BURST_CALLS_GROWTH_MAX = 1.5;
const BURSTS = 40;
/** After a put, the commit index and the note in the log follow within this time. */
const SETTLE_MS = 26;
/** After the last put, keys.txt is written within this time. */
const KEYS_FILE_MS = 3_000;
const NOT_RUN = 77;

const options = program
  .name('npm run cost --')
  .description(
    'Counts the work for each operation in a real cluster, and fails if it has grown. See docs/testing.md.',
  )
  .option('--note', 'write the counts to scripts/cost/baseline.json')
  .parse()
  .opts();
if (!existsSync('/proc/self/io')) {
  console.error('NOT RUN: this system has no /proc/self/io');
  process.exit(NOT_RUN);
}
// This process is the client, so its calls count too.
await import('./cost/reporter.js');
const { etcdClient, relevoClient } = await import(`${DIST}tools/bench/clients.js`);
const { createOperation } = await import(`${DIST}tools/bench/operations.js`);

// Heartbeats depend on time, and not on the operations.
const settings = { ELECTION_TIMEOUT: '4500-6000ms', HEARTBEAT: '1500ms' };
const counts = await withCountedCluster(settings, countAll);
if (options.note) writeFileSync(BASELINE, `${JSON.stringify(counts, null, 2)}\n`);
judge(counts, JSON.parse(readFileSync(BASELINE, 'utf8')));

async function countAll({ endpoints }, servers) {
  const processes = [{ name: 'client', pid: process.pid }, ...servers];
  const found = {};
  for (const [api, connect] of [
    ['own client', relevoClient],
    ['etcd API', etcdClient],
  ]) {
    const client = await connect(endpoints, 100);
    for (const kind of ['put', 'get', 'txn']) {
      const operation = await createOperation(kind, client, 100);
      for (const size of [100, 1]) {
        const burst = async () => {
          await Promise.all(Array.from({ length: size }, (_, n) => operation(n)));
          if (kind !== 'get') await pause(SETTLE_MS);
        };
        for (const [what, count] of Object.entries(await countCase(processes, burst, size))) {
          found[`${api}, ${size} x ${kind}: ${what}`] = Math.round(count);
        }
      }
    }
    // A burst of transactions takes so long that timers add writes on a slow machine.
    delete found[`${api}, 100 x txn: system calls that write`];
    await client.close();
  }
  return { ...found, ...(await countEventsAndLists(etcdClient(endpoints, 100), processes)) };
}

/** Their system calls depend on how fast the other side reads, so they are left out. */
async function countEventsAndLists(client, processes) {
  const found = {};
  const count = async (name, burst, size) => {
    const counts = await countCase(processes, burst, size);
    for (const what of ['bytes written and sent', 'function calls'])
      found[`etcd API, ${name}: ${what}`] = Math.round(counts[what]);
  };
  const watchedPut = await createOperation('watched', client, 100);
  await count('1,000 events', () => watchedPut(0).then(() => pause(SETTLE_MS)), 1_000);
  const value = Buffer.alloc(200, 0xfe);
  await Promise.all(
    Array.from({ length: 100 }, async (_, caller) => {
      for (let n = 0; n < 20; n++) await client.put(Buffer.from(`list/${caller}/${n}`), value);
    }),
  );
  await pause(KEYS_FILE_MS);
  await count(
    'list of 2,000',
    () => client.list(Buffer.from('list/'), Buffer.from('list0')),
    2_000,
  );
  await client.close();
  return found;
}

/** The counts for one burst of `size` operations, in all processes together. */
async function countCase(processes, burst, size) {
  await burst();
  await takeReports(processes);
  const roles = [...new Set(processes.map(({ name }) => name))];
  const look = () => roles.map((role) => written(processes.filter(({ name }) => name === role)));
  const samples = [look()];
  while (samples.length <= BURSTS) {
    await burst();
    samples.push(look());
  }
  const total = (what) =>
    sum(roles.map((_, role) => withoutTimers(samples.map((sample) => sample[role][what]))));
  const io = {
    'system calls that write': total('calls'),
    'bytes written and sent': total('bytes'),
  };
  // Beside single operations, the calls of timers would count too.
  return size === 1 ? io : { ...io, 'function calls': await functionCalls(processes, size) };
}

/** Timers add to some bursts, so this takes a low one of the differences between the totals. */
function withoutTimers(totals) {
  const differences = totals.slice(1).map((total, at) => total - totals[at]);
  return differences.sort((a, b) => a - b)[BURSTS / 10];
}

/** To sockets and files. Each batch, and each sync of the log, is one such call. */
function written(processes) {
  const texts = processes.map(({ pid }) => readFileSync(`/proc/${pid}/io`, 'utf8'));
  const field = (line) => sum(texts.map((text) => Number(line.exec(text)[1])));
  return { calls: field(/syscw: (\d+)/), bytes: field(/wchar: (\d+)/) };
}

/** In Relevo and its packages. Only functions count that run for about each second operation, as in a follower. */
async function functionCalls(processes, size) {
  const root = new URL('..', DIST).href;
  const isOfProduct = (url) => url.startsWith(root) && !url.startsWith(`${root}scripts/`);
  const reports = await takeReports(processes);
  return (
    sum(reports.map((report) => countCalls(report, (BURSTS * size) / 2, isOfProduct))) / BURSTS
  );
}

function sum(numbers) {
  return numbers.reduce((total, each) => total + each, 0);
}

function judge(found, baseline) {
  for (const [what, count] of Object.entries(found)) {
    const ratio = count / baseline[what];
    const isOfBurst = /100 x .*system calls/.test(what);
    const holds = ratio > 0 && ratio <= (isOfBurst ? BURST_CALLS_GROWTH_MAX : GROWTH_MAX);
    console.log(
      `${what.padEnd(52)}${String(count).padStart(8)}  ${ratio.toFixed(2)} x${holds ? '' : '  FAILED'}`,
    );
    if (!holds) process.exitCode = 1;
  }
  if (process.exitCode === 1)
    console.log('If the additional work is intended: npm run cost -- --note');
}
