/**
 * `npm run test:long -- web-app`: three copies of examples/web-app serve visitors, while leaders and proxies die,
 * and the copies restart in turn.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { program } from 'commander';
import { Cluster, until } from '#tools/cluster/index.js';
import { portsOfCluster } from '../temporary.js';

const VISITORS = 10;
/** A visitor logs out after this many views, and comes back with a new session. */
const VIEWS_PER_SESSION = 25;
const THINK_MS = 500;
const FAULT_GAP_MS = 8_000;
/** As in the example. */
const [WINDOW_MS, SEARCHES_PER_WINDOW] = [10_000, 5];
/**
 * Each session, the rate limit and each candidate for the lock have a key and a lease.
 * The report and the views have only a key.
 */
const LEASES_MAX = VISITORS + 1 + 3;

const { seconds } = program
  .name('npm run test:long -- web-app')
  .option('--seconds <number>', 'how long it runs', Number, 600)
  .parse()
  .opts<{ seconds: number }>();

/** One copy of the application. Like a load balancer, the visitors send it nothing new while it restarts. */
class Copy {
  output = '';
  url: string | null = null;
  requests = 0;
  child: ChildProcess | undefined;

  async start(): Promise<void> {
    const env = { RELEVO_ENDPOINTS: cluster.endpoints.join(), PORT: '0', SESSION_SECRET: 'test' };
    const { length } = this.output;
    this.child = spawn(process.execPath, ['server.mjs'], { cwd: folder, env });
    for (const stream of [this.child.stdout, this.child.stderr])
      stream?.on('data', (data) => (this.output += String(data)));
    const port = () => /localhost:(\d+)/.exec(this.output.slice(length))?.[1];
    await until('the copy listens', () => port() !== undefined);
    this.url = `http://127.0.0.1:${port()}`;
  }

  async stop(): Promise<void> {
    this.url = null;
    await until('its requests have ended', () => this.requests === 0);
    assert(this.child?.kill('SIGTERM') === true, `a copy has ended by itself:\n${this.output}`);
    assert.deepEqual(await once(this.child, 'close', { signal: AbortSignal.timeout(60_000) }), [
      0,
      null,
    ]);
  }
}

const folder = mkdtempSync(join(tmpdir(), 'relevo-web-app-'));
install();
const cluster = await Cluster.start({
  dataDirectory: join(folder, 'data'),
  proxies: 2,
  ports: portsOfCluster(),
});
const copies = [new Copy(), new Copy(), new Copy()];
const counts = { requests: 0, views: 0, refused: 0, faults: 0, leases: 0, keys: 0 };
/** The searches that the limit has let pass. `number` is their place in their window, from 1. */
const searches: { sentAt: number; answeredAt: number; number: number }[] = [];
let endsAt = 0;
try {
  await Promise.all(copies.map((copy) => copy.start()));
  endsAt = performance.now() + 1_000 * seconds;
  await Promise.all([injectFaults(), search(), ...Array.from({ length: VISITORS }, visit)]);
  for (const copy of copies) await copy.stop();
  const client = await cluster.connect();
  assert.equal(await client.getJson('views').finally(() => client.close()), counts.views);
  console.log('ok', { ...counts, windows: checkLimit(), jobs: checkJobs() });
} finally {
  endsAt = 0;
  for (const { child } of copies) child?.kill('SIGKILL');
  await cluster.stopAll();
}
// After a failure, the folder stays for its logs.
rmSync(folder, { recursive: true });

function install(): void {
  for (const file of ['package.json', 'server.mjs'])
    cpSync(join('examples/web-app', file), join(folder, file));
  const packed = execFileSync(
    process.execPath,
    ['tools/package/pack.js', '--no-types', '--out', folder],
    { encoding: 'utf8' },
  );
  execFileSync(
    'npm',
    ['install', '--ignore-scripts', '--no-audit', `relevo@file:${packed.trim()}`],
    { cwd: folder },
  );
}

