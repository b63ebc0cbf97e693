/**
 * Real nodes and routers on a network that a test controls, for orders of events that random faults hardly ever give.
 * No timeout expires by itself. The nodes 1 to 3 are the voters, node 1 leads, and the nodes 4 and 5 wait to be added.
 */
import { asAdmitted } from '#core/admission/admission.js';
import { emptyRequest, type Reply, type Request } from '#core/envelope/frames.js';
import { nodeId, term, type MembershipChange } from '#core/raft/index.js';
import { Storage } from '#core/storage/index.js';
import type { EncodedRequest } from '#library/session/session-types.js';
import {
  Replica,
  type ReplicaConfig,
  type ReplicaEvent,
  type Report,
} from '#services/node/replica.js';
import { Router, ROUTER_DEFAULTS } from '#services/proxy/router.js';
import { createWelcome } from '#services/proxy/testing/bench.js';
import { API_CLIENT, type RouterEvent } from '#services/proxy/types.js';
import { createSecrets, replicaConfig } from '#services/replica/testing/config.js';
import { SimulatedDisk } from '../disk/disk.js';
import type { WorldRules } from '../index.js';
import { Random } from '../random.js';

export const PROXY = 11;
export const OTHER_PROXY = 12;
const NODES = [1, 2, 3, 4, 5];
const HOUR_MS = 3_600_000;
const HEARTBEAT_MS = 100;

interface Message {
  readonly from: number;
  readonly to: number;
  /** The type of a message of Raft. */
  readonly type?: string;
  readonly deliver: () => void;
}

export class ScriptedCluster {
  /** Selects the messages that stay in flight for now. */
  isDelayed: (message: Message) => boolean = () => false;
  /** The wall clock of each node, in ms since 1970. */
  wallClockOf: (node: number) => number = () => 0;
  readonly reports: Report[] = [];
  readonly #replicas = new Map<number, Replica>();
  readonly #routers = new Map<number, Router>();
  readonly #messages: Message[] = [];
  readonly #results = new Map<number, Reply>();
  #lastId = 0;
  /** The clock of the nodes. */
  #now = 0;
  /** The clock of the proxies. Only `passAtProxies` advances it. */
  #proxyNow = 0;

  constructor(rules: WorldRules = {}, settings: Partial<ReplicaConfig> = {}) {
    for (const id of NODES) this.#replicas.set(id, this.#createReplica(id, { rules, ...settings }));
    for (const id of [PROXY, OTHER_PROXY]) this.#startProxy(id, rules);
    this.elect(1);
    for (const id of [PROXY, OTHER_PROXY]) this.reportStates(id);
  }

  /** The monotonic clock of the nodes. */
  get now(): number {
    return this.#now;
  }

  node(id: number): Replica {
    return this.#replicas.get(id) as Replica;
  }

  router(id: number): Router {
    return this.#routers.get(id) as Router;
  }

  /** Delays all messages between these nodes and the other nodes. The proxies still reach each node. */
  isolate(...nodes: number[]): void {
    this.isDelayed = ({ from, to }) =>
      NODES.includes(from) && NODES.includes(to) && nodes.includes(from) !== nodes.includes(to);
  }

  elect(candidate: number): void {
    // A node refuses its vote for ten heartbeats after the last message of its leader.
    this.settle(11);
    this.#toNode(candidate, { type: 'campaign' });
    this.settle();
    if (this.node(candidate).raft.role !== 'leader') throw new Error(`node ${candidate} has lost`);
  }

  changeMembers(leader: number, type: MembershipChange['type'], node: number): void {
    this.#toNode(leader, { type: 'change-membership', change: { type, node: nodeId(node) } });
    this.settle();
  }

  /** A proxy learns about roles and members only here. */
  reportStates(proxy: number, nodes = NODES): void {
    for (const node of nodes)
      this.#toProxy(proxy, { type: 'node-state', node, state: this.node(node).monitor.state() });
    this.settle();
  }

  /** Advances the clock of the proxies. All nodes then report their states, so that they still count as alive. */
  passAtProxies(ms: number): void {
    this.#proxyNow += ms;
    for (const id of [PROXY, OTHER_PROXY]) this.reportStates(id);
  }

