/** Goes back to each revision of a random history while leaders are killed, and compares the keys with a model. */
import { TestWorld } from '../../../services/client/cli/testing/test-world.js';
import { Relevo } from '../../../services/client/index.js';
import { Random } from '../../../simulator/cluster/random.js';
import type { Cluster } from '../../../tools/cluster/index.js';
import { sized } from '../../jest/size.js';
import { leaderOf, withCluster } from '../temporary.js';
import { ArchiveBench } from './archive-bench.js';
import { RandomHistory, readModel, type Model } from './random-history.js';

const SEEDS = Array.from({ length: sized(1) }, (_, index) => index + 1);
const STEPS = 40;
const archive = new ArchiveBench();

/** Runs commands in this process, and can kill the leader while one of their transactions is in flight. */
class Operator {
  kills = 0;
  readonly #world = new TestWorld();
  readonly #cluster: Cluster;
  #victim: string | null = null;
  #restarted = Promise.resolve();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#world.environment = { RELEVO_ENDPOINTS: cluster.endpoints.join() };
    this.#world.connect = async (endpoints, options) =>
      this.observe(await Relevo.connect(endpoints, options));
  }

  observe(client: Relevo): Relevo {
    const send = client.txn.bind(client);
    // At the first answer, the other transactions of an undo are on their way through the cluster.
    client.txn = (...args) => send(...args).finally(() => this.#killVictim());
    return client;
  }

  async killLeaderAtNextWrite(): Promise<void> {
    await this.#restarted;
    this.#victim = await leaderOf(this.#cluster);
  }

  async close(): Promise<void> {
    this.#victim = null;
    await this.#restarted;
    await this.#world.close();
  }

  async run(line: string): Promise<void> {
    const { exit, out, err } = await this.#world.run(...line.split(' '));
    expect({ line, exit, out, err }).toEqual({ line, exit: 0, out, err });
  }

  #killVictim(): void {
    const name = this.#victim;
    if (name === null) return;
    this.#victim = null;
    this.kills += 1;
    this.#restarted = this.#cluster
      .kill(name)
      .then(() => this.#cluster.start(name))
      .then(() => this.#cluster.waitUntilReady());
  }
}

/** A key with a lease, now or in the past, stays as it is. */
function afterUndo(now: Model, past: Model): Model {
  const isLeased = ([key]: [string, unknown]): boolean =>
    [now, past].some((model) => (model.get(key)?.lease ?? 0) !== 0);
  return new Map([...[...now].filter(isLeased), ...[...past].filter((entry) => !isLeased(entry))]);
}

test.each(SEEDS)(
  'seed %i: each revision comes back',
  (seed) =>
    withCluster({ nodes: 3 }, async ({ cluster, connect }) => {
      const random = new Random(seed);
      const operator = new Operator(cluster);
      const client = operator.observe(await connect());
      const history = new RandomHistory(client, random);
      const expectKeysOf = async (revision: number, line: string): Promise<void> => {
        const before = await readModel(client);
        await operator.run(`${line} --yes --batch ${random.pick([1, 3, 125])}`);
        const keys = afterUndo(before, history.states.get(revision) ?? new Map());
        expect({ line, keys: await readModel(client) }).toEqual({ line, keys });
      };
      archive.endpoints = cluster.endpoints.join();
      await archive.start('wrote the base');
      try {
        for (let step = 0; step < STEPS; step++) {
          if (step === STEPS / 2) await operator.killLeaderAtNextWrite();
          await history.step();
        }
        const revisions = [...history.states.keys()].filter((revision) => revision > 1);
        const newest = Math.max(...revisions);
        await expectKeysOf(newest - 1, `undo --rev ${newest}`);
        for (const [index, revision] of random.shuffle([...revisions]).entries()) {
          if (index % 12 === 0) await operator.killLeaderAtNextWrite();
          await expectKeysOf(revision, `undo --all --since ${revision + 1}`);
        }
        await archive.untilArchived(await client.put('last', 'write'));
        expect(await archive.restoreModel()).toEqual(await readModel(client));
        for (const [revision, keys] of history.states)
          expect({ revision, keys: await archive.restoreModel(revision) }).toEqual({
            revision,
            keys,
          });
      } finally {
        await archive.stop();
        await operator.close();
      }
      expect(operator.kills).toBeGreaterThanOrEqual(3);
    }),
  300_000,
);
