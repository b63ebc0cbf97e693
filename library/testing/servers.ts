/** A `ClientSession` among proxies and nodes whose behaviour a test sets. Each message takes a millisecond. */
import {
  emptyReply,
  failure,
  NO_BYTES,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
  type Welcome,
} from '#core/envelope/frames.js';
import { encode } from '#core/protobuf/index.js';
import { PutResponse } from '#proto/generated/messages.js';
import { Addresses } from '../session/addresses.js';
import { ClientSession } from '../session/session.js';
import {
  SESSION_DEFAULTS,
  type LinkEvent,
  type NewCall,
  type SessionEvent,
  type Settlement,
} from '../session/session-types.js';

/** A server that is `silent` keeps its connections. The last five are the codes with which it answers. */
export type Behaviour =
  | 'serves'
  | 'dead'
  | 'silent'
  | 'rejects'
  | 'only-pings'
  | 'refuses-calls'
  | 'no-leader'
  | 'stopping'
  | 'two-clusters'
  | 'writes-lost'
  | 'disk-full';

export const NODES = ['ada', 'bob', 'cy'];
const ORIGIN = 77;

export interface ServersConfig {
  readonly endpoints?: readonly string[];
  readonly nodes?: readonly string[];
  readonly seed?: number;
}

interface Connection {
  readonly id: number;
  readonly address: string;
  /** The process behind the address. */
  readonly server: string;
  readonly dialledAt: number;
  /** What the server has not read yet. */
  readonly unread: (Request | 'greeting')[];
  /** A stalled connection carries nothing, although its server works. */
  isStalled: boolean;
}

export class Servers {
  readonly session: ClientSession;
  now = 0;
  /** The revision in the answers of all servers. */
  revision = 1;
  /** The servers that have another one. */
  readonly revisions = new Map<string, number>();
  /** The id of the node in all answers. */
  servedBy = 0;
  /** Every address that was dialled, and every request that has arrived, in order. */
  readonly dials: string[] = [];
  readonly received: { readonly address: string; readonly request: Request }[] = [];
  readonly settled = new Map<number, Settlement>();
  readonly addresses: Addresses;
  /** An address with an entry leads new connections to that server, as a load balancer or a name does. */
  readonly routes = new Map<string, string>();
  readonly #connections = new Map<number, Connection>();
  readonly #behaviours = new Map<string, Behaviour>();
  readonly #welcomes = new Map<string, Partial<Welcome>>();
  /** How long these servers take to accept a connection. */
  readonly greetingMs = new Map<string, number>();
  #lastCallId = 0;

  /** An address that begins with `proxy` is a proxy, and any other is a node. */
  constructor({ endpoints = ['proxy'], nodes, seed = 1 }: ServersConfig = {}, proxyOnly = false) {
    this.addresses = new Addresses(endpoints, { nodes, proxyOnly });
    this.session = new ClientSession(
      { ...SESSION_DEFAULTS, addresses: this.addresses, seed },
      {
        dial: (id, address) => {
          const server = this.routes.get(address) ?? address;
          const state = { dialledAt: this.now, isStalled: false };
          this.dials.push(address);
          this.#connections.set(id, { id, address, server, unread: ['greeting'], ...state });
        },
        send: (id, requests) => this.#connections.get(id)?.unread.push(...requests),
        hangUp: (id) => this.#connections.delete(id),
        settle: (callId, settlement) => this.settled.set(callId, settlement),
        closed: () => undefined,
      },
    );
  }

  /** The session's link. */
  get own(): Connection | null {
    return this.#connections.get(this.session.search.link?.id ?? 0) ?? null;
  }

