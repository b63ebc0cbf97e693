/** Calls the service `Admin` at a proxy, or at the nodes while no proxy answers. `status-search.ts` finds the peer. */
import { setTimeout as pause } from 'node:timers/promises';
import type {
  HashKeysRequest,
  HashKeysResponse,
  MemberList,
} from '#proto/generated/relevo/v1/admin.js';
import { Addresses } from '#library/session/addresses.js';
import { evaluateHealth, type ClusterView } from '#runtime/rpc/admin/admin.js';
import { hostOf } from '#runtime/text/addresses.js';
import { checkPlaintextHosts } from '#runtime/tls/index.js';
import { isSelfReport } from '../doctor/membership.js';
import type { CliEnvironment, StatusReader } from '../environment.js';
import type { Settings } from '../settings.js';
import { NoAnswer, StatusUnavailable } from './status-client.js';
import { searchStatus, welcomeOf, type StatusAnswer } from './status-search.js';

const NODE_TIMEOUT_MS = 5_000;
/** How long the first answer of a node waits for the others. One of them may be frozen. */
const OTHER_NODES_WAIT_MS = 1_000;

export interface ClusterReport extends ClusterView {
  /** Why no proxy answers. It is present if the nodes have answered instead. */
  readonly proxyProblem?: string;
}

type Call<Result> = (reader: StatusReader) => Promise<Result>;

type StatusSettings = Pick<
  Settings,
  'endpoints' | 'nodes' | 'proxyOnly' | 'tls' | 'plaintext' | 'clusterId'
>;

export class ClusterStatus {
  /** The library's clients of the same settings share this object, so each knows what the others have learned. */
  readonly addresses: Addresses;
  readonly #settings: StatusSettings;
  readonly #open: CliEnvironment['openStatus'];
  /** One connection to each address that has answered, and the connections of the running calls. */
  readonly #idle = new Map<string, StatusReader>();
  readonly #busy = new Set<StatusReader>();
  /** The address that gave the last status. */
  #source: string | null = null;
  #isClosed = false;

  constructor(settings: StatusSettings, open: CliEnvironment['openStatus']) {
    this.addresses = new Addresses(settings.endpoints, settings);
    this.#settings = settings;
    this.#open = open;
  }

  /** The nodes that a proxy has named, or else those of the settings. */
  get nodes(): readonly string[] {
    return this.addresses.nodes.filter((address) => mayCall(this.#settings, address));
  }

  /** Whether there is more than one address to ask. */
  get hasChoice(): boolean {
    return this.addresses.endpoints.length + this.nodes.length > 1;
  }

  /** Waits at most `timeoutMs` for each address. Rejects with the error of the proxies if no node answers either. */
  async read(timeoutMs: number): Promise<ClusterReport> {
    const { addresses } = this;
    const ask = (address: string, signal: AbortSignal): Promise<ClusterView> => {
      const limitMs = addresses.endpoints.includes(address) ? Infinity : NODE_TIMEOUT_MS;
      return this.#call(address, (reader) => reader.read(Math.min(timeoutMs, limitMs)), signal);
    };
    const preferred = addresses.endpoints.find((each) => each === this.#source) ?? null;
    const answer = await searchStatus(addresses, ask, timeoutMs, preferred);
    const { proxyProblem } = answer;
    const { address, view } = proxyProblem === undefined ? answer : await this.#askOthers(answer);
    this.#source = address;
    return proxyProblem === undefined ? view : { ...view, proxyProblem };
  }

  members(timeoutMs: number, token?: string): Promise<MemberList> {
    return this.#callSource(timeoutMs, (reader) => reader.members(timeoutMs, token));
  }

  hashKeys(request: HashKeysRequest, timeoutMs: number, token?: string): Promise<HashKeysResponse> {
    return this.#callSource(timeoutMs, (reader) => reader.hashKeys(request, timeoutMs, token));
  }

  close(): void {
    this.#isClosed = true;
    for (const reader of [...this.#idle.values(), ...this.#busy]) reader.close();
    this.#idle.clear();
    this.#busy.clear();
  }

  /** A node knows little about the others. This asks each of them too, and returns the answer of the newest. */
  async #askOthers(first: StatusAnswer): Promise<StatusAnswer> {
    const answers = [first];
    const wait = new AbortController();
    const others = this.nodes.filter((address) => address !== first.address);
    const reads = others.map(async (address) => {
      const view = await this.#call(address, (reader) => reader.read(NODE_TIMEOUT_MS), wait.signal);
      if (this.addresses.checkNode(address, welcomeOf(view)) === null)
        answers.push({ address, view });
    });
    await Promise.race([Promise.allSettled(reads), pause(OTHER_NODES_WAIT_MS, null, wait)]);
    wait.abort();

    const commitIndexOf = ({ view }: StatusAnswer): number => ownState(view)?.commitIndex ?? 0;
    const position = ({ address }: StatusAnswer): number => this.nodes.indexOf(address);
    const [newest = first, ...rest] = answers.toSorted(
      (a, b) => commitIndexOf(b) - commitIndexOf(a) || position(a) - position(b),
    );
    const otherViews = rest.map(({ view }) => view);
    return { address: newest.address, view: withSelfReports(newest.view, otherViews) };
  }

  /** Calls the process that gave the last status. If there is none, or it is gone, a new status shows another. */
  async #callSource<Result>(timeoutMs: number, call: Call<Result>): Promise<Result> {
    const send = () => this.#call(this.#source ?? this.addresses.endpoints[0] ?? '', call);
    if (!this.hasChoice) return send();
    try {
      if (this.#source !== null) return await send();
    } catch (error) {
      if (!(error instanceof NoAnswer)) throw error;
    }
    await this.read(timeoutMs);
    return send();
  }

  /** A connection is used again only after an answer, because a new one may reach another process. */
  async #call<Result>(address: string, call: Call<Result>, signal?: AbortSignal): Promise<Result> {
    if (this.#isClosed || !mayCall(this.#settings, address))
      throw new StatusUnavailable(`there is no connection to ${address}`);
    const { tls, clusterId } = this.#settings;
    const reader = this.#idle.get(address) ?? this.#open(address, tls, clusterId);
    this.#idle.delete(address);
    this.#busy.add(reader);
    const close = (): void => {
      if (this.#busy.delete(reader)) reader.close();
    };
    signal?.addEventListener('abort', close);
    try {
      const result = await call(reader);
      if (!this.#idle.has(address) && this.#busy.delete(reader)) this.#idle.set(address, reader);
      return result;
    } finally {
      signal?.removeEventListener('abort', close);
      close();
    }
  }
}

/** The endpoints were checked with the settings, but a node may need TLS. */
export function mayCall({ endpoints, tls, plaintext }: StatusSettings, address: string): boolean {
  if (tls !== null || endpoints.includes(address)) return true;
  return checkPlaintextHosts([hostOf(address)], plaintext, '') === null;
}

const ownState = ({ nodes }: ClusterView) => nodes.map(({ state }) => state).find(isSelfReport);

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
