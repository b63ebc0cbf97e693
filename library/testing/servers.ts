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
import { ClientSession } from '../session/session.js';
import {
  SESSION_DEFAULTS,
  type LinkEvent,
  type NewCall,
  type SessionConfig,
  type SessionEvent,
  type Settlement,
} from '../session/session-types.js';

/** A server that is `silent` keeps its connections. The last five are the codes with which it answers. */
export type Behaviour =
  | 'serves'
  | 'dead'
  | 'silent'
  | 'rejects'
  | 'no-leader'
  | 'stopping'
  | 'two-clusters'
  | 'writes-lost'
  | 'disk-full';

export const NODES = ['ada', 'bob', 'cy'];
const ORIGIN = 77;

interface Connection {
  readonly address: string;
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
  own: Connection | null = null;
  spare: Connection | null = null;
  readonly #behaviours = new Map<string, Behaviour>();
  readonly #welcomes = new Map<string, Partial<Welcome>>();
  /** How long these servers take to accept a connection. */
  readonly greetingMs = new Map<string, number>();
  #lastCallId = 0;

  /** An address that begins with `proxy` is a proxy, and any other is a node. */
  constructor(config: Partial<SessionConfig> = {}, proxyOnly = false) {
    const open = (address: string): Connection => {
      this.dials.push(address);
      return { address, dialledAt: this.now, unread: ['greeting'], isStalled: false };
    };
    const spare = {
      dial: (address: string) => (this.spare = open(address)),
      send: (requests: Request[]) => this.spare?.unread.push(...requests),
      hangUp: () => (this.spare = null),
      promote: () => ([this.own, this.spare] = [this.spare, null]),
    };
    this.session = new ClientSession(
      { ...SESSION_DEFAULTS, endpoints: ['proxy'], ...config },
      {
        dial: (address) => (this.own = open(address)),
        send: (requests) => this.own?.unread.push(...requests),
        hangUp: () => (this.own = null),
        spare: proxyOnly ? undefined : spare,
        settle: (callId, settlement) => this.settled.set(callId, settlement),
        closed: () => undefined,
      },
    );
  }

  set(behaviour: Behaviour, ...addresses: string[]): this {
    for (const address of addresses) this.#behaviours.set(address, behaviour);
    return this;
  }

  /** Changes what these servers say about themselves, also on an open connection. */
  announce(welcome: Partial<Welcome>, ...addresses: string[]): this {
    for (const address of addresses) this.#welcomes.set(address, welcome);
    const { own } = this;
    if (own !== null && addresses.includes(own.address))
      this.handle({ type: 'updated', welcome: this.#welcomeOf(own.address) });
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

  /** Makes a write, or another call. `result` is the address that has answered it, or else the code of its error. */
  write(settings: Partial<NewCall> = {}): { result: string; message: string; tookMs: number } {
    const [callId, beganAt] = [this.start(settings), this.now];
    while (!this.settled.has(callId)) this.pass(1);
    const [settlement, tookMs] = [this.settled.get(callId), this.now - beganAt];
    if (settlement?.outcome === 'ok')
      return { result: this.own?.address ?? '', message: '', tookMs };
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
      for (const connection of [this.own, this.spare]) if (connection) this.#serve(connection);
      if (this.session.deadline() <= this.now) this.handle({ type: 'tick' });
    }
  }

  #serve(connection: Connection): void {
    const { address, unread, isStalled } = connection;
    const behaviour = this.#behaviours.get(address) ?? 'serves';
    const isQueued = this.now < connection.dialledAt + (this.greetingMs.get(address) ?? 0);
    if (behaviour === 'silent' || isStalled || isQueued) return;
    if (behaviour === 'dead' || behaviour === 'rejects') {
      const rejected = behaviour === 'rejects';
      this.#report(connection, {
        type: 'lost',
        reason: rejected ? 'revoked' : 'refused',
        rejected,
      });
      return;
    }

    for (const request of unread.splice(0)) {
      if (request === 'greeting') {
        this.#report(connection, { type: 'connected', welcome: this.#welcomeOf(address) });
      } else {
        this.received.push({ address, request });
        const revision = this.revisions.get(address) ?? this.revision;
        const replies = answer(request, behaviour, address, revision);
        for (const reply of replies) reply.servedBy = this.servedBy;
        this.#report(connection, { type: 'replies', replies });
      }
    }
  }

  #report(connection: Connection, event: LinkEvent): void {
    if (connection === this.spare) this.handle({ type: 'spare', event });
    else if (connection === this.own) {
      if (event.type === 'lost') this.own = null;
      this.handle(event);
    }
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
  if (behaviour === 'serves')
    return [
      { ...emptyReply(id, Outcome.ok), payload, session: 9, more: kind === RequestKind.watch },
    ];
  // A proxy holds requests while it has no leader.
  if (behaviour === 'no-leader' && isProxy(address) && kind !== RequestKind.ping) return [];
  return [failure(id, Outcome.notDone, behaviour as 'stopping', `it says ${behaviour}`)];
}
