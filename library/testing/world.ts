/** A small simulated world around a session, in which requests, replies and connections are lost. */
import fc from 'fast-check';
import {
  emptyReply,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { Addresses } from '../session/addresses.js';
import { ClientSession } from '../session/session.js';
import { SESSION_RULES, type SessionRules } from '../session/session-rules.js';
import {
  SESSION_DEFAULTS,
  type LinkEvent,
  type SessionConfig,
  type SessionEvent,
  type SessionPorts,
  type Settlement,
} from '../session/session-types.js';

/** The server's replicated state, as simple as possible: which writes were applied, and how often. */
class ServerModel {
  lastSession = 0;
  readonly sequencesBySession = new Map<number, Set<number>>();
  /** How often each write was applied, by call id. The payload of a write is its call id. */
  readonly applied = new Map<number, number>();

  answer(request: Request): Partial<Reply> {
    const expired = { outcome: Outcome.refused, code: 'session-expired' };
    switch (request.kind) {
      case RequestKind.openSession:
        this.lastSession += 1;
        this.sequencesBySession.set(this.lastSession, new Set());
        return { session: this.lastSession };
      case RequestKind.keepAlive:
      case RequestKind.closeSession:
        return this.sequencesBySession.has(request.session) ? {} : expired;
      case RequestKind.write: {
        const answered = this.sequencesBySession.get(request.session);
        if (answered === undefined) return expired;
        if (answered.has(request.sequence)) return {};
        answered.add(request.sequence);
        const callId = decodeCallId(request);
        this.applied.set(callId, (this.applied.get(callId) ?? 0) + 1);
        return {};
      }
      default:
        return {};
    }
  }
}

function decodeCallId(request: Request): number {
  return (request.payload[0] ?? 0) * 256 + (request.payload[1] ?? 0);
}

/**
 * `deliver` lets the server handle a request. `refuse` fails it with a retryable error, and `decline` with a final one.
 * `answer` passes replies to the client. `break` drops the connection, and `expire` ends all sessions.
 */
type Step =
  | {
      readonly do:
        | 'write'
        | 'read'
        | 'cancel'
        | 'deliver'
        | 'refuse'
        | 'decline'
        | 'answer'
        | 'break'
        | 'expire';
    }
  | { readonly do: 'pass'; readonly ms: number };

const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 6, arbitrary: fc.constant<Step>({ do: 'write' }) },
  { weight: 2, arbitrary: fc.constant<Step>({ do: 'read' }) },
  { weight: 1, arbitrary: fc.constant<Step>({ do: 'cancel' }) },
  { weight: 6, arbitrary: fc.constant<Step>({ do: 'deliver' }) },
  { weight: 1, arbitrary: fc.constant<Step>({ do: 'refuse' }) },
  { weight: 1, arbitrary: fc.constant<Step>({ do: 'decline' }) },
  { weight: 6, arbitrary: fc.constant<Step>({ do: 'answer' }) },
  { weight: 2, arbitrary: fc.constant<Step>({ do: 'break' }) },
  { weight: 1, arbitrary: fc.constant<Step>({ do: 'expire' }) },
  {
    weight: 2,
    arbitrary: fc.integer({ min: 1, max: 400 }).map((ms): Step => ({ do: 'pass', ms })),
  },
);

/** Long lists, because a fault needs a session, a lost connection and an answer, in this order. */
export function steps(): fc.Arbitrary<Step[]> {
  return fc.array(step, { minLength: 20, maxLength: 80, size: 'max' });
}

/** The link's requests and replies are in two ordered queues. A new connection works at once. */
class World {
  readonly model = new ServerModel();
  now = 0;
  /** The events of new connections. */
  readonly handshakes: { readonly id: number; readonly event: LinkEvent }[] = [];
  toServer: Request[] = [];
  toClient: Reply[] = [];
  calls = 0;
  readonly writes = new Set<number>();
  readonly settled = new Map<number, Settlement>();
  session: ClientSession;
  readonly config: SessionConfig = {
    ...SESSION_DEFAULTS,
    addresses: new Addresses(['one', 'other']),
    timeoutMs: 800,
    windowMax: 5,
  };

  constructor(rules: SessionRules) {
    this.session = new ClientSession(this.config, this.ports(), rules);
  }

