// `npm run put-path` lists the classes and modules that one put runs through, in the client, the proxy, the leader and
// a follower, with the number of calls per put. `-- --functions` lists each function. The script starts a real cluster
// in a temporary folder. V8 counts the calls in each process while the cluster is idle, and for the same time while one
// client puts. The difference is what the puts called.
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { callsPerOperation } from './put-path/calls.js';
import { DIST, takeReports, withCountedCluster } from './put-path/cluster.js';

const MEASURE_MS = 2_000;
const ONE_CALLER = { callers: 1, warmUpMs: 0, measureMs: MEASURE_MS };

const { values: options } = parseArgs({
  options: { functions: { type: 'boolean', default: false } },
});
const { CallerProcess } = await import(`${DIST}tools/bench/caller-process.js`);

print(await withCountedCluster({}, measure));

/** Returns the calls per put, as `{ process, module, className, name, calls }`. */
async function measure({ endpoints }, servers) {
  const callers = new CallerProcess('relevo', endpoints);
  const oneOfEach = new Map(servers.map((server) => [server.name, server])).values();
  try {
    await callers.loop('put', { ...ONE_CALLER, measureMs: 100 });
    return await countCalls([{ name: 'client', pid: callers.pid }, ...oneOfEach], callers);
  } finally {
    await callers.close();
  }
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
    callsPerOperation({ busy: busy[i], idle: idle[i], operations, root: DIST })
      .filter(
        ({ module }) => !module.startsWith('tools/bench/') && !module.includes('node_modules/'),
      )
      .map((call) => ({ process: name, ...call })),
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
