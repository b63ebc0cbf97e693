/** Runs a scenario on real processes, with real signals, disks, clients and time. */
import { rmSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { StatusClient, newestStateFile } from '../../../services/client/cli/index.js';
import { Cluster, ClusterError } from '../../cluster/index.js';
import type {
  Answer,
  StageRequest,
  StageAct,
  StageResult,
  StateFile,
  View,
  WorldSpec,
} from '../../../simulator/scenarios/language/index.js';
import { ProcessCalls, type CallAct } from './calls.js';
import { FaultControl, type FaultAct } from './fault-control.js';
import { FileArchiver } from './file-archiver.js';
import { readLog } from './log-files.js';
import { NodeRemarks } from './node-remarks.js';
import { NodeViews } from './node-views.js';

/** The polling interval. More frequent polls would slow down the nodes. */
const PASS_MS_MIN = 20;
const TRANSFER_MS_MAX = 10_000;
const TRANSFER_PAUSE_MS = 200;
/** Time limit for the start of all nodes. If one has ended instead, the scenario shows the reason from its log. */
const START_MS_MAX = 20_000;
/** Scenarios have the same timers as in the simulator, unless they ask for `timeout auto`. */
const ELECTION = '1000-2000ms';
const FAST_ELECTION = '600-1200ms';

export interface ProcessStageOptions {
  /** This folder is created. */
  readonly dataDirectory: string;
  /** Where to save files and logs; null: do not save them. */
  readonly saveDirectory: string | null;
  readonly fast: boolean;
}

interface World {
  readonly cluster: Cluster;
  readonly beganMs: number;
  readonly views: NodeViews;
  readonly remarks: NodeRemarks;
  readonly calls: ProcessCalls;
  readonly archiver: FileArchiver;
  readonly faults: FaultControl;
}

type NodeAct = Exclude<StageAct, CallAct | FaultAct>;

export class ProcessStage {
  #world: World | null = null;

  constructor(private readonly options: ProcessStageOptions) {}

  async answer(ask: StageRequest): Promise<Answer> {
    switch (ask.type) {
      case 'begin':
        this.#world = await this.#begin(ask.world);
        return { type: 'begin' };
      case 'step':
        await this.#current.archiver.afterRestarts();
        return { type: 'step' };
      case 'act':
        return { type: 'act', result: await this.#act(ask.act, ask.timeoutMs) };
      case 'pass':
        await pause(Math.max(PASS_MS_MIN, ask.ms));
        return { type: 'pass' };
      case 'look':
        return { type: 'look', view: await this.#look() };
      case 'call':
        return { type: 'call', call: this.#current.calls.view(ask.call) };
      case 'log':
        return { type: 'log', log: await readLog(this.#node(ask.node).dataDirectory) };
      case 'version':
        return { type: 'version', version: await this.#current.calls.version(ask.node, ask.key) };
      case 'files':
        return { type: 'files', files: await this.#files() };
      case 'remarks':
        return { type: 'remarks', remarks: this.#current.remarks.since(ask.from) };
    }
  }

  /** Stops all processes. */
  async close(): Promise<void> {
    const world = this.#world;
    if (world === null) return;
    this.#world = null;
    await world.archiver.afterRestarts();
    await world.archiver.save('at-the-end');
    await world.calls.close();
    world.views.close();
    world.faults.close();
    for (const { process } of world.cluster.nodes) if (process.state === 'paused') process.resume();
    await world.cluster.stopAll();
  }

  async #begin(world: WorldSpec): Promise<World> {
    const cluster = await Cluster.create({
      dataDirectory: this.options.dataDirectory,
      fresh: true,
      ports: 'random',
      nodes: world.names.length,
      leaderBorn: false,
      breakable: true,
      electionTimeout: electionTimeouts(world, this.options.fast),
      environment: {
        ...environmentOf(world),
        // All nodes wait for each other at the start. Otherwise the first process would have an advantage in the
        // election.
        START_LINE: `${world.names.length}:${this.#startLine}`,
      },
    });
    const remarks = new NodeRemarks(cluster.nodes);
    await cluster.startAll();
    await allStand(this.#startLine, world.names.length);
    remarks.beganMs = Date.now();
    const calls = new ProcessCalls(cluster);
    return {
      cluster,
      beganMs: performance.now(),
      views: new NodeViews(cluster),
      remarks,
      calls,
      archiver: new FileArchiver(this.options.saveDirectory, cluster.nodes, cluster.logDirectory),
      faults: new FaultControl(cluster),
    };
  }

  get #startLine(): string {
    return join(this.options.dataDirectory, 'start-line');
  }

  get #current(): World {
    if (this.#world === null) throw new Error('the scenario has not begun');
    return this.#world;
  }

  #node(id: number): Cluster['nodes'][number] {
    return this.#current.cluster.node(String(id));
  }

  async #look(): Promise<View> {
    const nodes = await this.#current.views.look();
    return { atMs: performance.now() - this.#current.beganMs, nodes, broken: '' };
  }

  async #act(act: StageAct, timeoutMs: number): Promise<StageResult> {
    switch (act.type) {
      case 'set':
      case 'get':
      case 'delete':
        return { ok: true, call: this.#current.calls.begin(act, timeoutMs) };
      case 'isolate':
      case 'expire':
      case 'cut':
      case 'mend':
      case 'disk':
      case 'heal':
        return this.#current.faults.inflict(act);
      default:
        return this.#nodeAct(act).catch((error: unknown): StageResult => {
          if (error instanceof ClusterError) return { ok: false, reason: error.message };
          throw error;
        });
    }
  }

  async #nodeAct(act: NodeAct): Promise<StageResult> {
    const { cluster, archiver } = this.#current;
    const node = this.#node(act.type === 'transfer' ? act.to : act.node);
    const { name } = node;
    switch (act.type) {
      case 'kill':
      case 'stop':
        await archiver.save(`before-${act.type}-${name}`);
        await (act.type === 'kill' ? cluster.kill(name) : cluster.stop(name));
        return { ok: true };
      case 'start':
        await archiver.save(`before-start-${name}`);
        await cluster.start(name);
        archiver.restarted(name);
        return { ok: true };
      case 'pause':
        cluster.pause(name);
        return { ok: true };
      case 'resume':
        cluster.resume(name);
        return { ok: true };
      case 'wipe':
        if (node.process.state !== 'stopped') return { ok: false, reason: `${name} is running` };
        rmSync(node.dataDirectory, { recursive: true, force: true });
        return { ok: true };
      case 'transfer':
        return transfer(node.address, node.id);
      case 'lose-power':
        return { ok: false, reason: 'only the simulator can lose data that was not synced' };
    }
  }

  async #files(): Promise<readonly StateFile[]> {
    const running = this.#current.cluster.nodes.filter(
      ({ process }) => process.state === 'running',
    );
    return Promise.all(
      running.map(async ({ id, dataDirectory }) => {
        const file = await newestStateFile(dataDirectory);
        return { node: id, path: file?.path ?? '', sha256: file?.sha256 ?? '' };
      }),
    );
  }
}

/** Waits until every node has reached the start line. If one was killed earlier, the others would wait for it. */
async function allStand(startLine: string, count: number): Promise<void> {
  const end = performance.now() + START_MS_MAX;
  while (performance.now() < end) {
    const come = await readdir(startLine).catch(() => []);
    if (come.length >= count) return;
    await pause(PASS_MS_MIN);
  }
}

/**
 * Sends the transfer to the transferee, which forwards it to the leader. The leader gives up after one election
 * timeout, and a slow disk may need longer. So this retries, as the error message recommends.
 */
async function transfer(address: string, to: number): Promise<StageResult> {
  const status = new StatusClient([address]);
  const due = performance.now() + TRANSFER_MS_MAX;
  try {
    for (;;) {
      try {
        await status.transfer(to, Math.max(due - performance.now(), TRANSFER_PAUSE_MS));
        return { ok: true };
      } catch (error) {
        if (performance.now() + TRANSFER_PAUSE_MS < due) await pause(TRANSFER_PAUSE_MS);
        else return { ok: false, reason: error instanceof Error ? error.message : String(error) };
      }
    }
  } finally {
    status.close();
  }
}

/** The setting ELECTION_TIMEOUT, by node. */
function electionTimeouts(
  { names, electionMs, adaptive }: WorldSpec,
  fast: boolean,
): Record<string, string> {
  const range = fast && electionMs.every((ms) => ms === null) ? FAST_ELECTION : ELECTION;
  return Object.fromEntries(
    names.map((name, i) => {
      const ms = electionMs[i] ?? null;
      if (ms !== null) return [name, `${ms}ms`];
      return [name, adaptive ? 'auto' : range];
    }),
  );
}

function environmentOf({ heartbeatMs, snapshotEntries }: WorldSpec): Record<string, string> {
  return {
    ...(heartbeatMs === null ? {} : { HEARTBEAT: `${heartbeatMs}ms` }),
    ...(snapshotEntries === null ? {} : { SNAPSHOT_ENTRIES: String(snapshotEntries) }),
  };
}
