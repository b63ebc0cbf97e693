/** A test bench: a router with scripted nodes and clients. It keeps everything that the router sends. */
import { asAdmitted } from '#core/admission/admission.js';
import { METHODS } from '#core/api/methods.js';
import {
  emptyReply,
  NodeRole,
  Outcome,
  RequestKind,
  type NodeState,
  type ReadEvidence,
  type Reply,
  type Request,
  type Welcome,
} from '#core/envelope/frames.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { Health, type TrackedNode } from '../health.js';
import { Router } from '../router.js';
import type { RouterRules } from '../rules.js';
import {
  ROUTER_DEFAULTS,
  type RouterClient,
  type RouterConfig,
  type RouterEvent,
  type RouterPorts,
  type RouterReport,
} from '../types.js';

/** The connection of the usual client. The number differs from all node ids. */
export const CLIENT: RouterClient = { kind: 'stream', id: 50 };
export const OTHER_CLIENT: RouterClient = { kind: 'stream', id: 51 };

/** `memoryBytes` is the size of the pool for clients. */
type BenchConfig = Partial<RouterConfig> & { readonly memoryBytes?: number };

/** A bench checks the invariants after each of this many first events, and then once in this many. */
const EVENTS_PER_CHECK = 200;

export class Bench {
  #events = 0;
  readonly memory: ClientMemory;
  readonly router: Router;
  now = 1_000;
  readonly sent = new Map<number, Request[]>();
  readonly answers = new Map<RouterClient, Reply[]>();
  readonly reports: RouterReport[] = [];
  readonly config: RouterConfig;

  constructor(nodes: number[], config: BenchConfig = {}, rules?: RouterRules) {
    this.config = { ...ROUTER_DEFAULTS, nodes, ...config };
    this.memory = new ClientMemory(config.memoryBytes ?? Infinity);
    this.router = new Router(this.config, this.ports(), rules);
  }

  ports(): RouterPorts {
    return {
      memory: this.memory,
      toNode: (node: number, requests: Request[]) => {
        this.sent.set(node, [...(this.sent.get(node) ?? []), ...requests]);
      },
      toClient: (connection: RouterClient, replies: Reply[]) => {
        this.answers.set(connection, [...(this.answers.get(connection) ?? []), ...replies]);
      },
      report: (report: RouterReport) => {
        this.reports.push(report);
      },
    };
  }

  handle(event: RouterEvent): void {
    this.router.handle(event, this.now);

    this.#events += 1;
    const isDue = this.#events < EVENTS_PER_CHECK || this.#events % EVENTS_PER_CHECK === 0;
    if (isDue) this.router.checkInvariants(this.now);
  }

  /** A limit of 0 means none. */
  connect(node: number, { requestsMax = 0, bytesMax = 0 } = {}): void {
    const welcome = createWelcome(node, requestsMax, bytesMax);
    this.handle({ type: 'node-connected', node, welcome });
  }

  state(node: number, overrides: Partial<NodeState>): void {
    this.handle({ type: 'node-state', node, state: nodeState(node, overrides) });
  }

  /** Connects all nodes, and makes `leader` the leader in `term`. */
  elect(leader: number, { term = 1 } = {}): void {
    for (const node of this.config.nodes) {
      const nodeView = this.router.view().nodes.find((view) => view.id === node);
      if (!nodeView?.connected) this.connect(node);
    }
    for (const node of this.config.nodes) {
      this.state(node, { role: roleOf(node === leader), term, leader });
    }
  }

  /** Every connected node, except `silentNodes`, reports the same state again. */
  heartbeat(silentNodes: number[] = []): void {
    for (const { id: node, state } of this.router.view().nodes) {
      if (state !== null && !silentNodes.includes(node))
        this.handle({ type: 'node-state', node, state });
    }
  }

  /** Advances the clock, and delivers each tick that becomes due. */
  pass(ms: number): void {
    const end = this.now + ms;
    while (this.router.deadline() <= end) {
      this.now = Math.max(this.now, this.router.deadline());
      this.handle({ type: 'tick' });
      if (this.router.deadline() <= this.now) throw new Error('the deadline does not move on');
    }
    this.now = end;
  }

  /** Advances the clock, while all nodes except `silentNodes` report their state every 100 ms. */
  passWithHeartbeats(ms: number, silentNodes: number[] = []): void {
    for (let remainingMs = ms; remainingMs > 0; remainingMs -= 100) {
      this.pass(Math.min(100, remainingMs));
      this.heartbeat(silentNodes);
    }
  }

