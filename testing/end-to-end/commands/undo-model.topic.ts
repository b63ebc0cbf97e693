/** Goes back to each revision of a random history while leaders are killed, and compares the keys with a model. */
import { isDeepStrictEqual } from 'node:util';
import type { RelevoClient } from '#services/client/index.js';
import { Random } from '#simulator/cluster/random.js';
import { seeds } from '../../jest/seed.js';
import { IS_FULL_SIZE, sized } from '../../jest/size.js';
import { afterTest, leaderOf, ownCluster, relevo, type Fixture } from '../fixture.js';
import { ArchiveBench } from './archive-bench.js';
import { RandomHistory, readModel, type Model } from './random-history.js';

const SEEDS = seeds(sized(1));
const STEPS = IS_FULL_SIZE ? 40 : 20;

/** Runs commands in this process, and can kill the leader while one of their transactions is in flight. */
class Operator {
  kills = 0;
  readonly #fixture: Fixture;
  #victim: string | null = null;
  #restarted = Promise.resolve();

  constructor(fixture: Fixture) {
    this.#fixture = fixture;
  }

  observe(client: RelevoClient): void {
    const send = client.txn.bind(client);
    // At the first answer, the other transactions of an undo are on their way through the cluster.
    client.txn = (...args) => send(...args).finally(() => this.#killVictim());
  }

  async killLeaderAtNextWrite(): Promise<void> {
    await this.#restarted;
    this.#victim = await leaderOf(this.#fixture.cluster);
  }

  async close(): Promise<void> {
    this.#victim = null;
    await this.#restarted;
  }

  run(line: string): ReturnType<typeof relevo> {
    const { directory, environment } = this.#fixture;
    const onConnect = (client: RelevoClient) => this.observe(client);
    return relevo(line.split(' '), { directory, environment, onConnect });
  }

  #killVictim(): void {
    const name = this.#victim;
    if (name === null) return;
    this.#victim = null;
    this.kills += 1;
    const { cluster } = this.#fixture;
    this.#restarted = cluster
      .kill(name)
      .then(() => cluster.start(name))
      .then(() => cluster.waitUntilReady());
  }
}

/** A key with a lease, now or in the past, stays as it is. */
function afterUndo(now: Model, past: Model): Model {
  const isLeased = ([key]: [string, unknown]): boolean =>
    [now, past].some((model) => (model.get(key)?.lease ?? 0) !== 0);
  return new Map([...[...now].filter(isLeased), ...[...past].filter((entry) => !isLeased(entry))]);
}

describe('undo and the archive beside a model', () => {
  const archive = new ArchiveBench();

  test.each(SEEDS)(
    'seed %i: each revision comes back',
    async (seed) => {
      const fixture = await ownCluster({});
      const random = new Random(seed);
      const operator = new Operator(fixture);
      afterTest(() => operator.close());
      const client = await fixture.connect();
      operator.observe(client);
      const history = new RandomHistory(client, random);
      const expectKeysOf = async (revision: number, line: string): Promise<void> => {
        const before = await readModel(client);
        const { status, err } = await operator.run(
          `${line} --yes --batch ${random.pick([1, 3, 125])}`,
        );
        const past: Model = history.states.get(revision) ?? new Map();
        const keys = afterUndo(before, past);
        const isBack = [...past].every(
          ([key, pair]) => pair.lease !== 0 || keys.get(key)?.lease === 0,
        );
        const expected = isBack && !isDeepStrictEqual(keys, before) ? 0 : 1;
        expect({ line, err, status, keys: await readModel(client) }).toEqual({
          line,
          err,
          status: expected,
          keys,
        });
      };
      archive.endpoints = fixture.endpoint;
      await archive.start('wrote the base');
      for (let step = 0; step < STEPS; step++) {
        if (step === STEPS / 2) await operator.killLeaderAtNextWrite();
        await history.step();
      }
      const revisions = [...history.states.keys()].filter((revision) => revision > 1);
      const newest = Math.max(...revisions);
      await expectKeysOf(newest - 1, `undo --rev ${newest}`);
      for (const [index, revision] of random.shuffle([...revisions]).entries()) {
        if (index % (STEPS / 4) === 0) await operator.killLeaderAtNextWrite();
        await expectKeysOf(revision, `undo --all --since ${revision + 1}`);
      }
      await archive.untilArchived(await client.put('last', 'write'));
      expect(await archive.restoreModel()).toEqual(await readModel(client));
      for (const [revision, keys] of history.states)
        expect({ revision, keys: await archive.restoreModel(revision) }).toEqual({
          revision,
          keys,
        });
      expect(operator.kills).toBeGreaterThanOrEqual(3);
    },
    300_000,
  );
});
