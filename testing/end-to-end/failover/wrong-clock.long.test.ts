/** One node's wall clock is hours wrong. No key ends early or gets a wrong deadline, and no request fails. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Relevo } from '#library/index.js';
import { findLibrary, WallClock } from '../../fault-injection/hosts/wall-clock.js';
import { needs } from '../../jest/needs.js';
import { afterTest, idleCluster, leaderOf, temporaryDirectory, until } from '../fixture.js';

const library = findLibrary();
const HOUR_SECONDS = 3_600;
const TTL_SECONDS = 600;
/** A leader that uses the clock of another node knows it only up to a round trip. */
const ERROR_MS_MAX = 2_000;
/** The first node, which asks to lead at its first start. */
const WRONG = 'ada';

async function startCluster(errorSeconds: number) {
  const clock = new WallClock(join(temporaryDirectory(), 'clock'));
  clock.shift(errorSeconds);
  const environment = clock.environment(library ?? '');
  const placement = { address: '127.0.0.1', launcher: [], environment, dataDirectory: null };
  const { cluster, connect } = await idleCluster({
    placements: new Map([[WRONG, placement]]),
  });
  await cluster.startAll();
  await cluster.waitUntilReady();
  const client = await connect();
  const { id, process } = cluster.node(WRONG);
  const countHandovers = (): number =>
    readFileSync(process.settings.logFile, 'utf8').split('has a wrong clock').length - 1;

  /** Makes the wrong node the leader, whoever has won the election, and waits until it has handed over by itself. */
  async function leadUntilHandover(whileLeading?: () => void): Promise<void> {
    const before = countHandovers();
    const lead = () => client.cluster.transfer(id).then(Boolean, () => false);
    await until('the wrong node leads', lead);
    whileLeading?.();
    await until('it hands over', async () => (await lead()) && countHandovers() > before);
    await until('another node leads', async () => (await leaderOf(cluster)) !== WRONG);
  }
  return { cluster, clock, tokens: new Tokens(client), leadUntilHandover };
}

/** Writes keys with a time to live until `stop`, and checks each deadline by the clock of this process. */
class Tokens {
  readonly #problems: string[] = [];
  readonly #running: Promise<void>;
  #isStopped = false;
  #count = 0;

  constructor(private readonly client: Relevo) {
    this.#running = this.#run().catch((error: unknown) => void this.#problems.push(String(error)));
    afterTest(() => this.stop());
  }

  untilMore(): Promise<void> {
    const wanted = this.#count + 20;
    return until('keys are written', () => this.#count > wanted || this.#problems.length > 0);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** Writes some more keys, and stops. Returns the failed calls, the wrong deadlines and the missing keys. */
  async listProblems(): Promise<string[]> {
    await this.untilMore();
    await this.stop();
    const missing = this.#count - (await this.client.range({ prefix: 'token/' })).pairs.length;
    return missing === 0 ? this.#problems : [...this.#problems, `${missing} keys are missing`];
  }

  async #run(): Promise<void> {
    for (; !this.#isStopped; this.#count++) {
      const key = `token/${this.#count}`;
      const sentAt = Date.now();
      await this.client.put(key, '', { ttl: TTL_SECONDS });
      const writtenAt = Number((await this.client.get(key))?.expiresAt) - TTL_SECONDS * 1_000;
      const isRight = writtenAt > sentAt - ERROR_MS_MAX && writtenAt < Date.now() + ERROR_MS_MAX;
      if (!isRight) this.#problems.push(`${key} is wrong by ${writtenAt - sentAt} ms`);
    }
  }
}

needs('libfaketime', library !== null)('a wrong clock', () => {
  test.each([5, -5])('steps by %d hours while its node leads', async (hours) => {
    const { clock, tokens, leadUntilHandover } = await startCluster(0);
    await tokens.untilMore();
    await leadUntilHandover(() => clock.shift(hours * HOUR_SECONDS));
    expect(await tokens.listProblems()).toEqual([]);
  });

  test('is there from the start, and leads again when only one good node is left', async () => {
    const { cluster, tokens, leadUntilHandover } = await startCluster(5 * HOUR_SECONDS);
    await leadUntilHandover();
    await tokens.untilMore();

    await cluster.kill(await leaderOf(cluster));
    await leadUntilHandover();
    expect(await tokens.listProblems()).toEqual([]);
  });
});
