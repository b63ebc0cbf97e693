/**
 * One call with many messages, through the production client, proxy and nodes: the reader is slow, and the node that
 * sends, and once the proxy, are lost again and again.
 */
import { createSecrets } from '#services/replica/testing/config.js';
import { asAdmitted } from '#core/admission/admission.js';
import type { Reply, Request } from '#core/envelope/frames.js';
import { encodeCommand, Store } from '#core/kv/index.js';
import { decode } from '#core/protobuf/index.js';
import { nodeId } from '#core/raft/index.js';
import { RangeResponse, SortOrder } from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { type ReplicaConfig } from '#services/replica/replica-config.js';
import { ReplicaCounters } from '#services/replica/replica-counters.js';
import { RequestHandler, type NodeContext } from '#services/node/requests/request-handler.js';
import { nodeState } from '#services/proxy/testing/bench.js';
import type { LinkEvent } from '#library/session/session-types.js';
import { Addresses } from '#library/session/addresses.js';
import { ClientSession, Router, ROUTER_DEFAULTS, SESSION_DEFAULTS } from '../state-machines.js';

/** The node sends a message every 4 ms. */
const READ_MS = 5;
/** How often nodes report their state. */
const STATE_MS = 100;
const NODES = [1, 2, 3];
const PROXY = 9;
const CLIENT = { kind: 'stream', id: 7 } as const;
const TIMEOUT_MS = 600_000;
const ALL = { key: '\0', rangeEnd: '\0', keysOnly: true, serializable: true };

const keyOf = (at: number): string => `k${String(at).padStart(6, '0')}`;

function filled(messages: number): Store {
  const store = new Store();
  const write = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0 } as const;
  for (let at = 0; at < messages; at++) {
    const put = {
      kind: 'put',
      key: keyOf(at),
      value: '',
      lease: 0,
      prevKv: false,
    } as const;
    store.apply(at + 1, encodeCommand({ ...write, operation: put }));
  }
  return store;
}

class World {
  now = 0;
  /** Keys in the order in which the reader got them. */
  readonly keys: string[] = [];
  /** The messages that the reader has not taken yet, and their highest number so far. */
  unread = 0;
  unreadMax = 0;
  /** How often the proxy took the read from a node, because it seemed not to answer. */
  impatientMoves = 0;
  #messages = 0;
  outcome = '';
  readonly #store: Store;
  #nodes = new Map<number, RequestHandler>();
  #router: Router;
  readonly #session: ClientSession;
  /** The messages in flight, in order. */
  readonly #events: (() => void)[] = [];
  #takeAt = Infinity;
  #stateAt = 0;

