/**
 * Starts and controls a cluster of real processes on this host, for `npm start`, the end-to-end tests and the
 * benchmark. The nodes and proxies are children of this process, and always end with it (see `process.ts`).
 */
import { setTimeout as pause } from 'node:timers/promises';
import { join } from 'node:path';
import { directorySyncProblem } from '#runtime/lifecycle/file-system.js';
import { COMMAND_NAMES } from '#runtime/text/command-names.js';
import { ConnectTimeout } from '#core/failure-detector/connect-timeout.js';
import { type LocalCluster } from '#runtime/config/index.js';
import { toTlsProfile } from '#library/tls.js';
import type { Profile } from '#runtime/tls/index.js';
import {
  ClusterStatus,
  StatusClient,
  findLeader,
  type ClusterView,
} from '#services/client/cli/index.js';
import { Relevo, type ConnectOptions } from '#library/index.js';
import { ensureCertificates, certificateDirectory } from './certificates.js';
import { ClusterError } from './error.js';
import {
  chooseLayout,
  draftLayout,
  processHost,
  chooseNodeName,
  nodeDirectory,
  nodesSetting,
  planLayout,
  type Layout,
  type LayoutOptions,
  type ProxyPorts,
} from './layout.js';
import { chooseNodePorts, isPortFree, type NodePorts } from './ports.js';
import { ClusterProcess, type ProcessSettings } from './process.js';
import { nodeSettings, proxySettings, slowestElectionMs } from './process-settings.js';
import { findReadinessProblem, findReadinessProblemOverHttp } from './readiness.js';
import {
  LOG_DIRECTORY,
  readRecord,
  refuseRunningCluster,
  wipe,
  writeRecord,
  type NodeRecord,
} from './record.js';
import { refuseWrongAuditLog, refuseWrongSettings } from './settings-check.js';
import { explainExit } from './log-reader.js';

/** Time limit for a change of leaders, in addition to the elections. */
const FAILOVER_BASE_MS = 20_000;
/** How many elections to allow for, because votes may be split. */
const ELECTIONS = 3;
/** A node or proxy exits with this code if it cannot use its settings or its data directory. */
const WRONG_SETTINGS_EXIT_CODE = 2;
const POLL_MS = 20;
const STATUS_TIMEOUT_MS = 1_000;

export interface ClusterOptions extends LayoutOptions {
  /** Remove the data of an earlier run first. */
  readonly fresh?: boolean;
}

export interface ClusterNode extends NodeRecord {
  /** `host:port` for clients. */
  readonly address: string;
  readonly dataDirectory: string;
  readonly process: ClusterProcess;
}

export interface ClusterProxy extends ProxyPorts {
  readonly address: string;
  readonly process: ClusterProcess;
}

export class Cluster {
  /** The nodes, sorted by id. The first node campaigns once, on its first start. */
  nodes: readonly ClusterNode[];
  readonly proxies: readonly ClusterProxy[];
  /** True if the data directory comes from an earlier run. */
  readonly reused: boolean;
  /** True if the data of an earlier run was removed. */
  readonly wiped: boolean;
  #layout: Layout;
  #admin: ClusterStatus | null = null;
  #anyStatus: ClusterStatus | null = null;
  readonly #deathListeners = new Set<(text: string) => void>();
  readonly #killAll = (): void => {
    for (const child of this.#processes()) child.killNow();
  };

