/**
 * Reads the status of a cluster from a proxy, or from the nodes while no proxy answers. The library does the same for
 * requests, but the service `Admin` is not on its stream. A proxy that answers or rejects us is never passed over.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type {
  HashKeysRequest,
  HashKeysResponse,
  MemberList,
} from '#proto/generated/relevo/v1/admin.js';
import { parseEndpoint } from '#runtime/config/index.js';
import { evaluateHealth, type ClusterView } from '#runtime/rpc/admin/admin.js';
import { hostOf } from '#runtime/text/addresses.js';
import { checkPlaintextHosts } from '#runtime/tls/index.js';
import { isSelfReport } from '../doctor/membership.js';
import type { CliEnvironment, StatusReader } from '../environment.js';
import type { Settings } from '../settings.js';
import { describeSilence, NoAnswer } from './status-client.js';

/** After this time without an answer from a proxy, the nodes are asked too. */
const PROXY_WAIT_MS = 3_000;
/** A shorter timeout does not show that a proxy is gone. */
const SILENCE_MS_MIN = 1_000;
const NODE_TIMEOUT_MS = 5_000;
/** How long the first answer of a node waits for the others. One of them may be frozen. */
const OTHER_NODES_WAIT_MS = 1_000;

export interface ClusterReport extends ClusterView {
  /** Why no proxy answers. It is present if the nodes have answered instead. */
  readonly proxyProblem?: string;
}

/** Default clusters share their id, and differ only in their origin. */
export interface ClusterIdentity {
  readonly clusterId: string;
  readonly origin: number;
}

interface NodeAnswer {
  readonly address: string;
  readonly view: ClusterView;
}

type StatusSettings = Pick<
  Settings,
  'endpoints' | 'nodes' | 'proxyOnly' | 'tls' | 'plaintext' | 'clusterId'
>;

export class ClusterStatus {
  readonly #settings: StatusSettings;
  readonly #open: CliEnvironment['openStatus'];
  readonly #readers = new Map<string, StatusReader>();
  /** The endpoints, up to the first one that has turned out to be a node. */
  #proxies: readonly string[];
  #nodes: readonly string[];
  #identity: ClusterIdentity | null = null;
  /** The addresses that gave the last status. */
  #source: readonly string[];

  constructor(settings: StatusSettings, open: CliEnvironment['openStatus']) {
    this.#settings = settings;
    this.#open = open;
    this.#proxies = settings.endpoints;
    this.#source = settings.endpoints;
    this.#nodes = settings.nodes;
  }

