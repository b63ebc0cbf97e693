/** The wall clock is only for display. No decision depends on it (rule 31). */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type { Relevo } from '../../../services/client/index.js';
import { findLeader as leaderIn } from '../../../services/client/cli/index.js';
import type { Cluster } from '../../../tools/cluster/index.js';
import { leaderOf, until, withCluster } from '../temporary.js';

/** A module that a process loads first. It makes the wall clock alternate: right, a day fast, right, a day slow... */
const JUMPING_CLOCK = `
  const Wall = globalThis.Date;
  const DAY_MS = 86_400_000;
  const offsets = [DAY_MS, 0, -DAY_MS, 0];
  let jumps = 0;
  let offset = 0;
  globalThis.Date = class Date extends Wall {
    constructor(...given) {
      if (given.length === 0) super(Wall.now() + offset);
      else super(...given);
    }
    static now() {
      return Wall.now() + offset;
    }
  };
  setInterval(() => {
    offset = offsets[jumps++ % offsets.length];
  }, 250).unref();
`;

const FREEZE_MS = 5_000;

/** The distinct terms of the nodes. */
async function terms({ nodes }: Cluster): Promise<string[]> {
  const pages = nodes.map(async ({ httpPort }) => {
    const page = await fetch(`http://127.0.0.1:${httpPort}/metrics`);
    return /^relevo_raft_term\S* (\d+)$/m.exec(await page.text())?.[1] ?? 'unknown';
  });
  return [...new Set(await Promise.all(pages))];
}

/** The leader and its term, from one answer. On a busy machine, the leader may change between two answers. */
async function leaderState(cluster: Cluster): Promise<{ name: string; term: number }> {
  await leaderOf(cluster);
  const leader = leaderIn(await cluster.status());
  return leader ?? leaderState(cluster);
}

/** Ten callers write their own keys for the given time. Every write must succeed. Returns the keys. */
async function writeFor(client: Relevo, name: string, ms: number): Promise<string[]> {
  const keys: string[] = [];
  const end = performance.now() + ms;
  const caller = async (number: number): Promise<void> => {
    for (let turn = 0; performance.now() < end; turn++) {
      const key = `${name}/${number}/${turn}`;
      await client.put(key, key);
      keys.push(key);
      await pause(10);
    }
  };
  await Promise.all(Array.from({ length: 10 }, (_, number) => caller(number)));
  return keys;
}

async function expectOnce(client: Relevo, keys: readonly string[]): Promise<void> {
  expect(keys.length).toBeGreaterThan(20);
  const pairs = await Promise.all(keys.map((key) => client.get(key)));
  expect(pairs.filter((pair) => pair?.version !== 1)).toEqual([]);
}

test('rule 31: wall clocks that jump back and forth by a day change nothing', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'relevo-clock-'));
  const preload = join(directory, 'jumping-clock.mjs');
  writeFileSync(preload, JUMPING_CLOCK);
  const environment = { NODE_OPTIONS: `--import=${pathToFileURL(preload).href}` };
  try {
    // A busy machine must cause no election. A jump of a day would exceed any timeout.
    await withCluster(
      { environment, electionTimeout: '2000-3000ms' },
      async ({ cluster, connect }) => {
        const client = await connect();
        const leader = await leaderOf(cluster);
        const before = await terms(cluster);
        expect(before).toEqual([expect.stringMatching(/^\d+$/)]);
        await expectOnce(client, await writeFor(client, 'jumps', 2_500));
        expect(await leaderOf(cluster)).toBe(leader);
        expect(await terms(cluster)).toEqual(before);
        // Check that the clocks did jump: a stopping follower logs its message with one of three dates.
        for (const { name } of cluster.nodes.filter((node) => node.name !== leader)) {
          await cluster.stop(name);
          await cluster.start(name);
          await cluster.waitUntilReady();
        }
        expect(daysIn(cluster.logDirectory).size).toBeGreaterThan(1);
      },
    );
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});

function daysIn(logDirectory: string): Set<string> {
  const text = readdirSync(logDirectory).map((file) =>
    readFileSync(join(logDirectory, file), 'utf8'),
  );
  return new Set(text.join('\n').match(/\b20\d\d-\d\d-\d\d(?=T)/g) ?? []);
}

test('rule 31: the cluster survives a frozen leader whose monotonic clock jumps by 5 s', async () => {
  await withCluster({ timers: 'shipped' }, async ({ cluster, connect }) => {
    const client = await connect();
    const { name: frozen, term: before } = await leaderState(cluster);
    const writes = writeFor(client, 'freeze', FREEZE_MS + 1_000);
    cluster.pause(frozen);
    const thawed = pause(FREEZE_MS).then(() => cluster.resume(frozen));
    await until('another leads', async () => {
      const leader = leaderIn(await cluster.status());
      return leader !== null && leader.name !== frozen && leader.term > before;
    });
    await thawed;
    const keys = await writes;
    await expectOnce(client, keys);
    // The frozen node returns what was written meanwhile, and its old term is over. On a busy machine it may have been
    // elected again in a later term.
    const newest = keys.at(-1) ?? '';
    const sleeper = await connect(frozen);
    expect((await sleeper.get(newest))?.text).toBe(newest);
    await until('all are of one term', async () => (await terms(cluster)).length === 1);
    expect(Number((await terms(cluster))[0])).toBeGreaterThan(before);
  });
});
