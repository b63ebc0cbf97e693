/** The client's session, with a peer that sends anything. */
import fc from 'fast-check';
import { encodeRequests } from '#runtime/rpc/envelope/codec.js';
import {
  emptyReply,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
  type Welcome,
} from '#core/envelope/frames.js';
import { Addresses } from '#library/session/addresses.js';
import { ClientSession } from '#library/session/session.js';
import {
  SESSION_DEFAULTS,
  type LinkEvent,
  type SessionEvent,
} from '#library/session/session-types.js';
import { replies, WELCOME, welcomes } from '../inputs/frames.js';
import { weighted } from '../inputs/mutations.js';
import { holds, type Target } from '../target.js';
import { bytesOfAll } from './envelope-codec.js';

const CONFIG = { ...SESSION_DEFAULTS, timeoutMs: 800, windowMax: 5, callsMax: 20 };

type Said =
  | { readonly say: 'welcome'; readonly welcome: Welcome }
  | { readonly say: 'lost'; readonly rejected: boolean }
  /** Their ids count from the newest request, backwards. */
  | { readonly say: 'replies'; readonly replies: readonly Reply[] }
  | { readonly say: 'call'; readonly kind: number; readonly timeoutMs: number }
  | { readonly say: 'pass'; readonly ms: number }
  | { readonly say: 'cancel'; readonly call: number }
  | { readonly say: 'close' | 'abort' };

const { write, read, staleRead } = RequestKind;

const steps = weighted<Said>(
  [2, fc.record({ say: fc.constant('welcome'), welcome: welcomes })],
  [1, fc.record({ say: fc.constant('lost'), rejected: fc.boolean() })],
  [4, fc.record({ say: fc.constant('replies'), replies: fc.array(replies, { maxLength: 4 }) })],
  [
    4,
    fc.record({
      say: fc.constant('call'),
      kind: fc.constantFrom(write, write, read, staleRead),
      timeoutMs: fc.constantFrom(0, 1, 300, 2 ** 40),
    }),
  ],
  [1, fc.record({ say: fc.constant('pass'), ms: fc.constantFrom(1, 60, 900, 10 ** 6) })],
  [1, fc.record({ say: fc.constant('cancel'), call: fc.nat(11) })],
  [1, fc.record({ say: fc.constantFrom('close', 'close', 'abort') })],
);

/** Random steps rarely get a session. With this start they reach the writes too. */
const OPENED: readonly Said[] = [
  { say: 'welcome', welcome: { ...WELCOME, requestsMax: 8, bytesMax: 1_000 } },
  { say: 'replies', replies: [{ ...emptyReply(1, Outcome.ok), session: 7 }] },
];

class Caller {
  readonly session: ClientSession;
  now = 5_000;
  hasSucceeded = false;
  /** Whether each open connection has been greeted. */
  readonly #links = new Map<number, boolean>();
  #turn = 0;
  #calls = 0;
  #newest = 0;
  #closed = 0;
  readonly #settled = new Set<number>();

  constructor(endpoints: number) {
    this.session = new ClientSession(
      { ...CONFIG, addresses: new Addresses(['one', 'other'].slice(0, endpoints)) },
      {
        dial: (id) => {
          this.#links.set(id, false);
          holds(this.#links.size <= 1 + 2 * endpoints, () => 'its connections pile up');
        },
        hangUp: (id) => this.#links.delete(id),
        send: (id, requests) => {
          holds(this.#links.get(id) === true, () => 'it sends without a connection');
          this.#sent(requests);
        },
        settle: (call, { outcome }) => {
          if (outcome === 'ok') this.hasSucceeded = true;
          holds(!this.#settled.has(call), () => `call ${call} is settled twice`);
          this.#settled.add(call);
        },
        closed: () => {
          this.#closed += 1;
          holds(this.#closed === 1, () => 'it is closed twice');
        },
      },
    );
  }

  handle(event: SessionEvent): void {
    this.session.handle(event, this.now);
  }

  say(said: Said): void {
    // The server takes turns among the open connections.
    const [id, isGreeted] = [...this.#links][(this.#turn += 1) % this.#links.size] ?? [0, null];
    const report = (event: LinkEvent): void => this.handle({ type: 'link', id, event });
    switch (said.say) {
      case 'welcome':
        if (isGreeted !== false) return;
        this.#links.set(id, true);
        report({ type: 'connected', welcome: said.welcome });
        return;
      case 'lost':
        report({ type: 'lost', reason: 'it broke', rejected: said.rejected });
        return;
      case 'replies': {
        if (isGreeted !== true) return;
        const received = said.replies.map((reply) => ({
          ...reply,
          id: this.#newest + 1 - reply.id,
        }));
        report({ type: 'replies', replies: received.filter((reply) => reply.id >= 0) });
        return;
      }
      case 'call': {
        this.#calls += 1;
        const { kind, timeoutMs } = said;
        const common = { method: 1, payload: new Uint8Array([1]), minRevision: 0, requestId: null };
        this.handle({
          type: 'calls',
          calls: [{ callId: this.#calls, kind, timeoutMs, ...common }],
        });
        return;
      }
      case 'pass':
        this.pass(said.ms);
        return;
      case 'cancel':
        this.handle({ type: 'cancel', callId: said.call });
        return;
      default:
        this.handle({ type: said.say });
    }
  }

  pass(ms: number): void {
    const end = this.now + ms;
    for (let ticks = 0; this.session.deadline() <= end; ticks += 1) {
      // Redials and keep-alives never end. But their number in a period is limited, and time must advance.
      holds(ticks < 20 + ms / 0.9, () => 'its deadline does not move on');
      if (ticks > 3_000) break;
      this.now = Math.max(this.now, this.session.deadline());
      this.handle({ type: 'tick' });
    }
    this.now = Math.max(this.now, end);
  }

  /** In the end, every call has a result. */
  checkSettled(): void {
    this.handle({ type: 'abort' });
    holds(
      this.#settled.size === this.#calls,
      () => `${this.#settled.size} of ${this.#calls} calls are settled`,
    );
    holds(this.#closed === 1, () => 'it does not close');
  }

  #sent(requests: readonly Request[]): void {
    bytesOfAll(encodeRequests, requests);
    for (const { id } of requests) this.#newest = Math.max(this.#newest, id);
  }
}

export const clientSession: Target<{ endpoints: number; steps: readonly Said[] }> = {
  name: 'client-session',
  about:
    'a server that says anything: no throw, no spin, each call settled once, frames that can be sent',
  runs: 1_000,
  inputs: fc.record({
    endpoints: fc.constantFrom(1, 2),
    steps: fc
      .tuple(fc.constantFrom([], OPENED), fc.array(steps, { maxLength: 25, size: 'max' }))
      .map((parts) => parts.flat()),
  }),
  take(input) {
    const caller = new Caller(input.endpoints);
    caller.say({ say: 'call', kind: write, timeoutMs: 0 });
    for (const step of input.steps) {
      caller.say(step);
      caller.session.checkInvariants();
    }
    caller.checkSettled();
    return caller.hasSucceeded ? 'accepted' : 'refused';
  },
};