  request(connection: RouterClient, ...requests: Request[]): void {
    this.handle({ type: 'client-requests', connection, requests: asAdmitted(requests) });
  }

  takeSent(node: number): Request[] {
    const requests = this.sent.get(node) ?? [];
    this.sent.delete(node);
    return requests;
  }

  takeAnswers(connection: RouterClient): Reply[] {
    const replies = this.answers.get(connection) ?? [];
    this.answers.delete(connection);
    return replies;
  }

  /** The node answers all requests that it was sent. */
  answerAll(node: number): void {
    const replies = this.takeSent(node).map(({ id }) => reply(id, { servedBy: node }));
    if (replies.length > 0) this.handle({ type: 'node-replies', node, replies });
  }

  /** The same for the halves of parallel reads. By default, the evidence of any two nodes agrees. */
  answerWithEvidence(node: number, overrides: Partial<ReadEvidence> = {}): void {
    const evidence = { node, origin: 5, term: 1, index: 10, voters: [1, 2, 3], ...overrides };
    const replies = this.takeSent(node).map(({ id }) => reply(id, { servedBy: node, evidence }));
    this.handle({ type: 'node-replies', node, replies });
  }

  counters(node: number): { reads: number; writes: number; inFlight: number } {
    const view = this.router.view().nodes.find((candidate) => candidate.id === node);
    if (view === undefined) throw new Error(`there is no node ${node}`);
    return { reads: view.reads, writes: view.writes, inFlight: view.inFlight };
  }
}

export function createWelcome(node: number, requestsMax = 0, bytesMax = 0): Welcome {
  return {
    protocol: 1,
    clusterId: 'c',
    name: `n${node}`,
    nodeId: node,
    requestsMax,
    bytesMax,
    sessionTimeoutMs: 60_000,
    release: '',
  };
}

/** Three healthy nodes at time 0, of which node 1 leads. Tests of a single part use them without a router. */
export function trackNodes() {
  const config: RouterConfig = { ...ROUTER_DEFAULTS, nodes: [1, 2, 3] };
  const health = new Health(config, () => undefined);
  for (const node of health.nodes) {
    node.connect(createWelcome(node.id), 0);
    node.recordState(nodeState(node.id, { role: roleOf(node.id === 1), leader: 1 }), 0);
  }
  return { config, health, node: (id: number) => health.findNode(id) as TrackedNode };
}

function roleOf(leads: boolean): number {
  return leads ? NodeRole.leader : NodeRole.follower;
}

export function nodeState(nodeId: number, overrides: Partial<NodeState>): NodeState {
  return {
    nodeId,
    name: `n${nodeId}`,
    role: NodeRole.follower,
    term: 1,
    leader: 0,
    lastIndex: 10,
    commitIndex: 10,
    appliedIndex: 10,
    snapshotIndex: 0,
    revision: 5,
    problem: '',
    problemText: '',
    incarnation: 'i',
    address: '',
    dataDirectory: '',
    processId: 1,
    voters: 3,
    members: '',
    release: '',
    dataBytes: 0,
    dataLimitBytes: 0,
    authEnabled: false,
    ...overrides,
  };
}

export function reply(id: number, overrides: Partial<Reply> = {}): Reply {
  return { ...emptyReply(id, Outcome.ok), ...overrides };
}

export function write(id: number, sequence = id, overrides: Partial<Request> = {}): Request {
  return {
    id,
    kind: RequestKind.write,
    session: 7,
    sequence,
    lowestAwaited: 1,
    timeoutMs: 0,
    minRevision: 0,
    method: 0,
    payload: new Uint8Array([id % 256]),
    credit: 0,
    ...overrides,
  };
}

export function read(id: number, overrides: Partial<Request> = {}): Request {
  return { ...write(id, 0), kind: RequestKind.read, session: 0, lowestAwaited: 0, ...overrides };
}

export const range = (id: number): Request => read(id, { method: METHODS.Range.number });

export const sequences = (requests: Request[]): number[] =>
  requests.map(({ sequence }) => sequence);
export const codes = (replies: Reply[]): Pick<Reply, 'id' | 'outcome' | 'code'>[] =>
  replies.map(({ id, outcome, code }) => ({ id, outcome, code }));

/** Creates a router with three nodes, of which node 1 leads, and with the connection `CLIENT`. */
export function threeNodes(config: BenchConfig = {}): Bench {
  const bench = new Bench([1, 2, 3], config);
  bench.elect(1);
  bench.handle({ type: 'client-opened', connection: CLIENT });
  return bench;
}
