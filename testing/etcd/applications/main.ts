/**
 * `npm run test:long -- etcd-applications`: Vault and Vineyard, while the leader is killed.
 * Ends with exit status 1 if one of them fails, and with 77 if this machine lacks one.
 */
import { ok } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { Cluster, until } from '#tools/cluster/index.js';
import { prepare } from '../clients/program.js';
import type { Application } from './application.js';
import { startVault } from './vault.js';
import { startVineyard, VINEYARD } from './vineyard.js';

const KILLS = 5;
/** How many rounds each program makes before and after each kill. */
const ROUNDS = 3;
const LOG_CHARACTERS_SHOWN = 2_000;

/** Lets a program make one round after the other. */
class Work {
  rounds = 0;
  longestMs = 0;
  #failure: Error | null = null;
  #isStopped = false;
  #hasEnded = false;

  constructor(readonly application: Application) {
    this.#run().catch((error: unknown) => (this.#failure = error as Error));
  }

  progress(): Promise<void> {
    const goal = this.rounds + ROUNDS;
    return this.#until('goes on', () => this.rounds >= goal);
  }

  async finish(): Promise<void> {
    this.#isStopped = true;
    await this.#until('ends its round', () => this.#hasEnded);
    await this.application.finish?.(this.rounds);
  }

  #until(what: string, holds: () => boolean): Promise<void> {
    return until(`${this.application.name} ${what}`, () => {
      if (this.#failure !== null) throw this.#failure;
      return holds();
    });
  }

  async #run(): Promise<void> {
    for (; !this.#isStopped; this.rounds++) {
      const begun = performance.now();
      await this.application.round(this.rounds);
      this.longestMs = Math.max(this.longestMs, performance.now() - begun);
    }
    this.#hasEnded = true;
  }
}

process.on('SIGTERM', () => process.exit(143));
process.on('SIGINT', () => process.exit(130));
const missing = spawnSync('vault', ['version']).error
  ? 'this machine has no vault'
  : (await prepare(VINEYARD))?.text;
if (missing !== undefined) console.log(`NOT RUN: ${missing}`);
// The servers of the programs end with this process.
process.exit(missing === undefined ? await main() : 77);

async function main(): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'relevo-applications-'));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  const dataDirectory = join(folder, 'relevo');
  const cluster = await Cluster.start({ dataDirectory, ports: 'random', proxies: 2 });
  try {
    const vault = await startVault(folder, cluster.endpoints);
    const vineyard = await startVineyard(folder, cluster.endpoints);
    await runThroughKills(cluster, [new Work(vault), new Work(vineyard)]);
    return 0;
  } catch (error) {
    console.log('FAILED:', error);
    for (const name of readdirSync(folder).filter((file) => file.endsWith('.log'))) {
      const log = readFileSync(join(folder, name), 'utf8');
      console.log(`\n${name}:\n${log.slice(-LOG_CHARACTERS_SHOWN)}`);
    }
    return 1;
  } finally {
    await cluster.stopAll();
  }
}

async function runThroughKills(cluster: Cluster, works: readonly Work[]): Promise<void> {
  const progress = (): Promise<unknown> => Promise.all(works.map((work) => work.progress()));
  for (let kill = 1; kill <= KILLS; kill++) {
    await progress();
    const leader = await cluster.leader();
    ok(leader !== null, `there is no leader before kill ${kill}`);
    await cluster.kill(leader);
    await progress();
    await cluster.start(leader);
    await cluster.waitUntilReady();
  }
  await Promise.all(works.map((work) => work.finish()));
  const relevo = await cluster.connect();
  for (const { application, rounds, longestMs } of works) {
    const { name, prefix } = application;
    // Vineyard would start an etcd of its own if it did not find one.
    const { count: keys } = await relevo.range({ prefix }, { countOnly: true });
    ok(keys > 0, `${name} has no keys in Relevo`);
    const longest = `the longest took ${Math.round(longestMs)} ms`;
    console.log(`ok  ${name}: ${KILLS} kills, ${rounds} rounds, ${longest}; ${keys} keys`);
  }
  await relevo.close();
}