  constructor(messages: number) {
    this.#store = filled(messages);
    this.#router = this.#newProxy();
    this.#session = new ClientSession(
      { ...SESSION_DEFAULTS, addresses: new Addresses(['one', 'other']), timeoutMs: TIMEOUT_MS },
      {
        dial: (id) => {
          // All connections lead to one router, so a second one stays silent.
          if (this.#session.search.link !== null) return;
          this.#later(() => {
            const welcome = welcomeOf(0);
            this.#router.handle({ type: 'client-opened', connection: CLIENT }, this.now);
            this.#report({ type: 'connected', welcome }, id);
          });
        },
        hangUp: () => undefined,
        send: (_, requests) => {
          this.#later(() => {
            const event = {
              type: 'client-requests',
              connection: CLIENT,
              requests: asAdmitted(requests),
            } as const;
            this.#router.handle(event, this.now);
          });
        },
        message: (_, number, payload) => {
          if (number !== this.#messages++) throw new Error(`message ${number} came out of order`);
          this.#take(payload);
          this.unread += 1;
          this.unreadMax = Math.max(this.unreadMax, this.unread);
          if (this.#takeAt === Infinity) this.#takeAt = this.now + READ_MS;
        },
        settle: (_, settlement) => {
          this.outcome = settlement.outcome;
          if (settlement.outcome === 'ok') this.#take(settlement.payload);
        },
        closed: () => undefined,
      },
    );
  }

  read(isDescending: boolean): void {
    const request = isDescending ? { ...ALL, sortOrder: SortOrder.DESCEND } : ALL;
    const common = { minRevision: 0, requestId: null, timeoutMs: 0, streams: true };
    const call = { callId: 1, ...encodeRequest('Range', request) };
    this.#session.handle({ type: 'calls', calls: [{ ...call, ...common }] }, this.now);
  }

  /** The node that sends the answer dies, and starts again. */
  loseSender(): void {
    const [node] = [...this.#nodes].find(([, { waiting }]) => waiting > 0) ?? [];
    if (node === undefined) return;
    this.#router.handle({ type: 'node-lost', node }, this.now);
    this.#connect(this.#router, node);
  }

  /** The client continues at another proxy, which does not know the call. */
  loseProxy(): void {
    this.#events.length = 0;
    this.#nodes = new Map();
    this.#router = this.#newProxy();
    const lost = { type: 'lost', reason: 'the proxy died', rejected: false } as const;
    this.#report(lost);
  }

  #report(event: LinkEvent, id = this.#session.search.link?.id ?? 0): void {
    this.#session.handle({ type: 'link', id, event }, this.now);
  }

  /** Delivers the messages in flight, then advances to the next deadline. */
  step(): void {
    while (this.#events.length > 0) this.#events.shift()?.();
    const nodes = [...this.#nodes.values()];
    const due = [...nodes, { deadline: this.#takeAt }].map(({ deadline }) => deadline);
    const next = Math.min(...due, this.#router.deadline(), this.#session.deadline(), this.now + 50);
    this.now = Math.max(this.now, next);
    for (const node of this.#nodes.values()) {
      if (node.waiting === 0) continue;
      node.tick(this.#context(), this.now);
      node.reads.answer(
        { store: this.#store, leadership: null, hasAppliedOwnTerm: true },
        this.now,
      );
      node.endEvent(this.now);
      node.reads.checkInvariants(this.now);
    }
    if (this.now >= this.#takeAt) {
      this.unread -= 1;
      this.#takeAt = this.unread > 0 ? this.now + READ_MS : Infinity;
      this.#session.handle({ type: 'taken', callIds: [1] }, this.now);
    }
    if (this.now >= this.#stateAt) {
      this.#stateAt = this.now + STATE_MS;
      for (const node of NODES) this.#tellState(this.#router, node);
    }
    if (this.#router.deadline() <= this.now) this.#router.handle({ type: 'tick' }, this.now);
    if (this.#session.deadline() <= this.now) this.#session.handle({ type: 'tick' }, this.now);
  }

  #take(payload: Uint8Array): void {
    this.keys.push(...decode(RangeResponse, payload).kvs.map(({ key }) => key));
  }

  #later(event: () => void): void {
    this.#events.push(event);
  }

  #newProxy(): Router {
    const router = new Router(
      { ...ROUTER_DEFAULTS, nodes: NODES },
      {
        toNode: (node, requests) => {
          this.#later(() => {
            this.#request(node, requests);
          });
        },
        toClient: (_, replies) => {
          this.#later(() => {
            this.#report({ type: 'replies', replies });
          });
        },
        report: (report) => {
          if (report.type === 'taken-back' && report.reason !== 'lost') this.impatientMoves += 1;
        },
      },
    );
    for (const node of NODES) this.#connect(router, node);
    return router;
  }

  #connect(router: Router, node: number): void {
    this.#nodes.set(node, this.#newNode(node));
    router.handle({ type: 'node-connected', node, welcome: welcomeOf(node) }, this.now);
    this.#tellState(router, node);
  }

  #tellState(router: Router, node: number): void {
    const state = nodeState(node, { leader: 1, role: node === 1 ? 4 : 1 });
    router.handle({ type: 'node-state', node, state }, this.now);
  }

  #newNode(node: number): RequestHandler {
    const reply = (_: number, replies: Reply[]): void => {
      this.#later(() => {
        this.#router.handle({ type: 'node-replies', node, replies }, this.now);
      });
    };
    const config = { nodeId: nodeId(node), name: `n${node}`, seed: 5, readTimeoutMs: TIMEOUT_MS };
    const limits = {
      requestBytesMax: 999,
      txnOperationsMax: 9,
    };
    const network = { send: () => true, reply, unread: () => 0, publish: () => undefined };
    return new RequestHandler(
      { ...config, limits, partKeys: 1, leader: {} } as ReplicaConfig,
      {
        secret: createSecrets(),
        digest: (token) => token,
        disk: { submit: () => undefined },
        network,
        report: () => undefined,
      },
      new ReplicaCounters(),
    );
  }

  #request(node: number, requests: readonly Request[]): void {
    for (const request of requests) {
      this.#nodes.get(node)?.handle(PROXY, request, this.#context(), this.now);
    }
  }

  #context(): NodeContext {
    return {
      role: 'follower',
      leader: nodeId(1),
      store: this.#store,
      leadership: null,
      term: 1,
      hasAppliedOwnTerm: true,
      completeness: { reason: null, knowsRights: true },
      unapplied: 0,
      stopping: false,
      failure: null,
    };
  }
}

function welcomeOf(node: number) {
  return {
    protocol: 1,
    clusterId: 'c',
    name: 'x',
    nodeId: node,
    requestsMax: 0,
    bytesMax: 0,
    sessionTimeoutMs: 60_000,
    release: '',
  };
}

/** How a stream of messages arrived. */
export interface StreamRecord {
  readonly outcome: string;
  /** How often a node or the proxy was lost while it sent. */
  readonly losses: number;
  /** How often the proxy gave up on a node that was not lost. */
  readonly impatientMoves: number;
  readonly received: number;
  /** Every message arrived once, and in order. */
  readonly isExact: boolean;
  /** The most messages that were on their way or waited for the reader. */
  readonly unreadMax: number;
}

/** Streams one message for each key to a slow reader. Its sender is lost after every `lostEvery` keys. */
export function streamToSlowReader(
  messages: number,
  lostEvery: number,
  isDescending = false,
): StreamRecord {
  const world = new World(messages);
  world.read(isDescending);
  let losses = 0;
  while (world.outcome === '') {
    world.step();
    if (world.keys.length < (losses + 1) * lostEvery) continue;
    losses += 1;
    if (losses === 5) world.loseProxy();
    else world.loseSender();
  }
  const { outcome, unreadMax, impatientMoves } = world;
  const keys = isDescending ? world.keys.toReversed() : world.keys;
  const isExact = keys.length === messages && keys.every((key, at) => key === keyOf(at));
  return { outcome, losses, impatientMoves, received: keys.length, isExact, unreadMax };
}
