// `npm run put-path` lists the classes and modules that one put runs through, in the client, the proxy, the leader and
// a follower, with the number of calls per put. `-- --functions` lists each function. The script starts a real cluster
// in a temporary folder. V8 counts the calls in each process while the cluster is idle, and for the same time while one
// client puts. The difference is what the puts called.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { callsPerOperation } from './put-path/calls.js';

const MEASURE_MS = 2_000;
const ONE_CALLER = { callers: 1, warmUpMs: 0, measureMs: MEASURE_MS };
const POLL_MS = 5;

const { values: options } = parseArgs({
  options: { functions: { type: 'boolean', default: false } },
});
const dist = new URL('../dist/', import.meta.url).href;
const { Cluster } = await import(`${dist}tools/cluster/index.js`);
const { CallerProcess } = await import(`${dist}tools/bench/caller-process.js`);

const folder = mkdtempSync(join(tmpdir(), 'relevo-put-path-'));
const reports = join(folder, 'reports');
try {
  print(await measure());
} finally {
  rmSync(folder, { recursive: true, force: true });
}

/** Returns the calls per put, as `{ process, module, className, name, calls }`. */
async function measure() {
  mkdirSync(reports);
  process.env.NODE_OPTIONS = `--import ${new URL('put-path/reporter.js', import.meta.url).href}`;
  process.env.REPORTS = reports;
  const cluster = await Cluster.start({
    dataDirectory: join(folder, 'data'),
    nodes: 3,
    ports: 'random',
    environment: { REPORTS: reports },
  });
  let callers;
  try {
    callers = new CallerProcess('relevo', cluster.endpoints);
    await callers.fill();
    return await countCalls(await processesOf(cluster, callers), callers);
  } finally {
    await callers?.close();
    await cluster.stopAll();
  }
}

async function processesOf(cluster, callers) {
  const leader = await cluster.leader();
  const follower = cluster.nodes.find(({ name }) => name !== leader);
  return [
    { name: 'client', pid: callers.pid },
    { name: 'proxy', pid: cluster.proxies[0].process.pid },
    { name: 'leader', pid: cluster.process(leader).pid },
    { name: 'follower', pid: follower.process.pid },
  ];
}

async function countCalls(processes, callers) {
  await takeReports(processes);
  await pause(MEASURE_MS);
  const idle = await takeReports(processes);
  const { operations, failed } = await callers.loop('put', ONE_CALLER);
  const busy = await takeReports(processes);
  if (failed > 0)
    throw new Error(`${failed} puts failed and ${operations} succeeded; run it again`);
  return processes.flatMap(({ name }, i) =>
    callsPerOperation({ busy: busy[i], idle: idle[i], operations, root: dist })
      .filter(({ module }) => !module.startsWith('tools/bench/'))
      .map((call) => ({ process: name, ...call })),
  );
}

/** Returns V8's counts in each process since the last report. */
function takeReports(processes) {
  return Promise.all(
    processes.map(async ({ pid }) => {
      const path = join(reports, `${pid}.json`);
      process.kill(pid, 'SIGUSR2');
      while (!existsSync(path)) {
        await pause(POLL_MS);
        // Throws if the process has ended.
        process.kill(pid, 0);
      }
      const report = JSON.parse(readFileSync(path, 'utf8'));
      rmSync(path);
      return report;
    }),
  );
}

function print(calls) {
  for (const name of ['client', 'proxy', 'leader', 'follower']) {
    const own = calls.filter((call) => call.process === name);
    if (own.length === 0) throw new Error(`V8 counted no calls in the ${name}`);
    console.log(`${name}: ${sizeOf(own)}`);
    for (const [label, sum] of [...sums(own)].sort(([a], [b]) => (a < b ? -1 : 1))) {
      console.log(`${sum.toFixed(1).padStart(8)}  ${label}`);
    }
    console.log();
  }
  console.log(`all: ${sizeOf(calls)}`);
}

/** Adds up the calls per put of each class, and of the functions outside classes in each module. */
function sums(calls) {
  const found = new Map();
  for (const { module, className, name, calls: count } of calls) {
    const owner = `${module}  ${className ?? '-'}`;
    const label = options.functions ? `${owner}  ${name || '(anonymous)'}` : owner;
    found.set(label, (found.get(label) ?? 0) + count);
  }
  return found;
}

function sizeOf(calls) {
  const inClasses = calls.filter(({ className }) => className !== null);
  const classes = new Set(inClasses.map(({ module, className }) => `${module} ${className}`));
  const modules = new Set(calls.map(({ module }) => module));
  return `${classes.size} classes, ${modules.size} modules`;
}
