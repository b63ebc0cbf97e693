/** A client process: runs the production session over simulated streams to its endpoints. */
import type { Settlement } from '#services/client/session/session.js';
import type { EncodedRequest, NewCall } from '#services/client/session/session-types.js';
import { checkEqual } from '#core/invariants/checks.js';
import { requestOf } from './actions.js';
import { ClientSession, SESSION_DEFAULTS } from '../state-machines.js';
import { checkFailureMessage } from '../invariants/failure-messages.js';
import { checkUnanswered } from '../invariants/unanswered.js';
import type { Stream } from '../network.js';
import type { Action } from '../oracle/history.js';
import { Process } from '../process.js';
import type { WireMessage, Signal, Environment, Timer } from '../process.js';
import type { Random } from '../random.js';

/** In a world with users, these clients have the certificate of root. */
const ROOT = { certificate: 'root' };

export abstract class ClientProcess extends Process {
  private session: ClientSession | null = null;
  private stream: number | null = null;
  private nextCallId = 1;
  /** The calls of `probe`, by their ids. */
  private readonly probes = new Map<number, (settlement: Settlement) => void>();

  constructor(
    world: Environment,
    number: number,
    name: string,
    clockRate: number,
    readonly endpoints: readonly Process[],
    random?: Random,
  ) {
    super(world, number, name, clockRate, random);
  }

  /** Called once for each call. */
  protected abstract settle(callId: number, settlement: Settlement): void;
  protected abstract timerDue(timer: Timer): void;
  /** Called for each message of a watch. `taken` must follow. */
  protected message(_callId: number, _number: number, _payload: Uint8Array): void {
    throw new Error(`${this.name} has no watches`);
  }

  /** Clients accept no connections. */
  accept(): WireMessage | null {
    return null;
  }

  /** Makes a call in this client's session. Its result goes to `onSettled`, and not to the subclass. */
  probe(request: EncodedRequest, timeoutMs: number, onSettled: (result: Settlement) => void): void {
    this.probes.set(this.nextId, onSettled);
    this.send(request, { timeoutMs });
    this.plan();
  }

  /** Closes the session in order. The process exits when that is done. */
  close(): void {
    this.session?.handle({ type: 'close' }, this.clock);
    this.plan();
  }

  override checkInvariants(): void {
    if (this.session === null) return;
    this.session.checkInvariants();
    checkEqual('a client knows its connection', this.session.hasConnection, this.stream !== null);
  }

  override checkAtRest(): void {
    this.session?.checkAtRest();
  }

  protected boot(): void {
    const { plan } = this.world;
    this.session = new ClientSession(
      {
        ...SESSION_DEFAULTS,
        endpoints: this.endpoints.map(({ name }) => name),
        timeoutMs: plan.callTimeoutMs,
        sessionTimeoutMs: plan.sessionTimeoutMs,
        seed: this.random.bits(),
      },
      {
        dial: (endpoint) => {
          this.dial(endpoint);
        },
        hangUp: () => {
          this.hangUp();
        },
        send: (requests) => {
          if (this.stream === null) return;
          checkUnanswered(plan, this.name, requests);
          const copies = this.requestsOnWire(requests);
          const message: WireMessage = { type: 'requests', requests: copies };
          this.world.network.send(this.stream, 0, message, this.world.now);
        },
        message: (callId, number, payload) => {
          this.message(callId, number, payload);
        },
        settle: (callId, settlement) => {
          checkFailureMessage(settlement);
          const onSettled = this.probes.get(callId);
          if (onSettled === undefined) this.settle(callId, settlement);
          else onSettled(settlement);
        },
        closed: () => {
          this.crash('has closed its session, and exits');
        },
      },
      this.world.rules.session,
    );
  }

  protected die(): void {
    this.session = null;
    this.stream = null;
  }

  protected tick(): void {
    this.session?.handle({ type: 'tick' }, this.clock);
  }

  protected override woke(): void {
    this.world.count('client renewed its session after it slept');
    this.session?.handle({ type: 'woke' }, this.clock);
  }

  protected deadline(): number {
    return this.session?.deadline() ?? Infinity;
  }

  /** The id of the next call. Subclasses need it first, because `ask` may settle the call before it returns. */
  protected get nextId(): number {
    return this.nextCallId;
  }

  protected ask(action: Action, requestId: Settlement['requestId'], timeoutMs = 0): void {
    this.detail(
      () => `call ${String(this.nextId)}: ${JSON.stringify(action)} ${JSON.stringify(requestId)}`,
    );
    const minRevision = action.kind === 'get' ? action.minRevision : 0;
    this.send(requestOf(action), { timeoutMs, minRevision, requestId });
  }

  /** Makes a call. `encodeRequest` makes its request. */
  protected send(
    { kind, method, payload }: EncodedRequest,
    settings: Partial<Pick<NewCall, 'timeoutMs' | 'minRevision' | 'requestId' | 'streams'>> = {},
  ): void {
    const { timeoutMs = 0, minRevision = 0, requestId = null, streams = false } = settings;
    const callId = this.nextCallId++;
    const caller = this.world.plan.hasUsers === true ? ROOT : undefined;
    const call = {
      callId,
      kind,
      method,
      payload,
      caller,
      timeoutMs,
      minRevision,
      requestId,
      streams,
    };
    this.session?.handle({ type: 'calls', calls: [call] }, this.clock);
  }

  protected taken(callId: number): void {
    this.session?.handle({ type: 'taken', callIds: [callId] }, this.clock);
  }

  protected cancel(callId: number): void {
    this.session?.handle({ type: 'cancel', callId }, this.clock);
  }

  protected take(signal: Exclude<Signal, { type: 'wake' }>): void {
    switch (signal.type) {
      case 'timer':
        this.timerDue(signal.timer);
        return;
      case 'opened':
        this.opened(signal.stream);
        return;
      case 'ended':
        if (this.stream !== signal.stream.id) return;
        this.stream = null;
        this.session?.handle(
          { type: 'lost', reason: 'the stream ended', rejected: false },
          this.clock,
        );
        return;
      case 'received':
        if (this.stream === signal.stream.id) this.received(signal.messages);
        return;
      case 'disk':
      case 'stray':
    }
  }

  private dial(endpoint: string): void {
    const target = this.endpoints.find(({ name }) => name === endpoint);
    if (target === undefined)
      throw new Error(`${this.name} dials endpoint ${endpoint}, which is not there`);
    const { network, now } = this.world;
    const greeting: WireMessage = { type: 'greeting', from: 'client', name: this.name };
    this.stream = network.dial('envelope', this.number, target.number, greeting, now);
  }

  private hangUp(): void {
    if (this.stream === null) return;
    this.world.network.close(this.stream, 0, this.world.now);
    this.stream = null;
  }

  private opened(stream: Stream<WireMessage>): void {
    if (this.stream !== stream.id || stream.answer?.type !== 'welcome') return;
    this.session?.handle({ type: 'connected', welcome: stream.answer.welcome }, this.clock);
  }

  private received(messages: readonly WireMessage[]): void {
    for (const message of messages) {
      if (message.type !== 'replies') continue;
      this.session?.handle({ type: 'replies', replies: message.replies }, this.clock);
    }
  }
}
