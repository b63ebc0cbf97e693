/** A client process: runs the production session over simulated streams to its endpoints. */
import type { Settlement } from '#library/session/session.js';
import type { EncodedRequest, LinkEvent, NewCall } from '#library/session/session-types.js';
import type { Request } from '#core/envelope/frames.js';
import { checkSameMembers } from '#core/invariants/checks.js';
import { requestOf } from './actions.js';
import { Addresses } from '#library/session/addresses.js';
import { ClientSession, SESSION_DEFAULTS } from '../state-machines.js';
import { checkFailureMessage } from '../invariants/failure-messages.js';
import { checkUnanswered } from '../invariants/unanswered.js';
import type { Action } from '../oracle/history.js';
import { Process } from '../process.js';
import type { WireMessage, Signal, Environment, Timer } from '../process.js';
import type { Random } from '../random.js';

/** In a world with users, these clients have the certificate of root. */
const ROOT = { certificate: 'root' };

export abstract class ClientProcess extends Process {
  private session: ClientSession | null = null;
  /** The stream of each connection, by the session's id for it. */
  private readonly streams = new Map<number, number>();
  private lastFailedDial = 0;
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
  protected timerDue(_timer: Timer): void {
    throw new Error(`${this.name} has no timers of its own`);
  }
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
    const { openLinks } = this.session.search;
    checkSameMembers('a client knows its connections', openLinks, [...this.streams.keys()]);
  }

  override checkAtRest(): void {
    this.session?.checkAtRest();
  }

  protected boot(): void {
    const { plan } = this.world;
    this.session = new ClientSession(
      {
        ...SESSION_DEFAULTS,
        addresses: new Addresses(this.endpoints.map(({ name }) => name)),
        timeoutMs: plan.callTimeoutMs,
        sessionTimeoutMs: plan.sessionTimeoutMs,
        seed: this.random.bits(),
      },
      {
        dial: (id, address) => this.streams.set(id, this.dial(address)),
        hangUp: (id) => this.hangUp(id),
        send: (id, requests) => this.transmit(id, requests),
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
    this.streams.clear();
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
        if (signal.timer.kind === 'callback') signal.timer.run();
        else this.timerDue(signal.timer);
        return;
      case 'opened': {
        const { id, answer } = signal.stream;
        if (answer?.type === 'welcome')
          this.report(id, { type: 'connected', welcome: answer.welcome });
        return;
      }
      case 'ended':
        this.report(signal.stream.id, {
          type: 'lost',
          reason: 'the stream ended',
          rejected: false,
        });
        return;
      case 'received':
        for (const message of signal.messages) {
          if (message.type === 'replies') this.report(signal.stream.id, message);
          else if (message.type === 'welcome')
            this.report(signal.stream.id, { type: 'updated', welcome: message.welcome });
        }
        return;
      case 'disk':
      case 'stray':
    }
  }

  private report(stream: number, event: LinkEvent): void {
    const [id] = [...this.streams].find(([, each]) => each === stream) ?? [];
    if (id === undefined || this.session === null) return;
    if (event.type === 'lost') this.streams.delete(id);

    const { search } = this.session;
    const before = search.link;
    this.session.handle({ type: 'link', id, event }, this.clock);
    if (search.link === before) return;
    if (search.link?.isLastResort === true) this.world.count('client turns to a node');
    else if (search.link !== null && before?.isLastResort === true)
      this.world.count('client returns to its proxy');
  }

  private dial(address: string): number {
    const target = this.world.processAt(address);
    if (target === undefined) return this.failToResolve();
    const { network, now } = this.world;
    const greeting: WireMessage = { type: 'greeting', from: 'client', name: this.name };
    return network.dial('envelope', this.number, target.number, greeting, now);
  }

  /** A maintainer adds members that never start. Such a dial gets a negative id, which no stream has. */
  private failToResolve(): number {
    const id = (this.lastFailedDial -= 1);
    this.after(1, () => this.report(id, { type: 'lost', reason: 'unknown host', rejected: false }));
    return id;
  }

  private transmit(id: number, requests: readonly Request[]): void {
    const stream = this.streams.get(id);
    if (stream === undefined) return;
    checkUnanswered(this.world.plan, this.name, requests);
    const message: WireMessage = { type: 'requests', requests: this.requestsOnWire(requests) };
    this.world.network.send(stream, 0, message, this.world.now);
  }

  private hangUp(id: number): void {
    const stream = this.streams.get(id) ?? -1;
    this.streams.delete(id);
    if (stream >= 0) this.world.network.close(stream, 0, this.world.now);
  }
}