  /** The nodes that a proxy has named, or else those of the settings. */
  get nodes(): readonly string[] {
    const { endpoints, proxyOnly, tls, plaintext } = this.#settings;
    const mayCall = (address: string): boolean =>
      tls !== null || checkPlaintextHosts([hostOf(address)], plaintext, '') === null;
    const others = proxyOnly ? [] : this.#nodes.filter(mayCall);
    return [...new Set([...endpoints.slice(this.#proxies.length), ...others])];
  }

  /** The cluster to which `nodes` must belong, or null until a proxy has answered. */
  get identity(): ClusterIdentity | null {
    return this.#identity;
  }

  /** Whether there is more than one address to ask. */
  get hasChoice(): boolean {
    return this.#proxies.length + this.nodes.length > 1;
  }

  /** Rejects with the error of the proxies if no node answers either. */
  async read(timeoutMs: number): Promise<ClusterReport> {
    const proxies = this.#proxies;
    const report = await this.#readFirstAnswer(timeoutMs);
    if (report.proxyProblem !== undefined || report.overEtcd === true) return report;

    this.#source = proxies;
    this.#proxies = withoutNodes(proxies, report);
    if (!isFromNode(report)) this.#learn(report);
    // A node among the endpoints has answered, so the proxies before it may be gone.
    else if (this.#proxies.length < proxies.length) return this.read(timeoutMs);
    return report;
  }

  /** Like `hashKeys`, this asks the process that gave the last status. */
  members(timeoutMs: number, token?: string): Promise<MemberList> {
    return this.#reader(this.#source).members(timeoutMs, token);
  }

  hashKeys(request: HashKeysRequest, timeoutMs: number, token?: string): Promise<HashKeysResponse> {
    return this.#reader(this.#source).hashKeys(request, timeoutMs, token);
  }

  close(): void {
    for (const reader of this.#readers.values()) reader.close();
  }

  async #readFirstAnswer(timeoutMs: number): Promise<ClusterReport> {
    const proxies = this.#proxies;
    const answer = this.#reader(proxies).read(timeoutMs);
    if (this.nodes.length === 0) return answer;

    const failure = answer.then(
      () => null,
      (error: unknown) => (isOutage(error, timeoutMs) ? error.message : null),
    );
    const silence = proxies.map(describeSilence).join('; ');
    const problem = await within(PROXY_WAIT_MS * proxies.length, failure, silence);
    if (problem === null) return answer;

    // Nodes behind a firewall must not delay the answer of a slow proxy.
    const fromNodes = this.#readNodes(Math.min(timeoutMs, NODE_TIMEOUT_MS));
    const found = await Promise.race([
      fromNodes,
      answer.then(
        () => null,
        () => fromNodes,
      ),
    ]);
    if (found === null) return answer;

    this.#source = [found.address];
    return { ...found.view, proxyProblem: problem };
  }

  /** Returns null if no node of this cluster answers. */
  async #readNodes(timeoutMs: number): Promise<NodeAnswer | null> {
    const answers: NodeAnswer[] = [];
    const reads = this.nodes.map(async (address) => {
      const view = await this.#reader([address]).read(timeoutMs);
      if (!this.#isOwnNode(view)) throw new Error(`${address} is not a node of this cluster`);
      answers.push({ address, view });
    });
    await Promise.any(reads).catch(() => undefined);
    await within(OTHER_NODES_WAIT_MS, Promise.allSettled(reads), []);

    const [newest, ...others] = answers.toSorted(
      (a, b) => (ownState(b.view)?.commitIndex ?? 0) - (ownState(a.view)?.commitIndex ?? 0),
    );
    if (newest === undefined) return null;

    const otherViews = others.map(({ view }) => view);
    return { address: newest.address, view: withSelfReports(newest.view, otherViews) };
  }

  #isOwnNode(view: ClusterView): boolean {
    if (!isFromNode(view)) return false;
    if (this.#identity === null) return true;
    const { clusterId, origin } = this.#identity;
    return view.clusterId === clusterId && ownState(view)?.origin === origin;
  }

  #learn({ clusterId, nodes }: ClusterView): void {
    const origin = nodes.find(({ state, problem }) => problem === '' && state?.origin)?.state
      ?.origin;
    if (origin === undefined) return;
    this.#identity = { clusterId, origin };
    this.#nodes = nodes.flatMap(({ address }) => (address === '' ? [] : address));
  }

  #reader(addresses: readonly string[]): StatusReader {
    const { tls, clusterId } = this.#settings;
    const key = addresses.join();
    const reader = this.#readers.get(key) ?? this.#open(addresses, tls, clusterId);
    this.#readers.set(key, reader);
    return reader;
  }
}

/** Resolves with the result of `work`, or with `otherwise` after `ms`. */
function within<Result>(ms: number, work: Promise<Result>, otherwise: Result): Promise<Result> {
  const timer = new AbortController();
  return Promise.race([work, pause(ms, otherwise, timer)]).finally(() => timer.abort());
}

function isOutage(error: unknown, timeoutMs: number): error is NoAnswer {
  return error instanceof NoAnswer && (!error.isSilent || timeoutMs >= SILENCE_MS_MIN);
}

/** A proxy has the reports of all nodes that it reaches. A node has only its own. */
export function isFromNode({ nodes, servedBy }: ClusterView): boolean {
  const reports = nodes.map(({ state }) => state).filter(isSelfReport);
  return reports.length === 1 && reports[0]?.name === servedBy;
}

const ownState = ({ nodes }: ClusterView) => nodes.map(({ state }) => state).find(isSelfReport);

/**
 * Cuts off the nodes that follow the proxies. The port tells them apart, because a user may call a node's host by
 * another name, or still list a node that was replaced. Endpoints that begin with a node stay as they are.
 */
function withoutNodes(endpoints: readonly string[], { nodes }: ClusterView): readonly string[] {
  const portOf = (address: string) => parseEndpoint(address)?.port;
  const ports = new Set(nodes.map(({ address }) => portOf(address)));
  const firstNode = endpoints.findIndex((endpoint) => ports.has(portOf(endpoint)));
  return firstNode > 0 ? endpoints.slice(0, firstNode) : endpoints;
}

/** Completes the view of one node with what the other nodes of its cluster say about themselves. */
function withSelfReports(view: ClusterView, others: readonly ClusterView[]): ClusterView {
  const reports = others
    .filter((other) => ownState(other)?.origin === ownState(view)?.origin)
    .flatMap(({ nodes }) => nodes.filter(({ state }) => isSelfReport(state)));
  const nodes = view.nodes.map(
    (node) => reports.find(({ state }) => state?.nodeId === node.state?.nodeId) ?? node,
  );
  return { ...view, ...evaluateHealth(nodes) };
}
