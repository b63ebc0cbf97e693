/** Thousands of long polls, and a flood, from one address. Another caller keeps its key and its lease meanwhile. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterTest, sharedCluster, type Fixture } from '../fixture.js';
import { httpClient, untilRequests, untilWatches } from './client.js';
import type { CrowdPlan, CrowdResult } from './crowd.js';
import { IS_FULL_SIZE } from '../../jest/size.js';

const CROWD = fileURLToPath(
  new URL('../../../dist/testing/end-to-end/http/crowd.js', import.meta.url),
);
const POLLS = IS_FULL_SIZE ? 5_000 : 1_500;
const TTL_SECONDS = 5;
const CROWD_MS_MAX = 120_000;

function startCrowd(plan: CrowdPlan) {
  const child = spawn(process.execPath, [CROWD, JSON.stringify(plan)]);
  afterTest(() => child.kill());
  const result = text(child.stdout).then((line) => JSON.parse(line || 'null') as CrowdResult);
  return { result, connected: once(child.stderr, 'data'), stop: () => child.stdin.end() };
}

/** Runs `work` while another address renews a key and a lease. Neither may end, and no process. */
async function whileRenewing(work: (fixture: Fixture) => Promise<void>): Promise<void> {
  const fixture = await sharedCluster({ nodes: 1 });
  const { cluster, endpoint, prefix, connect } = fixture;
  const [http, client] = [httpClient(endpoint), await connect()];
  const { lease } = await client.lease.grant(TTL_SECONDS);
  client.lease.keepAlive(lease);
  await client.put(`leased-${prefix}`, '', { lease });
  const renewal = `kv/session-${prefix}?ttl=${TTL_SECONDS}s`;
  await http(`PUT ${renewal}`);

  const statuses = new Set<number | string>();
  let isOver = false;
  const renew = async (): Promise<void> => {
    for (let isLast = false; !isLast;) {
      isLast = isOver;
      statuses.add(await http(`POST ${renewal}`).then(({ status }) => status, String));
      await pause(100);
    }
  };
  await Promise.all([renew(), work(fixture).finally(() => (isOver = true))]);

  expect([...statuses]).toEqual([204]);
  expect((await http(`GET kv/leased-${prefix}`)).status).toBe(200);
  expect([...cluster.nodes, ...cluster.proxies].filter(({ process }) => process.died)).toEqual([]);
  await untilWatches(cluster, 0);
}

/** Resolves when the polls wait. The last few may still be on their way. */
async function startPolls(fixture: Fixture, path: string, tag: string, watches: number) {
  const lines = [`GET ${path}?wait=5m`];
  const crowd = startCrowd({ endpoint: fixture.endpoint, connections: POLLS, lines, tag });
  await untilRequests(fixture.cluster, POLLS, CROWD_MS_MAX);
  await untilWatches(fixture.cluster, watches);
  return crowd;
}

test(`${POLLS} polls of distinct keys all see one deletion`, () =>
  whileRenewing(async (fixture) => {
    const { prefix, connect } = fixture;
    const client = await connect();
    const keys = Array.from({ length: POLLS }, (_, n) => `${prefix}${n}`);
    const revisions: number[] = [];
    // The keys of a transaction have one revision, so a few tags cover all keys.
    while (keys.length > 0) {
      const success = keys.splice(0, 125).map((key) => ({ kind: 'put', key, value: '' }) as const);
      revisions.push((await client.txn({ success })).revision);
    }
    const { result } = await startPolls(fixture, `kv/${prefix}{n}`, revisions.join(), POLLS);
    await client.delete({ prefix });
    expect(await result).toEqual({ 404: POLLS });
  }));

test(`${POLLS} equal polls get a large answer, and other calls run in between`, () =>
  whileRenewing(async (fixture) => {
    const { prefix, endpoint } = fixture;
    const http = httpClient(endpoint);
    const { tag } = await http(`GET prefix/${prefix}`);
    const { result } = await startPolls(fixture, `prefix/${prefix}`, tag, 1);
    await http(`PUT kv/${prefix}large`, { body: 'x'.repeat(40_000) });
    const { bytes } = await http(`GET prefix/${prefix}`);
    expect(await result).toEqual({ [`200 ${bytes.length}`]: POLLS });
  }));

test('a flood of all kinds of requests is served, and each increment counts once', () =>
  whileRenewing(async (fixture) => {
    const { prefix, endpoint } = fixture;
    const lines = [
      `POST kv/${prefix}count?add=1`,
      `PUT kv/${prefix}keys/{n}?ttl=1s`,
      `GET kv/${prefix}missing/{n}`,
      `GET kv/${prefix}?mistake`,
    ];
    // More connections than the share of an address has requests.
    const plan = { endpoint, connections: 2_000, lines, isFlood: true };
    const { connected, stop, result } = startCrowd(plan);
    await connected;
    await pause(1_000 * (TTL_SECONDS + 1));
    stop();
    const counts = await result;
    expect(Object.keys(counts)).toEqual(['200', '204', '400', '404']);
    expect((await httpClient(endpoint)(`GET kv/${prefix}count`)).text).toBe(String(counts[200]));
  }));