  /** The newest of the other connections. */
  get spare(): Connection | null {
    return [...this.#connections.values()].findLast((each) => each !== this.own) ?? null;
  }

  set(behaviour: Behaviour, ...addresses: string[]): this {
    for (const address of addresses) this.#behaviours.set(address, behaviour);
    return this;
  }

  /** Changes what these servers say about themselves, also on an open connection. */
  announce(welcome: Partial<Welcome>, ...addresses: string[]): this {
    for (const address of addresses) this.#welcomes.set(address, welcome);
    const { own } = this;
    if (own !== null && addresses.includes(own.server))
      this.report(own, { type: 'updated', welcome: this.#welcomeOf(own.server) });
    return this;
  }

  handle(event: SessionEvent): void {
    this.session.handle(event, this.now);
    this.session.checkInvariants();
  }

  /** Starts a write, and returns the id of the call. */
  start(settings: Partial<NewCall> = {}): number {
    const callId = (this.#lastCallId += 1);
    const write = { kind: RequestKind.write, method: 3, payload: NO_BYTES, requestId: null };
    const call = { ...write, callId, timeoutMs: 5_000, minRevision: 0, ...settings };
    this.handle({ type: 'calls', calls: [call] });
    return callId;
  }

  /** Makes a write, or another call. `result` is the server that has answered it, or else the code of its error. */
  write(settings: Partial<NewCall> = {}): { result: string; message: string; tookMs: number } {
    const [callId, beganAt] = [this.start(settings), this.now];
    while (!this.settled.has(callId)) this.pass(1);
    const [settlement, tookMs] = [this.settled.get(callId), this.now - beganAt];
    if (settlement?.outcome === 'ok')
      return { result: this.own?.server ?? '', message: '', tookMs };
    return { result: settlement?.code ?? '', message: settlement?.message ?? '', tookMs };
  }

  /** The nodes that have got a request, apart from pings. */
  get usedNodes(): string[] {
    const calls = this.received.filter(({ request }) => request.kind !== RequestKind.ping);
    return [...new Set(calls.map(({ address }) => address))].filter((each) => !isProxy(each));
  }

  pass(ms: number): void {
    for (const end = this.now + ms; this.now < end;) {
      this.now += 1;
      for (const connection of [...this.#connections.values()]) this.#serve(connection);
      if (this.session.deadline() <= this.now) this.handle({ type: 'tick' });
    }
  }

  #serve(connection: Connection): void {
    const { server: address, unread, isStalled } = connection;
    const behaviour = this.#behaviours.get(address) ?? 'serves';
    const isQueued = this.now < connection.dialledAt + (this.greetingMs.get(address) ?? 0);
    if (behaviour === 'silent' || isStalled || isQueued) return;
    if (behaviour === 'dead' || behaviour === 'rejects') {
      const rejected = behaviour === 'rejects';
      this.report(connection, {
        type: 'lost',
        reason: rejected ? 'revoked' : 'refused',
        rejected,
      });
      return;
    }

    for (const request of unread.splice(0)) {
      if (request === 'greeting') {
        this.report(connection, { type: 'connected', welcome: this.#welcomeOf(address) });
      } else {
        this.received.push({ address, request });
        const revision = this.revisions.get(address) ?? this.revision;
        const replies = answer(request, behaviour, address, revision);
        for (const reply of replies) reply.servedBy = this.servedBy;
        this.report(connection, { type: 'replies', replies });
      }
    }
  }

  report(connection: Connection | null, event: LinkEvent): void {
    if (connection !== null) this.handle({ type: 'link', id: connection.id, event });
  }

  #welcomeOf(name: string): Welcome {
    const limits = { requestsMax: 0, bytesMax: 0, sessionTimeoutMs: 60_000 };
    const cluster = { clusterId: 'relevo-1', origin: ORIGIN, nodes: NODES.join() };
    const nodeId = isProxy(name) ? 0 : 1;
    const own = this.#welcomes.get(name);
    return { protocol: 1, release: '', name, nodeId, ...limits, ...cluster, ...own };
  }
}

const isProxy = (address: string): boolean => address.startsWith('proxy');

function answer(
  { id, kind }: Request,
  behaviour: Behaviour,
  address: string,
  revision: number,
): Reply[] {
  const payload = encode(PutResponse, { header: { revision } });
  const isPong = kind === RequestKind.ping && ['only-pings', 'refuses-calls'].includes(behaviour);
  if (behaviour === 'serves' || isPong)
    return [
      { ...emptyReply(id, Outcome.ok), payload, session: 9, more: kind === RequestKind.watch },
    ];
  if (behaviour === 'only-pings') return [];
  if (behaviour === 'refuses-calls') return [failure(id, Outcome.notDone, 'not-leader', '')];
  // A proxy holds requests while it has no leader.
  if (behaviour === 'no-leader' && isProxy(address) && kind !== RequestKind.ping) return [];
  return [failure(id, Outcome.notDone, behaviour as 'stopping', `it says ${behaviour}`)];
}
