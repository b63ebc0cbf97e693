/** Consensus does not depend on the wall clock (rule 31). Only the deadlines of keys do. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Cluster } from '#tools/cluster/index.js';
import { idleCluster, ownCluster, temporaryDirectory, until } from '../fixture.js';
import { changeSettings, logOf } from '../processes.js';
import { NO_PROBLEMS, problemsOf, startLoad, untilMoreWrites } from './load.js';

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
  }, 100).unref();
`;

async function termsOf(cluster: Cluster): Promise<(number | undefined)[]> {
  return (await cluster.status()).nodes.map(({ state }) => state?.term);
}

const daysIn = (log: string): Set<string> => new Set(log.match(/\b20\d\d-\d\d-\d\d(?=T)/g));

describe('wall clocks', () => {
  test('rule 31: that jump back and forth by a day change nothing', async () => {
    const preload = join(temporaryDirectory(), 'jumping-clock.mjs');
    writeFileSync(preload, JUMPING_CLOCK);
    const fixture = await ownCluster({
      // A busy machine must cause no election. A jump of a day would exceed any timeout.
      electionTimeout: '60s',
      environment: { NODE_OPTIONS: `--import=${pathToFileURL(preload).href}`, LOG_LEVEL: 'debug' },
    });
    const { cluster } = fixture;
    const before = await termsOf(cluster);
    const load = await startLoad(fixture);
    await until('each process has logged on three days', () =>
      [...cluster.nodes, ...cluster.proxies].every((each) => daysIn(logOf(each)).size >= 3),
    );
    await untilMoreWrites(load);
    expect(await problemsOf(load, cluster)).toEqual(NO_PROBLEMS);
    expect(await termsOf(cluster)).toEqual(before);
  });

  test('that differ get a warning on a host that reaches only the proxy', async () => {
    const preload = join(temporaryDirectory(), 'slow-clock.mjs');
    writeFileSync(preload, 'const { now } = Date; Date.now = () => now() - 3_600_000;');
    const { cluster, relevo } = await idleCluster({});
    for (const node of cluster.nodes.filter(({ name }) => name === 'cy'))
      changeSettings(node, { NODE_OPTIONS: `--import=${pathToFileURL(preload).href}` });
    await cluster.startAll();
    await cluster.waitUntilReady();
    expect((await relevo('cluster')).err).toMatch(/warning: the clocks differ .* cy -36\d\d\b/);
    expect((await relevo('doctor')).out).toMatch(/warn {2}clocks: .* cy -36\d\d\b/);
    await cluster.kill('cy');
    await until('the warning ends', async () => (await relevo('cluster')).err === '');
  });
});
