/** Cases, one after the other, on one cluster; those of a first start each on one of their own. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Relevo } from '../../../services/client/index.js';
import { FailpointCluster } from './failpoint-cluster.js';
import { orderOf, stageOf, type Case } from './case.js';
import { REACH } from './stages.js';
import { Traffic, type TrafficResult } from './traffic.js';

export interface CaseResult extends Omit<TrafficResult, 'wrong'> {
  readonly seconds: number;
  /** What broke; null if the case passed. */
  readonly objection: string | null;
}

const CLOSE_MS_MAX = 1_000;
/** How long the load continues after a held step, and after a start. */
const AFTER_MS = 100;

export class CaseRunner {
  readonly #directory: string;
  readonly #nextId: () => number;
  #failpointCluster: FailpointCluster | null = null;
  #clients: readonly [Relevo, Relevo] | null = null;

  constructor(directory: string, nextId: () => number) {
    this.#directory = directory;
    this.#nextId = nextId;
  }

  async run(one: Case): Promise<CaseResult> {
    const begunMs = performance.now();
    const id = this.#nextId();
    const nothing = { acknowledged: 0, failed: [], lost: [], doubled: [] };
    let result: Omit<CaseResult, 'seconds'>;
    try {
      const traffic =
        stageOf(one) === 'fresh' ? await this.#onFreshCluster(one, id) : await this.#on(one, id);
      result = { ...traffic, objection: objectionTo(traffic) };
    } catch (error) {
      const objection = error instanceof Error ? error.message : String(error);
      result = { ...nothing, objection };
    }
    // A failure must not affect the next case.
    if (result.objection !== null) await this.end();
    return { ...result, seconds: (performance.now() - begunMs) / 1_000 };
  }

  async end(): Promise<void> {
    const { failpointCluster, clients } = {
      failpointCluster: this.#failpointCluster,
      clients: this.#clients,
    };
    this.#failpointCluster = null;
    this.#clients = null;
    await Promise.all((clients ?? []).map((client) => client.close(CLOSE_MS_MAX)));
    await failpointCluster?.end();
  }

  async #on(one: Case, id: number): Promise<TrafficResult> {
    const { failpointCluster, clients } = await this.#ready(id);
    const victim = await victimOf(one, failpointCluster, clients[0]);
    const isLull = stageOf(one) === 'lull';
    const direct = isLull ? null : await connectTo(failpointCluster, victim);
    const traffic = new Traffic(failpointCluster.cluster, clients, direct, `case/${String(id)}/`);
    traffic.start();
    try {
      const order = orderOf(one, id);
      await REACH[stageOf(one)](failpointCluster, victim, order);
      await recover(failpointCluster, one, victim, order.ms);
      return await traffic.verifyData(clients[0]);
    } finally {
      traffic.abandon();
      await direct?.close(CLOSE_MS_MAX);
    }
  }

  /** There is a load once the cluster has formed. */
  async #onFreshCluster(one: Case, id: number): Promise<TrafficResult> {
    const directory = join(this.#directory, `fresh-${String(id)}`);
    const failpointCluster = await FailpointCluster.create(directory);
    const victim = failpointCluster.cluster.nodes[0]?.name ?? '';
    const clients: Relevo[] = [];
    let isPassed = false;
    try {
      const order = orderOf(one, id);
      await REACH.fresh(failpointCluster, victim, order);
      await recover(failpointCluster, one, victim, order.ms);
      const [first, second] = [
        await failpointCluster.cluster.connect(),
        await failpointCluster.cluster.connect(),
      ];
      const direct = await connectTo(failpointCluster, victim);
      clients.push(first, second, direct);
      const traffic = new Traffic(
        failpointCluster.cluster,
        [first, second],
        direct,
        `case/${String(id)}/`,
      );
      traffic.start();
      await pause(AFTER_MS);
      const result = await traffic.verifyData(first);
      isPassed = objectionTo(result) === null;
      return result;
    } finally {
      await Promise.all(clients.map((client) => client.close(CLOSE_MS_MAX)));
      await failpointCluster.end();
      if (isPassed) rmSync(directory, { recursive: true, force: true });
    }
  }

  async #ready(
    id: number,
  ): Promise<{ failpointCluster: FailpointCluster; clients: readonly [Relevo, Relevo] }> {
    if (this.#failpointCluster !== null && this.#clients !== null) {
      return { failpointCluster: this.#failpointCluster, clients: this.#clients };
    }
    const failpointCluster = await FailpointCluster.create(
      join(this.#directory, `cluster-${String(id)}`),
    );
    this.#failpointCluster = failpointCluster;
    await failpointCluster.startAll();
    await failpointCluster.cluster.waitUntilReady();
    // The first node would take the leadership in the middle of the first case.
    await failpointCluster.handOver(failpointCluster.cluster.nodes[0]?.name ?? '');
    const connect = (): Promise<Relevo> => failpointCluster.cluster.connect({ name: 'load' });
    const clients: readonly [Relevo, Relevo] = [await connect(), await connect()];
    this.#clients = clients;
    return { failpointCluster, clients };
  }
}

/** The process that has the role now, or will have it. */
async function victimOf(
  one: Case,
  failpointCluster: FailpointCluster,
  client: Relevo,
): Promise<string> {
  if (one.as === 'proxy') return client.peer?.name ?? '';
  const stage = stageOf(one);
  // A node whose tail must be cut leads first. A node that must become leader follows first.
  const leads = stage === 'cut' || (one.as === 'leader' && stage !== 'hand-to');
  return leads ? failpointCluster.leader() : (await failpointCluster.followers())[0];
}

/** A client of a follower: of the victim, if it is one. */
async function connectTo(failpointCluster: FailpointCluster, victim: string): Promise<Relevo> {
  const followers = await failpointCluster.followers();
  const at = followers.find((name) => name === victim) ?? followers[0];
  return failpointCluster.cluster.connectTo(at, { name: 'direct' });
}

/** The victim is started again if it was killed; every node serves, and there was load meanwhile. */
async function recover(
  failpointCluster: FailpointCluster,
  one: Case,
  victim: string,
  heldMs: number,
): Promise<void> {
  if (one.how === 'kill') {
    await failpointCluster.dies(victim);
    failpointCluster.write(victim, null);
    await failpointCluster.start(victim);
  } else {
    await pause(heldMs);
    failpointCluster.disarm(victim);
  }
  await failpointCluster.cluster.waitUntilReady();
  await pause(AFTER_MS);
}

function objectionTo({ failed, lost, doubled, wrong }: TrafficResult): string | null {
  const [first] = [...lost, ...doubled, ...wrong, ...failed];
  if (first === undefined) return null;
  return (
    `${String(lost.length)} lost, ${String(doubled.length)} doubled, ${String(wrong.length)} wrong, ` +
    `${String(failed.length)} failed; the first: ${first}`
  );
}