  /** Sends a request, and returns a function that gives its result, or undefined while there is none. */
  send(proxy: number, fields: EncodedRequest & Partial<Request>): () => Reply | undefined {
    const request = { ...emptyRequest(++this.#lastId, fields.kind), ...fields };
    const requests = asAdmitted([request]);
    this.#toProxy(proxy, { type: 'client-requests', connection: API_CLIENT, requests });
    this.settle();
    return () => this.#results.get(request.id);
  }

  /** Delivers all messages that are not delayed, during a few heartbeats. */
  settle(heartbeats = 3): void {
    this.#deliver();
    for (let count = 0; count < heartbeats; count++) {
      this.#now += HEARTBEAT_MS;
      for (const id of NODES) this.#toNode(id, { type: 'tick' });
      this.#deliver();
    }
  }

  #deliver(): void {
    for (;;) {
      const at = this.#messages.findIndex((message) => !this.isDelayed(message));
      if (at < 0) return;
      this.#messages.splice(at, 1)[0]?.deliver();
    }
  }

  #toNode(id: number, event: ReplicaEvent): void {
    this.node(id).handle(event, this.#now);
    this.node(id).checkInvariants();
  }

  #toProxy(id: number, event: RouterEvent): void {
    this.router(id).handle(event, this.#proxyNow);
  }

  #post(from: number, to: number, event: ReplicaEvent, type = ''): void {
    this.#messages.push({ from, to, type, deliver: () => this.#toNode(to, event) });
  }

  #startProxy(id: number, rules: WorldRules): void {
    const ports: ConstructorParameters<typeof Router>[1] = {
      toNode: (node, batch) => {
        const requests = asAdmitted(batch);
        this.#post(id, node, { type: 'requests', connection: id, isProxy: true, requests });
      },
      toClient: (_, replies) => {
        for (const reply of replies) this.#results.set(reply.id, reply);
      },
      report: () => undefined,
    };
    this.#routers.set(id, new Router({ ...ROUTER_DEFAULTS, nodes: NODES }, ports, rules.router));
    this.#toProxy(id, { type: 'client-opened', connection: API_CLIENT });
    for (const node of NODES)
      this.#toProxy(id, { type: 'node-connected', node, welcome: createWelcome(node) });
  }

  #createReplica(id: number, settings: Partial<ReplicaConfig>): Replica {
    const disk = new SimulatedDisk(
      new Random(id),
      {
        now: () => this.#now,
        complete: (completion) => this.#post(id, id, { type: 'disk', completions: [completion] }),
      },
      { latencyMs: { min: 0, max: 0 } },
    );
    const expected = { clusterId: 'scripted', nodeId: nodeId(id), name: `n${id}` };
    const voters = [1, 2, 3].map(nodeId);
    const identity = { ...expected, format: 1, storeId: `store-${id}`, voters, askedToLead: false };
    // After a first term, a node needs no greetings to vote.
    disk.runStart(Storage.initialise(identity, { term: term(1), votedFor: null }));
    const recovered = disk.runStart(Replica.recover(expected));
    if ('code' in recovered) throw new Error(recovered.message);
    return new Replica({ ...configOf(id), ...settings }, recovered, {
      disk,
      network: {
        send: (to, message) => {
          const type = message.type === 'raft' ? message.message.type : '';
          this.#post(id, to, { type: 'peer', from: nodeId(id), messages: [message] }, type);
          return true;
        },
        reply: (to, replies) => {
          const deliver = () => this.#toProxy(to, { type: 'node-replies', node: id, replies });
          this.#messages.push({ from: id, to, deliver });
        },
        unread: () => 0,
        publish: () => undefined,
      },
      secret: createSecrets(),
      digest: (token) => token,
      wallClockMs: () => this.wallClockOf(id),
      report: (report) => {
        if (report.type === 'request-error') throw report.error;
        this.reports.push(report);
      },
    });
  }
}

function configOf(id: number): ReplicaConfig {
  return replicaConfig({
    nodeId: nodeId(id),
    name: `n${id}`,
    address: `n${id}:1`,
    processId: id,
    electionTimeoutMsMin: HOUR_MS,
    electionTimeoutMsMax: HOUR_MS,
    heartbeatMs: HEARTBEAT_MS,
    seed: id,
    limits: { requestBytesMax: 1 << 20, txnOperationsMax: 128 },
  });
}
