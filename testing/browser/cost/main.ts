/**
 * `npm run proof -- page-cost`: measures how much open dashboards slow down a cluster under full load. The result is the ratio
 * of two rates in one run. The dashboards' readers run in this process, so they use the same machine.
 *
 * - `--pairs N --seconds S`: alternates periods with and without dashboards.
 * - `--minutes M`: one period with dashboards, between two periods of half that length without them.
 * - `--pages P`: the number of dashboards.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { request, type ClientRequest } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Cluster } from '../../../tools/cluster/index.js';
import type { Relevo } from '../../../services/client/index.js';

const CALLERS = 100;
const CLIENTS = 4;
const KEYS = 10_000;
const VALUE = 'v'.repeat(100);

const { values } = parseArgs({
  options: {
    pairs: { type: 'string', default: '6' },
    seconds: { type: 'string', default: '10' },
    minutes: { type: 'string', default: '0' },
    pages: { type: 'string', default: '10' },
  },
});
const [pairs, seconds, minutes, pages] = (['pairs', 'seconds', 'minutes', 'pages'] as const).map(
  (name) => {
    const given = Number(values[name]);
    if (Number.isInteger(given) && given >= 0) return given;
    throw new TypeError(`--${name} is ${JSON.stringify(values[name])}; a whole number is needed`);
  },
) as [number, number, number, number];
const WARM_UP_SECONDS = 20;

const dataDirectory = mkdtempSync(join(tmpdir(), 'relevo-page-cost-'));
const cluster = await Cluster.start({ dataDirectory, ports: 'random' });
try {
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => cluster.connect()));
  await rate(clients, WARM_UP_SECONDS);
  await (minutes > 0 ? measureOnEnd(clients) : measurePairs(clients));
  await Promise.all(clients.map((client) => client.close()));
} finally {
  await cluster.stopAll();
  rmSync(dataDirectory, { recursive: true, force: true });
}

async function measurePairs(clients: readonly Relevo[]): Promise<void> {
  const memory = [memoryMiB()];
  const ratios: number[] = [];
  for (let pair = 1; pair <= pairs; pair += 1) {
    // Alternate, so that other load on the machine affects both.
    const order = pair % 2 === 0 ? [true, false] : [false, true];
    const rates = new Map<boolean, number>();
    for (const withDashboards of order) {
      const open = withDashboards ? Array.from({ length: pages }, openDashboard) : [];
      rates.set(withDashboards, await rate(clients, seconds));
      for (const page of open) page.destroy();
    }
    const [alone, watched] = [rates.get(false) ?? 1, rates.get(true) ?? 1];
    ratios.push(watched / alone);
    memory.push(memoryMiB());
    console.log(
      `pair ${String(pair)}: ${alone.toFixed(0)} puts/s without pages, ${watched.toFixed(0)} with ${String(pages)}: ` +
        `${((1 - watched / alone) * 100).toFixed(1)} % less; the proxy holds ${memory.at(-1) ?? ''} MiB`,
    );
  }
  ratios.sort((one, other) => one - other);
  const median = ratios[Math.floor(ratios.length / 2)] ?? 1;
  console.log(
    `${String(pages)} pages cost ${((1 - median) * 100).toFixed(1)} % of the rate (median of ${String(pairs)} pairs of ${String(seconds)} s); ` +
      `the proxy's memory: ${memory[0] ?? ''} MiB before, ${memory[Math.ceil(pairs / 2)] ?? ''} half-way, ` +
      `${memory.at(-1) ?? ''} at the end`,
  );
}

async function measureOnEnd(clients: readonly Relevo[]): Promise<void> {
  const before = await rateOfMinutes(clients, minutes / 2, 'without pages');
  const open = Array.from({ length: pages }, openDashboard);
  const held = memoryMiB();
  const watched = await rateOfMinutes(clients, minutes, `with ${String(pages)}`);
  const heldAtEnd = memoryMiB();
  for (const page of open) page.destroy();
  const after = await rateOfMinutes(clients, minutes / 2, 'without pages');
  const alone = (before + after) / 2;
  console.log(
    `${String(pages)} pages, open ${String(minutes)} minutes without a break, cost ${((1 - watched / alone) * 100).toFixed(1)} % of ` +
      `the rate: ${watched.toFixed(0)} puts/s; ${before.toFixed(0)} before, ${after.toFixed(0)} after; ` +
      `the proxy's memory: ${held} MiB when they opened, ${heldAtEnd} when they closed`,
  );
}

/** Returns the rate per second, and prints the rate of each minute. */
async function rateOfMinutes(
  clients: readonly Relevo[],
  count: number,
  what: string,
): Promise<number> {
  const rates: number[] = [];
  for (let left = count; left > 0; left -= 1) {
    rates.push(await rate(clients, 60));
    console.log(
      `${what}: ${(rates.at(-1) ?? 0).toFixed(0)} puts/s; the proxy holds ${memoryMiB()} MiB`,
    );
  }
  return rates.reduce((sum, each) => sum + each, 0) / rates.length;
}

async function rate(clients: readonly Relevo[], forSeconds: number): Promise<number> {
  const end = performance.now() + forSeconds * 1_000;
  let puts = 0;
  const caller = async (number: number): Promise<void> => {
    const client = clients[number % clients.length];
    while (client !== undefined && performance.now() < end) {
      await client.put(`key-${String((puts * 7_919) % KEYS).padStart(5, '0')}`, VALUE);
      puts += 1;
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, (_, number) => caller(number)));
  return puts / forSeconds;
}

/** Reads the event stream as a browser does, but draws nothing. */
function openDashboard(): ClientRequest {
  const port = cluster.proxies[0]?.httpPort ?? 0;
  const asked = request({ host: '127.0.0.1', port, path: '/api/events' }, (response) => {
    response.resume();
    response.on('error', () => undefined);
  });
  asked.on('error', () => undefined);
  asked.end();
  return asked;
}

function memoryMiB(): string {
  const pid = cluster.proxies[0]?.process.pid ?? 0;
  const status = readFileSync(`/proc/${String(pid)}/status`, 'utf8');
  return (Number(/VmRSS:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1_024).toFixed(0);
}