/** Sends a request to the next copy that runs. */
async function ask(method: string, path: string, cookie = '') {
  const running = copies.filter(({ url }) => url !== null);
  const copy = running[counts.requests++ % running.length] as Copy;
  copy.requests += 1;
  const response = await fetch(`${copy.url}${path}`, { method, headers: { cookie } });
  const text = await response.text();
  copy.requests -= 1;
  assert(response.ok || response.status === 429, `${path} has failed: ${text}`);
  return { response, text };
}

async function visit(): Promise<void> {
  while (performance.now() < endsAt) {
    let cookie: string | undefined;
    for (let views = 1; views <= VIEWS_PER_SESSION && performance.now() < endsAt; views++) {
      const { response, text } = await ask('GET', '/', cookie);
      counts.views += 1;
      cookie ??= response.headers.get('set-cookie')?.split(';')[0];
      assert.equal(
        (JSON.parse(text) as { yours: number }).yours,
        views,
        'a session has lost a view',
      );
      await sleep(THINK_MS);
    }
    // This changes nothing in the session, and so only renews it.
    await searchOnce(cookie);
    await ask('POST', '/logout', cookie);
  }
}

async function search(): Promise<void> {
  while (performance.now() < endsAt)
    await Promise.all([...copies.map(() => searchOnce()), sleep(THINK_MS)]);
}

async function searchOnce(cookie?: string): Promise<void> {
  const sentAt = performance.now();
  const { response } = await ask('GET', '/search', cookie);
  const number = SEARCHES_PER_WINDOW - Number(response.headers.get('x-ratelimit-remaining'));
  if (response.ok) searches.push({ sentAt, answeredAt: performance.now(), number });
  else counts.refused += 1;
}

async function injectFaults(): Promise<void> {
  for (let round = 0; performance.now() < endsAt; round++) {
    for (const name of [await cluster.leader(), cluster.proxies[round % 2]?.name]) {
      assert(typeof name === 'string', 'the cluster has no leader');
      await cluster.kill(name);
      await sleep(FAULT_GAP_MS);
      await cluster.start(name);
      await cluster.waitUntilReady(60_000);
    }
    const copy = copies[round % copies.length] as Copy;
    await copy.stop();
    await copy.start();
    counts.faults += 3;
    await checkSize();
    await sleep(FAULT_GAP_MS);
  }
}

async function checkSize(): Promise<void> {
  const client = await cluster.connect();
  counts.keys = Math.max(
    counts.keys,
    (await client.range({ all: true }, { countOnly: true })).count,
  );
  counts.leases = Math.max(counts.leases, (await client.lease.list()).length);
  await client.close();
  // A copy that stops while it asks for a lease leaves that lease to expire.
  assert(
    counts.leases <= LEASES_MAX + 1 && counts.keys <= LEASES_MAX + 2,
    `the store grows: ${JSON.stringify(counts)}`,
  );
}

/** Returns the number of windows. */
function checkLimit(): number {
  const firsts = searches.filter(({ number }) => number === 1);
  assert(firsts.length > 1 && counts.refused > 0, 'the limit never ended, or never applied');
  assert(searches.length <= firsts.length * SEARCHES_PER_WINDOW, 'too many searches have passed');
  for (const [at, { answeredAt }] of firsts.entries())
    assert(
      answeredAt - (firsts[at - 1]?.sentAt ?? -Infinity) >= WINDOW_MS,
      'a window has ended early',
    );
  return firsts.length;
}

/** Returns the number of jobs. */
function checkJobs(): number {
  const output = copies.map((copy) => copy.output).join('');
  const JOB = /^(\S+) job begins\n(\S+) job ends\n/gm;
  assert.equal(
    output.replace(JOB, '').replace(/^listening.*\n/gm, ''),
    '',
    'a copy has reported a failure',
  );
  const jobs = [...output.matchAll(JOB)].map(([, begin = '', end = '']) => ({ begin, end }));
  jobs.sort((a, b) => a.begin.localeCompare(b.begin));
  assert(jobs.length > copies.length, 'too few jobs have run');
  for (const [at, { begin }] of jobs.entries())
    assert(begin >= (jobs[at - 1]?.end ?? ''), `two jobs overlap at ${begin}`);
  return jobs.length;
}
