/** A test bench that records all output of a `ClientSession`. The test acts as the server and controls the clock. */
import {
  emptyReply,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
  type Welcome,
} from '#core/envelope/frames.js';
import { Addresses } from '../session/addresses.js';
import { ClientSession } from '../session/session.js';
import type { SessionRules } from '../session/session-rules.js';
import {
  SESSION_DEFAULTS,
  type LinkEvent,
  type RequestId,
  type SessionConfig,
  type SessionEvent,
  type SessionPorts,
  type Settlement,
} from '../session/session-types.js';

type BenchConfig = Partial<SessionConfig & { readonly endpoints: number }>;

const listEndpoints = (count: number): string[] =>
  Array.from({ length: count }, (_, at) => `endpoint-${at}`);

const LINK_EVENTS = ['connected', 'updated', 'lost', 'receiving', 'replies'];
const isLinkEvent = (event: SessionEvent | LinkEvent): event is LinkEvent =>
  LINK_EVENTS.includes(event.type);

export class Bench {
  readonly session: ClientSession;
  readonly config: SessionConfig;
  now = 5_000;
  dials: number[] = [];
  hangUps = 0;
  closed = 0;
  /** The connection that was dialled last. */
  #newestLink = 0;
  /** The connection of each request. */
  readonly #linkOf = new WeakMap<Request, number>();
  sent: Request[] = [];
  readonly settled = new Map<number, Settlement>();
  /** Messages that were passed on: the id of the call, the number of the message, and its bytes. */
  readonly messages: [number, number, Uint8Array][] = [];

  constructor({ endpoints = 1, ...config }: BenchConfig = {}, rules?: SessionRules) {
    this.config = {
      ...SESSION_DEFAULTS,
      addresses: new Addresses(listEndpoints(endpoints)),
      ...config,
    };
    this.session = new ClientSession(this.config, this.ports(), rules);
  }

  ports(): SessionPorts {
    return {
      dial: (id, endpoint) => {
        this.#newestLink = id;
        this.dials.push(this.config.addresses.endpoints.indexOf(endpoint));
      },
      hangUp: () => {
        this.hangUps += 1;
      },
      send: (id, requests) => {
        for (const request of requests) this.#linkOf.set(request, id);
        this.sent.push(...requests);
      },
      message: (callId, number, payload) => {
        this.messages.push([callId, number, payload]);
      },
      settle: (callId: number, settlement: Settlement) => {
        if (this.settled.has(callId)) throw new Error(`call ${callId} was settled twice`);
        this.settled.set(callId, settlement);
      },
      closed: () => {
        this.closed += 1;
      },
    };
  }

  /** An event of a connection goes to `id`. The default is the session's link, or else the last dial. */
  handle(
    event: SessionEvent | LinkEvent,
    id = this.session.search.link?.id ?? this.#newestLink,
  ): void {
    this.session.handle(isLinkEvent(event) ? { type: 'link', id, event } : event, this.now);
    this.session.checkInvariants();
  }

  /** Greets the last dial. If the session tests that connection with a ping, the answer is `pong`. */
  connected(
    overrides: Partial<Welcome> = {},
    pong: Partial<Reply> = {},
    id = this.#newestLink,
  ): void {
    const welcome = {
      protocol: 1,
      clusterId: 'c',
      name: 'p',
      nodeId: 0,
      requestsMax: 0,
      bytesMax: 0,
      sessionTimeoutMs: 60_000,
      release: '',
      ...overrides,
    };
    this.handle({ type: 'connected', welcome }, id);
    const isTested =
      this.session.search.link?.id !== id && this.session.search.openLinks.includes(id);
    if (isTested) this.reply(this.sent.pop(), pong);
  }

  lost(rejected = false): void {
    this.handle({ type: 'lost', reason: 'connection reset', rejected });
  }

  write(callId: number, timeoutMs = 0, requestId: RequestId | null = null): void {
    const payload = new Uint8Array([callId % 256]);
    const kind = RequestKind.write;
    this.handle({
      type: 'calls',
      calls: [{ callId, kind, method: 0, payload, timeoutMs, minRevision: 0, requestId }],
    });
  }

  read(callId: number, kind: number = RequestKind.read, streams = false): void {
    const payload = new Uint8Array([callId % 256]);
    this.handle({
      type: 'calls',
      calls: [
        {
          callId,
          kind,
          method: 0,
          payload,
          timeoutMs: 0,
          minRevision: 3,
          requestId: null,
          streams,
        },
      ],
    });
  }

  /** Returns the requests that were sent since the last call. */
  take(): Request[] {
    const sent = this.sent;
    this.sent = [];
    return sent;
  }

  reply(request: Request | undefined, overrides: Partial<Reply> = {}): void {
    const replies = [{ ...emptyReply(request?.id ?? -1, Outcome.ok), ...overrides }];
    this.handle({ type: 'replies', replies }, request && this.#linkOf.get(request));
  }

  /** Connects, and opens session 70. */
  open(): this {
    this.handle({ type: 'connect' });
    this.connected();
    this.write(0);
    const [opening] = this.take();
    this.reply(opening, { session: 70 });
    this.reply(this.take()[0]);
    return this;
  }

  /** Advances the clock, and fires the timers that become due. */
  pass(ms: number): void {
    const end = this.now + ms;
    while (this.session.deadline() <= end) {
      this.now = Math.max(this.now, this.session.deadline());
      this.handle({ type: 'tick' });
      if (this.session.deadline() <= this.now) throw new Error('the deadline does not move on');
    }
    this.now = end;
  }

  outcome(callId: number): string {
    const settlement = this.settled.get(callId);
    if (settlement === undefined) return 'pending';
    if (settlement.outcome === 'ok') return 'ok';
    const { outcome, code, requestId } = settlement;
    return requestId === null
      ? `${outcome} ${code}`
      : `${outcome} ${code} ${requestId.session}:${requestId.sequence}`;
  }
}