  ports(): SessionPorts {
    return {
      dial: (id) => {
        const limits = { requestsMax: 4, bytesMax: 0, sessionTimeoutMs: 300 };
        const welcome = {
          protocol: 1,
          clusterId: '',
          name: 'p',
          nodeId: 0,
          release: '',
          ...limits,
        };
        this.handshakes.push({ id, event: { type: 'connected', welcome } });
      },
      hangUp: (id) => {
        if (id !== this.session.search.link?.id) return;
        this.toServer = [];
        this.toClient = [];
      },
      send: (id, requests) => {
        const replies = requests.map((request) => emptyReply(request.id, Outcome.ok));
        if (id === this.session.search.link?.id) this.toServer.push(...requests);
        else this.handshakes.push({ id, event: { type: 'replies', replies } });
      },
      settle: (callId: number, settlement: Settlement) => {
        if (this.settled.has(callId)) throw new Error(`call ${callId} was settled twice`);
        this.settled.set(callId, settlement);
      },
      closed: () => undefined,
    };
  }

  report(event: LinkEvent): void {
    this.handle({ type: 'link', id: this.session.search.link?.id ?? 0, event });
  }

  handle(event: SessionEvent): void {
    this.session.handle(event, this.now);
    this.session.checkInvariants();
    const next = this.handshakes.shift();
    if (next !== undefined) this.handle({ type: 'link', ...next });
  }

  run(action: Step): void {
    switch (action.do) {
      case 'write':
      case 'read':
        this.call(action.do === 'write' ? RequestKind.write : RequestKind.read);
        break;
      case 'cancel':
        this.handle({ type: 'cancel', callId: this.calls });
        break;
      case 'deliver':
        this.deliver((request) => this.model.answer(request));
        break;
      case 'refuse':
        this.deliver(() => ({ outcome: Outcome.notDone, code: 'stopping' }));
        break;
      case 'decline':
        this.deliver(() => ({ outcome: Outcome.notDone, code: 'overloaded' }));
        break;
      case 'answer': {
        const replies = this.toClient.splice(0, 2);
        if (replies.length > 0) this.report({ type: 'replies', replies });
        break;
      }
      case 'break':
        this.report({ type: 'lost', reason: 'broken', rejected: false });
        break;
      case 'expire':
        this.model.sequencesBySession.clear();
        break;
      case 'pass':
        this.advanceClock(action.ms);
        break;
    }
  }

  deliver(answer: (request: Request) => Partial<Reply>): void {
    const request = this.toServer.shift();
    if (request === undefined) return;
    this.toClient.push({ ...emptyReply(request.id, Outcome.ok), ...answer(request) });
  }

  call(kind: number): void {
    this.calls += 1;
    if (kind === RequestKind.write) this.writes.add(this.calls);
    const payload = new Uint8Array([this.calls >> 8, this.calls & 255]);
    const callId = this.calls;
    this.handle({
      type: 'calls',
      calls: [{ callId, kind, method: 0, payload, timeoutMs: 0, minRevision: 0, requestId: null }],
    });
  }

  advanceClock(ms: number): void {
    const end = this.now + ms;
    while (this.session.deadline() <= end) {
      this.now = Math.max(this.now, this.session.deadline());
      this.handle({ type: 'tick' });
      if (this.session.deadline() <= this.now) throw new Error('the deadline does not move on');
    }
    this.now = end;
  }

  /** Without further faults, every call is answered before its timeout. */
  settle(): void {
    for (let round = 0; round < 2_000 && this.settled.size < this.calls; round += 1) {
      this.run({ do: 'deliver' });
      this.run({ do: 'answer' });
      if (this.toServer.length === 0 && this.toClient.length === 0) this.advanceClock(20);
    }
  }

  /** Describes the first outcome that contradicts the server's state, or returns null. */
  findViolation(): string | null {
    for (let call = 1; call <= this.calls; call += 1) {
      const settlement = this.settled.get(call);
      const applied = this.model.applied.get(call) ?? 0;
      if (settlement === undefined) return `call ${call} was never settled`;
      const { outcome } = settlement;
      const isWrite = this.writes.has(call);
      if (applied > 1) return `call ${call} was applied ${applied} times`;
      if (isWrite && outcome === 'ok' && applied !== 1) return `call ${call} is ok, and lost`;
      if (applied > 0 && (outcome === 'not-done' || outcome === 'refused')) {
        return `call ${call} was ${outcome}, and applied`;
      }
      if (!isWrite && outcome === 'unknown') return `read ${call} is unknown`;
    }
    return null;
  }
}

/** Runs the steps. Returns a description of the first violation, or null if there is none. */
export function runWorld(
  steps: readonly Step[],
  rules: SessionRules = SESSION_RULES,
): string | null {
  const world = new World(rules);
  for (const action of steps) world.run(action);
  world.settle();
  return world.findViolation();
}
