/** Calls the service `Admin` at a proxy, or at the nodes while no proxy answers. */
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
import { describeSilence, NoAnswer, StatusUnavailable } from './status-client.js';
import {
  askEndpoints,
  introductionOf,
  type EndpointSearch,
  type StatusAnswer,
} from './status-search.js';

/** How long the nodes wait for a silent proxy. Their report would call that proxy dead. */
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
    const search = askEndpoints(
      this.addresses,
      (address, signal) => this.#call(address, (reader) => reader.read(timeoutMs), signal),
      this.#source ?? '',
    );
    const end = new AbortController();
    try {
      const answer =
        (await Promise.race([search.answer, pause(PROXY_WAIT_MS, null, end)])) ??
        (await this.#fallBack(search, timeoutMs, end.signal));
      this.#source = answer.address;
      return answer.view;
    } finally {
      search.stop();
      end.abort();
    }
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

  /** Asks the nodes, unless a proxy has rejected this client. A silent proxy may still answer first. */
  async #fallBack(
    search: EndpointSearch,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<StatusAnswer & { readonly view: ClusterReport }> {
    const { endpoints } = this.addresses;
    const failures = (): Error[] => endpoints.flatMap((each) => search.errors.get(each) ?? []);
    const isRejected = failures().some((error) => !isOutage(error, timeoutMs));
    const byNodes = isRejected
      ? null
      : this.#askNodes(Math.min(timeoutMs, NODE_TIMEOUT_MS), signal);
    const byProxy = search.answer.then((answer) => answer ?? byNodes);
    const answer = (await Promise.race([byNodes, byProxy])) ?? (await byProxy);
    if (answer === null) throw combine(failures());
    if (endpoints.includes(answer.address)) return answer;

    const problems = endpoints.map(
      (each) => search.errors.get(each)?.message ?? describeSilence(each),
    );
    return { ...answer, view: { ...answer.view, proxyProblem: problems.join('; ') } };
  }

  /** A node knows little about the others. So this asks all, and completes the answer of the newest. */
  async #askNodes(timeoutMs: number, signal: AbortSignal): Promise<StatusAnswer | null> {
    const answers: StatusAnswer[] = [];
    const asked = new Set<string>();
    const askOthers = (): Promise<void>[] =>
      this.nodes
        .filter((each) => !asked.has(each))
        .map(async (address) => {
          asked.add(address);
          const view = await this.#call(address, (reader) => reader.read(timeoutMs), signal);
          const problem = this.addresses.checkNode(address, introductionOf(view));
          if (problem !== null) throw new NoAnswer(problem);
          if (answers.push({ address, view }) === 1)
            this.addresses.learnFromNode(introductionOf(view));
        });
    const reads = askOthers();
    await Promise.any(reads).catch(() => undefined);
    signal.throwIfAborted();
    // The first answer may name further members.
    const all = Promise.allSettled([...reads, ...askOthers()]);
    await Promise.race([all, pause(OTHER_NODES_WAIT_MS, null, { signal })]);

    const commitIndexOf = ({ view }: StatusAnswer): number => ownState(view)?.commitIndex ?? 0;
    const position = ({ address }: StatusAnswer): number => this.nodes.indexOf(address);
    const [newest, ...rest] = answers.toSorted(
      (a, b) => commitIndexOf(b) - commitIndexOf(a) || position(a) - position(b),
    );
    if (newest === undefined) return null;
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

function isOutage(error: unknown, timeoutMs: number): boolean {
  return error instanceof NoAnswer && (!error.isSilent || timeoutMs >= SILENCE_MS_MIN);
}

/** A wrong address or certificate says more than an outage. */
function combine(errors: readonly Error[]): Error {
  const mistake = errors.find(
    (error) => errors.length === 1 || !(error instanceof StatusUnavailable),
  );
  if (mistake !== undefined) return mistake;
  const Failure = errors.every((error) => error instanceof NoAnswer) ? NoAnswer : StatusUnavailable;
  const text = errors.map(({ message }) => message).join('; ');
  return new Failure(text, { cause: errors.at(-1)?.cause });
}