  private constructor(layout: Layout, wiped: boolean) {
    this.#layout = layout;
    this.wiped = wiped;
    this.reused = layout.reused;
    this.nodes = layout.record.nodes.map((node) => this.#createNode(node));
    this.proxies = layout.proxies.map((proxy) => ({
      ...proxy,
      address: `${connectableHost(proxy.host, processHost(layout, proxy.name))}:${proxy.port}`,
      process: this.#newProcess(proxySettings(layout, proxy)),
    }));
  }

  /** Chooses ports and directories, or reads them from an earlier run. Starts no process. */
  static async create(options: ClusterOptions): Promise<Cluster> {
    const isFresh = options.fresh === true;
    await refuseRunningCluster(options.dataDirectory, isFresh);
    const problem = directorySyncProblem(options.dataDirectory);
    if (problem !== null) {
      const remedy = `${COMMAND_NAMES.startWithFlags} --data DIRECTORY`;
      throw new ClusterError(
        'unwritable',
        `${problem}, so choose a folder on a local disk: ${remedy}`,
      );
    }
    refuseWrongSettings(draftLayout(options, isFresh));
    if (!isFresh || readRecord(options.dataDirectory) === null)
      return new Cluster(await planLayout(options), /* wiped */ false);

    // Each step that may refuse comes before the deletion.
    const layout = await chooseLayout(options, isFresh);
    refuseWrongAuditLog(layout);
    if (options.tls === true) await ensureCertificates(layout);
    const wiped = await wipe(layout.dataDirectory, layout.record.nodes);
    writeRecord(layout.dataDirectory, layout.record);
    return new Cluster(layout, wiped);
  }

  /** Starts a cluster, and waits until it is ready. */
  static async start(options: ClusterOptions): Promise<Cluster> {
    const cluster = await Cluster.create(options);
    try {
      await cluster.startAll();
      await cluster.waitUntilReady();
    } catch (error) {
      await cluster.stopAll();
      throw error;
    }
    return cluster;
  }

  get dataDirectory(): string {
    return this.#layout.dataDirectory;
  }

  get logDirectory(): string {
    return join(this.dataDirectory, LOG_DIRECTORY);
  }

  /** The TLS_DIR for clients of this cluster, or undefined if connections are plaintext. */
  get tlsDirectory(): string | undefined {
    const { options, dataDirectory } = this.#layout;
    return options.tls === true ? certificateDirectory(dataDirectory, 'client') : undefined;
  }

  get #security(): Pick<ConnectOptions, 'tls'> {
    const directory = this.tlsDirectory;
    return directory === undefined ? {} : { tls: { directory } };
  }

