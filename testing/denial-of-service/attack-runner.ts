/** Runs the attacks one after the other on one cluster, while a healthy client works. Each attack is judged separately. */
import { setTimeout as pause } from 'node:timers/promises';
import { Relevo } from '../../services/client/index.js';
import type { Cluster } from '../../tools/cluster/index.js';
import type { Attack, Targets } from './attacks/attack.js';
import { HUGE_MIB, HUGE_PREFIX, LARGE_PREFIX } from './attacks/streams.js';
import type { AttackerProcess } from './attacker-process.js';
import { HealthyClients } from './healthy-clients.js';
import { StallDetector } from './stall-detector.js';
import {
  holdingOf,
  PeakWatch,
  untilFilesAreBack,
  type Holding,
  type Watched,
} from './processes.js';
import { violationsOf, type Trial } from './verdict.js';

export interface Verified {
  readonly name: string;
  readonly trial: Trial;
  readonly violations: readonly string[];
}

/** How long the healthy client's baseline is measured before each attack, ms. */
const BEFORE_MS = 1_000;
const DURING_MS_MIN = 1_500;
/** How long the servers may take to close what an attack left open, ms. It includes the time for the last GOAWAY. */
const FILES_MS_MAX = 6_000;
/** New clients and monitors connect all the time, so the number of open sockets may differ by this much. */
const FILES_SLACK = 12;
const LARGE_KEYS = 16;
const LARGE_VALUE = Buffer.alloc(64 * 1024, 0x61);
/** With one value for each, `HUGE_MIB` keys. */
const HUGE_VALUE = Buffer.alloc(1024 * 1024, 0x61);

export class AttackRunner {
  readonly #cluster: Cluster;
  readonly #attacker: AttackerProcess;
  readonly #healthy: HealthyClients;
  readonly #stallDetector = new StallDetector();
  readonly #watched: readonly Watched[];
  readonly #targets: Targets;

  private constructor(
    cluster: Cluster,
    attacker: AttackerProcess,
    healthy: HealthyClients,
    leader: string,
  ) {
    this.#cluster = cluster;
    this.#attacker = attacker;
    this.#healthy = healthy;
    this.#watched = watchedOf(cluster);
    this.#targets = targetsOf(cluster, leader);
  }

  static async begin(cluster: Cluster, attacker: AttackerProcess): Promise<AttackRunner> {
    const [endpoint = ''] = cluster.endpoints;
    await writeLargeRange(endpoint);
    const monitored = [...cluster.nodes, ...cluster.proxies].map(
      ({ httpPort }) => `127.0.0.1:${httpPort}`,
    );
    const healthy = await HealthyClients.start({ endpoint, monitored });
    return new AttackRunner(cluster, attacker, healthy, await leaderOf(cluster));
  }

  async play({ name, p99MsFloor }: Attack): Promise<Verified> {
    const leaderBefore = await leaderOf(this.#cluster);
    const calmMs = performance.now();
    await pause(BEFORE_MS);
    const held = this.holdings();
    const startMs = performance.now();
    const watch = new PeakWatch(this.#watched);
    const findings = await this.#attacker.play(name, this.#targets);
    // Short attacks are observed for as long as long ones, because a p99 needs enough requests.
    await pause(Math.max(0, startMs + DURING_MS_MIN - performance.now()));
    const endMs = performance.now();
    const leftovers = await untilFilesAreBack(this.#watched, held, FILES_SLACK, FILES_MS_MAX);
    watch.stop();
    const trial: Trial = {
      before: this.#healthy.window(calmMs, startMs),
      during: this.#healthy.window(startMs, endMs),
      machineStallMs: this.#stallDetector.worstMs(startMs, endMs),
      held,
      peaks: watch.peaks,
      leftovers,
      leaderBefore,
      leaderAfter: await leaderOf(this.#cluster),
      findings,
      p99MsFloor,
    };
    return { name, trial, violations: violationsOf(trial) };
  }

  holdings(): ReadonlyMap<string, Holding> {
    return new Map(this.#watched.map((each) => [each.name, holdingOf(each)]));
  }

  async end(): Promise<void> {
    this.#stallDetector.stop();
    await this.#healthy.stop();
  }
}

async function leaderOf(cluster: Cluster): Promise<string> {
  return (await cluster.leader()) ?? 'nobody';
}

function watchedOf(cluster: Cluster): readonly Watched[] {
  return [...cluster.nodes, ...cluster.proxies].map(({ name, process }) => {
    if (process.pid === null) throw new Error(`${name} does not run`);
    return { name, pid: process.pid };
  });
}

/** The leader's ports, including its HTTP port, because all requests depend on the leader. */
function targetsOf(cluster: Cluster, leader: string): Targets {
  const host = '127.0.0.1';
  const { port, peerPort, httpPort } = cluster.node(leader);
  const [proxy] = cluster.proxies;
  if (proxy === undefined) throw new Error('the cluster has no proxy');
  return {
    proxy: { host, port: proxy.port },
    node: { host, port },
    peer: { host, port: peerPort },
    http: { host, port: httpPort },
  };
}

async function writeLargeRange(endpoint: string): Promise<void> {
  const client = await Relevo.connect(endpoint);
  for (let key = 0; key < LARGE_KEYS; key += 1) {
    await client.put(`${LARGE_PREFIX}${key}`, LARGE_VALUE);
  }
  for (let key = 0; key < HUGE_MIB; key += 1) await client.put(`${HUGE_PREFIX}${key}`, HUGE_VALUE);
  await client.close(1_000);
}
