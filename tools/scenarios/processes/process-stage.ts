/**
 * Runs a scenario on a local cluster of real processes, with real signals, disks, clients and time. It is a stage: it
 * answers the requests of the scenario's runner (simulator/scenarios/runner/stage.ts).
 */
import { rmSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { newestSnapshot } from '#services/client/cli/index.js';
import { Relevo } from '#library/index.js';
import type {
  Answer,
  StageAction,
  StageRequest,
  StageResult,
  SnapshotFile,
  View,
  WorldSpec,
} from '#simulator/scenarios/index.js';
import { Cluster, ClusterError } from '../../cluster/index.js';
import { ProcessCalls, type CallAction } from './calls.js';
import { FaultControl, type FaultAction } from './fault-control.js';
import { FileArchiver } from './file-archiver.js';
import { readLog } from './log-files.js';
import { NodeEvents } from './node-events.js';
import { NodeViews } from './node-views.js';

/** The polling interval. More frequent polls would slow down the nodes. */
const POLL_INTERVAL_MS = 20;
/** After a stall of its disk, a node is not ready to lead for ten times DISK_STALL. */
const TRANSFER_MS_MAX = 25_000;
const TRANSFER_PAUSE_MS = 200;
/** The timeout for the start of all nodes. If one has ended instead, the scenario shows the reason from its log. */
const START_MS_MAX = 20_000;
/** Scenarios have the same timers as in the simulator, unless they ask for `timeout auto`. */
const ELECTION = '1000-2000ms';
const FAST_ELECTION = '600-1200ms';

export interface ProcessStageOptions {
  /** The directory for the cluster's data and logs. It is created. */
  readonly dataDirectory: string;
  /** The directory for copies of files and logs, or null to make none. */
  readonly saveDirectory: string | null;
  readonly fast: boolean;
}

interface World {
  readonly cluster: Cluster;
  readonly beganMs: number;
  readonly views: NodeViews;
  readonly nodeEvents: NodeEvents;
  readonly calls: ProcessCalls;
  readonly archiver: FileArchiver;
  readonly faults: FaultControl;
}

type NodeAction = Exclude<StageAction, CallAction | FaultAction>;

export class ProcessStage {
  #world: World | null = null;

  constructor(private readonly options: ProcessStageOptions) {}

  async answer(request: StageRequest): Promise<Answer> {
    switch (request.type) {
      case 'begin':
        this.#world = await this.#begin(request.world);
        return { type: 'begin' };
      case 'step':
        await this.#current.archiver.afterRestarts();
        return { type: 'step' };
      case 'action':
        return {
          type: 'action',
          result: await this.#applyAction(request.action, request.timeoutMs),
        };
      case 'pass':
        await pause(Math.max(POLL_INTERVAL_MS, request.ms));
        return { type: 'pass' };
      case 'view':
        return { type: 'view', view: await this.#readView() };
      case 'call':
        return { type: 'call', call: this.#current.calls.view(request.call) };
      case 'log':
        return { type: 'log', log: await readLog(this.#node(request.node).dataDirectory) };
      case 'version':
        return {
          type: 'version',
          version: await this.#current.calls.version(request.node, request.key),
        };
      case 'files':
        return { type: 'files', files: await this.#readSnapshots() };
      case 'events':
        return { type: 'events', nodeEvents: this.#current.nodeEvents.since(request.from) };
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
      hasInitialLeader: false,
      breakable: true,
      electionTimeout: electionTimeouts(world, this.options.fast),
      environment: {
        ...toEnvironment(world),
        // All nodes wait for each other at the start. Otherwise the first process would have an advantage in the
        // election.
        START_LINE: `${world.names.length}:${this.#startLine}`,
      },
    });
    const nodeEvents = new NodeEvents(cluster);
    await cluster.startAll();
    await awaitStartLine(this.#startLine, world.names.length);
    nodeEvents.beganMs = Date.now();
    const calls = new ProcessCalls(cluster);
    return {
      cluster,
      beganMs: performance.now(),
      views: new NodeViews(cluster),
      nodeEvents,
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

  async #readView(): Promise<View> {
    const nodes = await this.#current.views.readView();
    return { atMs: performance.now() - this.#current.beganMs, nodes, broken: '' };
  }

  async #applyAction(action: StageAction, timeoutMs: number): Promise<StageResult> {
    switch (action.type) {
      case 'set':
      case 'get':
      case 'delete':
        return { ok: true, call: this.#current.calls.begin(action, timeoutMs) };
      case 'isolate':
      case 'expire':
      case 'cut':
      case 'heal-link':
      case 'disk':
      case 'heal':
        return this.#current.faults.inflict(action);
      default:
        return this.#applyToNode(action).catch((error: unknown): StageResult => {
          if (error instanceof ClusterError) return { ok: false, reason: error.message };
          throw error;
        });
    }
  }

  async #applyToNode(action: NodeAction): Promise<StageResult> {
    const { cluster, archiver } = this.#current;
    const node = this.#node(action.type === 'transfer' ? action.to : action.node);
    const { name } = node;
    switch (action.type) {
      case 'kill':
      case 'stop':
        await archiver.save(`before-${action.type}-${name}`);
        await (action.type === 'kill' ? cluster.kill(name) : cluster.stop(name));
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

  async #readSnapshots(): Promise<readonly SnapshotFile[]> {
    const running = this.#current.cluster.nodes.filter(
      ({ process }) => process.state === 'running',
    );
    return Promise.all(
      running.map(async ({ id, dataDirectory }) => {
        const file = await newestSnapshot(dataDirectory);
        return { node: id, path: file?.path ?? '', sha256: file?.sha256 ?? '' };
      }),
    );
  }
}

/**
 * Waits until every node has reached the start line: a directory in which each node creates a file and waits for the
 * others. If the scenario killed a node earlier, the others would wait for it.
 */
async function awaitStartLine(startLine: string, count: number): Promise<void> {
  const end = performance.now() + START_MS_MAX;
  while (performance.now() < end) {
    const arrived = await readdir(startLine).catch(() => []);
    if (arrived.length >= count) return;
    await pause(POLL_INTERVAL_MS);
  }
}

/**
 * Sends the transfer to the transferee, which forwards it to the leader. The leader gives up after one election
 * timeout, and a slow disk may need longer. So this retries, as the error message recommends.
 */
async function transfer(address: string, to: number): Promise<StageResult> {
  const deadline = performance.now() + TRANSFER_MS_MAX;
  for (;;) {
    try {
      const timeoutMs = Math.ceil(Math.max(deadline - performance.now(), TRANSFER_PAUSE_MS));
      const client = await Relevo.connect(address, { timeoutMs });
      await client.cluster.transfer(to).finally(() => client.close());
      return { ok: true };
    } catch (error) {
      if (performance.now() + TRANSFER_PAUSE_MS < deadline) await pause(TRANSFER_PAUSE_MS);
      else return { ok: false, reason: error instanceof Error ? error.message : String(error) };
    }
  }
}

/** Returns the setting ELECTION_TIMEOUT for each node, by name. */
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

function toEnvironment({ heartbeatMs, snapshotEntries }: WorldSpec): Record<string, string> {
  return {
    // A scenario may compare the snapshots after any number of pauses.
    QUIET_SNAPSHOT: '2s',
    ...(heartbeatMs === null ? {} : { HEARTBEAT: `${heartbeatMs}ms` }),
    ...(snapshotEntries === null ? {} : { SNAPSHOT_ENTRIES: String(snapshotEntries) }),
  };
}