  /**
   * Settings with which a client finds this cluster. Their prefixed names have precedence over all other names of these
   * settings.
   */
  get environment(): Readonly<Record<'RELEVO_NODES' | 'RELEVO_CLUSTER_NAME', string>> {
    return { RELEVO_NODES: nodesSetting(this.#layout), RELEVO_CLUSTER_NAME: this.name };
  }

  get name(): string {
    return this.#layout.record.clusterName;
  }

  /** The exercises whose rules this cluster runs, or undefined for an ordinary cluster. */
  get exercises(): readonly string[] | undefined {
    return this.#layout.options.exercises;
  }

  /** The settings of the user for the whole cluster. */
  get settings(): LocalCluster {
    return this.#layout.local;
  }

  /** How long to wait for a failover, in milliseconds. It grows with the election timeout. */
  get failoverTimeoutMs(): number {
    return FAILOVER_BASE_MS + ELECTIONS * slowestElectionMs(this.#layout);
  }

  /** The addresses for clients: the proxies, as `host:port`. */
  get endpoints(): readonly string[] {
    return this.proxies.map((proxy) => proxy.address);
  }

  /** Finds a node by name or id. Throws a ClusterError if there is none. */
  node(name: string): ClusterNode {
    const found = this.nodes.find((node) => node.name === name || String(node.id) === name);
    if (found !== undefined) return found;
    throw this.#unknownProcessError(name, this.nodes);
  }

  /** Finds a node or a proxy by name, or a node by id. */
  process(name: string): ClusterProcess {
    const all = [...this.nodes, ...this.proxies];
    const found = all.find(
      (entry) => entry.name === name || ('id' in entry && String(entry.id) === name),
    );
    if (found !== undefined) return found.process;
    throw this.#unknownProcessError(name, all);
  }

  async startAll(): Promise<void> {
    if (this.#layout.options.tls === true) await ensureCertificates(this.#layout);
    await Promise.all(this.#processes().map((child) => this.#start(child)));
  }

  async start(name: string): Promise<void> {
    await this.#start(this.process(name));
  }

  /** Sends SIGKILL. */
  async kill(name: string): Promise<void> {
    await this.process(name).kill();
  }

  /** Sends SIGTERM, and SIGKILL after 5 s. */
  async stop(name: string): Promise<void> {
    await this.process(name).stop();
  }

  pause(name: string): void {
    this.process(name).pause();
  }

  resume(name: string): void {
    this.process(name).resume();
  }

  /** The client that asks the proxies for the status and the members of the cluster. `stopAll` closes this client. */
  get admin(): ClusterStatus {
    this.#admin ??= this.#openStatus(/* proxyOnly */ true);
    return this.#admin;
  }

  #openStatus(proxyOnly: boolean): ClusterStatus {
    const { endpoints, nodeAddresses: nodes } = this;
    return new ClusterStatus(
      { endpoints, nodes, tls: this.#tlsProfile(), plaintext: 'all', clusterId: null, proxyOnly },
      (address, tls) => new StatusClient(address, tls),
    );
  }

  #tlsProfile(): Profile | null {
    const directory = this.tlsDirectory;
    return directory === undefined ? null : toTlsProfile({ directory });
  }

  /** Where the nodes answer clients. */
  get nodeAddresses(): readonly string[] {
    return this.nodes.map(({ address }) => address);
  }

  /** The status of all nodes, as the proxy knows it. */
  async status(timeoutMs = STATUS_TIMEOUT_MS): Promise<ClusterView> {
    return this.admin.read(timeoutMs);
  }

  /** Like `status`, but the nodes answer while no proxy does. */
  async anyStatus(timeoutMs = STATUS_TIMEOUT_MS): Promise<ClusterView> {
    this.#anyStatus ??= this.#openStatus(/* proxyOnly */ false);
    return this.#anyStatus.read(timeoutMs);
  }

  /** The leader's name; null if there is none. */
  async leader(timeoutMs?: number): Promise<string | null> {
    return findLeader(await this.anyStatus(timeoutMs))?.name ?? null;
  }

  /**
   * Resolves when every started process serves and the nodes agree on a leader. Rejects at once if a process dies, with
   * the end of its log.
   */
  async waitUntilReady(timeoutMs = this.failoverTimeoutMs): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    const pollTimeout = new ConnectTimeout(STATUS_TIMEOUT_MS);
    for (;;) {
      this.#throwIfAnyDied();
      const askedAt = performance.now();
      const problem = await this.#readyProblem(pollTimeout.ms);
      pollTimeout.record(performance.now() - askedAt);
      if (problem === null) break;
      if (performance.now() > deadline) {
        throw new ClusterError(
          'not-ready',
          `the cluster is not ready after ${timeoutMs / 1_000} s: ${problem}; ` +
            `the logs are in ${this.logDirectory}.`,
        );
      }
      await pause(POLL_MS);
    }
  }

  /** Chooses id, name and ports of a further node. The node does not run yet, and is not a member yet. */
  async addNode(idMin = 0): Promise<ClusterNode> {
    const { nodes } = this.#layout.record;
    const id = Math.max(idMin, ...nodes.map((node) => node.id + 1));
    const node = this.#createNode({
      id,
      name: chooseNodeName(id, this.#layout),
      ...(await this.#findFreePorts()),
    });
    this.#saveNodes([...this.nodes, node]);
    if (this.#layout.options.tls === true) await ensureCertificates(this.#layout);
    return node;
  }

  /** Forgets a node that was removed and has ended. Its data stays. */
  forgetNode(name: string): void {
    this.#saveNodes(this.nodes.filter((node) => node !== this.node(name)));
  }

  /** Assigns new ports to a stopped node, and lets it start there with its data. */
  async moveNode(name: string): Promise<void> {
    const old = this.node(name);
    const ports = await this.#findFreePorts();
    const moved = { ...old, ...ports, address: this.#addressOf(old.name, ports.port) };
    const nodes = this.nodes.map((node) => (node === old ? moved : node));

    // A node with data refuses to start at another address, unless MOVED_TO names that address. All nodes share these
    // settings, and several may move before they start again. So MOVED_TO lists the addresses of all nodes.
    const movedTo = nodes.map(({ address, peerPort }) => `${address}/${peerPort}`).join();
    const { options } = this.#layout;
    const environment = { ...options.environment, MOVED_TO: movedTo };
    this.#layout = { ...this.#layout, options: { ...options, environment } };

    this.#saveNodes(nodes);
  }

  #createNode(node: NodeRecord): ClusterNode {
    const layout = this.#layout;
    return {
      ...node,
      address: this.#addressOf(node.name, node.port),
      dataDirectory: nodeDirectory(layout, node),
      process: this.#newProcess(nodeSettings(layout, node)),
    };
  }

  #addressOf(name: string, port: number): string {
    return `${processHost(this.#layout, name)}:${port}`;
  }

  #newProcess(settings: ProcessSettings): ClusterProcess {
    const child = new ClusterProcess(settings);
    child.onExit(() => {
      if (!child.died) return;
      const reason = this.exercises === undefined ? '' : `\n${explainExit(settings.logFile)}`;
      for (const listener of this.#deathListeners) listener(describeDeath(child) + reason);
    });
    return child;
  }

  async #findFreePorts(): Promise<NodePorts> {
    // The ports of a stopped node look free.
    const isFree = async (port: number): Promise<boolean> =>
      this.nodes.every((node) => node.port !== port) && (await isPortFree(port));
    const [ports] = await chooseNodePorts(1, this.#layout.options.ports ?? 'standard', isFree);
    if (ports === undefined) throw new Error('there are no free ports');
    return ports;
  }

  /** Saves the nodes, and updates the settings with which each of them starts next. */
  #saveNodes(nodes: readonly ClusterNode[]): void {
    this.nodes = nodes;
    const record = { ...this.#layout.record, nodes: nodes.map(toNodeRecord) };
    this.#layout = { ...this.#layout, record };
    writeRecord(this.#layout.dataDirectory, record);
    for (const node of nodes)
      node.process.settings = nodeSettings(this.#layout, toNodeRecord(node));
  }

  /**
   * Calls `listener` with a message when a process ends unexpectedly. Returns a function that
   * unsubscribes the listener.
   */
  onDeath(listener: (text: string) => void): () => void {
    this.#deathListeners.add(listener);
    return () => this.#deathListeners.delete(listener);
  }

  /** Connects a client to the proxies. */
  connect(options?: ConnectOptions): Promise<Relevo> {
    return Relevo.connect(this.endpoints, { ...this.#security, ...options });
  }

  /** Connects a client to one node. */
  connectTo(name: string, options?: ConnectOptions): Promise<Relevo> {
    return Relevo.connect(this.node(name).address, { ...this.#security, ...options });
  }

  /**
   * Stops all processes in stages. The proxies stop first: they accept no more requests,
   * and finish the pending requests while the nodes still serve. The leader stops last.
   * Otherwise it would transfer its leadership to a follower that is about to stop.
   */
  async stopAll(): Promise<void> {
    const leader = await this.#leaderIfKnown();
    this.#admin?.close();
    this.#admin = null;
    this.#anyStatus?.close();
    this.#anyStatus = null;

    const last = this.nodes.filter((node) => node.name === leader);
    const followers = this.nodes.filter((node) => node.name !== leader);
    for (const stage of [this.proxies, followers, last]) {
      const running = stage
        .map((entry) => entry.process)
        .filter((child) => child.state !== 'stopped');
      await Promise.all(running.map((child) => child.stop()));
    }

    process.off('exit', this.#killAll);
  }

  async #start(child: ClusterProcess): Promise<void> {
    // If this process exits before `stopAll`, it kills its children. Without `off`, each start would add a listener.
    process.off('exit', this.#killAll);
    process.on('exit', this.#killAll);
    await child.start();
  }

  async #readyProblem(timeoutMs: number): Promise<string | null> {
    const nodes = this.nodes.filter((node) => node.process.state === 'running');
    if (this.proxies.some((proxy) => proxy.process.state === 'running')) {
      try {
        return findReadinessProblem(await this.status(timeoutMs), nodes);
      } catch (error) {
        return `the proxy does not answer (${error instanceof Error ? error.message : String(error)})`;
      }
    }
    return findReadinessProblemOverHttp(this.#layout.record.host, nodes, timeoutMs);
  }

  async #leaderIfKnown(): Promise<string | null> {
    if (!this.proxies.some((proxy) => proxy.process.state === 'running')) return null;
    return this.leader().catch(() => null);
  }

  #throwIfAnyDied(): void {
    const dead = this.#processes().find((child) => child.died);
    if (dead === undefined) return;
    const code = dead.exit?.code === WRONG_SETTINGS_EXIT_CODE ? 'wrong-settings' : 'ended-early';
    throw new ClusterError(code, `${describeDeath(dead)}:\n${explainExit(dead.settings.logFile)}`);
  }

  #processes(): readonly ClusterProcess[] {
    return [...this.nodes, ...this.proxies].map((entry) => entry.process);
  }

  #unknownProcessError(name: string, known: readonly { readonly name: string }[]): ClusterError {
    const names = known.map((entry) => entry.name).join(', ');
    return new ClusterError(
      'unknown-process',
      `there is no process "${name}"; the processes are ${names}`,
    );
  }
}

function toNodeRecord({ id, name, port, peerPort, httpPort }: NodeRecord): NodeRecord {
  return { id, name, port, peerPort, httpPort };
}

/** The host to connect to. A process that listens on all addresses is reachable on this host's own address. */
function connectableHost(host: string | null, hostAddress: string): string {
  return host === null || host === '0.0.0.0' || host === '::' ? hostAddress : host;
}

function describeDeath({ name, exit, settings }: ClusterProcess): string {
  const cause = exit?.signal ?? `exit code ${String(exit?.code)}`;
  return `${name} stopped unexpectedly (${cause}); its log is ${settings.logFile}`;
}
