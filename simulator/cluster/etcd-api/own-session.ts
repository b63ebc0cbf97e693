/** A session inside a proxy. It calls the router directly, as services/proxy/process/local-transport.ts does. */
import { asAdmitted } from '../../../core/admission/admission.js';
import { errorRule } from '../../../core/api/errors.js';
import { METHODS, type Method } from '../../../core/api/methods.js';
import { mayOmitPairs, withPairs, type Reads } from '../../../core/api/omitted-pairs.js';
import { RequestKind, type Caller, type Welcome } from '../../../core/session/frames.js';
import { decode } from '../../../core/protobuf/index.js';
import { Inbox } from '../../../services/client/core/inbox.js';
import type {
  NewCall,
  SessionEvent,
  Settlement,
} from '../../../services/client/core/session-types.js';
import type { Result } from '../../../services/proxy/api/core/index.js';
import type { RouterEvent } from '../../../services/proxy/core/types.js';
import type { Environment } from '../process.js';
import { ClientSession, SESSION_DEFAULTS } from '../state-machines.js';

/** What a session needs of its proxy. */
export interface SessionHost {
  clock(): number;
  welcome(): Welcome;
  route(event: RouterEvent): void;
  /** Runs this after the current event of a state machine, and before the next event of the process. */
  soon(task: () => void): void;
}

type Message = [payload: Uint8Array, position: Uint8Array];

interface Listener {
  readonly message?: (...message: Message) => void;
  readonly result: (result: Result) => void;
}

interface OwnCall extends Listener {
  readonly inbox: Inbox<Message>;
  readonly method: Method;
  readonly payload: Uint8Array;
  readonly caller: Caller;
}

const PAIRS_OMITTED = { outcome: 'unknown', code: 'read-gone', message: 'timed out' } as const;

export class OwnSession {
  private readonly session: ClientSession;
  private readonly calls = new Map<number, OwnCall>();
  private lastCallId = 0;

  /** `connection`: negative, because the ids of streams are positive. `writes`: it writes for all clients of the proxy. */
  constructor(
    { plan, rules }: Environment,
    private readonly host: SessionHost,
    readonly connection: number,
    writes: boolean,
  ) {
    const config = {
      ...SESSION_DEFAULTS,
      endpoints: 1,
      timeoutMs: plan.callTimeoutMs,
      sessionTimeoutMs: plan.sessionTimeoutMs,
      isProxy: writes,
      callsMax: writes ? SESSION_DEFAULTS.callsMax : Infinity,
    };
    const route = (event: RouterEvent): void => host.soon(() => host.route(event));
    this.session = new ClientSession(
      config,
      {
        dial: () => {
          route({ type: 'client-opened', connection });
          this.handle({ type: 'connected', welcome: host.welcome() });
        },
        hangUp: () => route({ type: 'client-closed', connection }),
        send: (requests) =>
          route({ type: 'client-requests', connection, requests: asAdmitted(requests) }),
        message: (callId, _number, ...message) => {
          if (this.calls.get(callId)?.inbox.add(message)) host.soon(() => this.deliver(callId));
        },
        settle: (callId, settlement) => this.settle(callId, settlement),
        closed: () => undefined,
      },
      rules.session,
    );
  }

  deadline(): number {
    return this.session.deadline();
  }

  handle(event: SessionEvent): void {
    this.host.soon(() => this.session.handle(event, this.host.clock()));
  }

  /** Returns the id of the call. */
  call(
    method: Method,
    payload: Uint8Array,
    caller: Caller,
    listener: Listener,
    start: Pick<NewCall, 'minRevision' | 'position'> = { minRevision: 0 },
  ): number {
    const { route: rule } = method;
    const route = typeof rule === 'string' ? rule : rule(decode(method.request, payload) as never);
    if (route === 'proxy') throw new Error(`the simulated proxy does not have ${method.name}`);
    const callId = ++this.lastCallId;
    this.calls.set(callId, { ...listener, inbox: new Inbox(), method, payload, caller });
    const call = {
      callId,
      kind: RequestKind[route],
      method: method.number,
      payload,
      caller,
      timeoutMs: 0,
      ...start,
      requestId: null,
      streams: route === 'watch',
    };
    this.handle({ type: 'calls', calls: [call] });
    return callId;
  }

  private deliver(callId: number): void {
    const call = this.calls.get(callId);
    if (call === undefined) return;
    const message = call.inbox.next();
    if (message !== undefined) {
      call.message?.(...message);
      this.host.soon(() => this.deliver(callId));
    } else if (call.inbox.success !== null) this.settle(callId, call.inbox.success);
  }

  private settle(callId: number, settlement: Settlement): void {
    const call = this.calls.get(callId);
    if (call === undefined || call.inbox.deferResult(settlement)) return;
    this.calls.delete(callId);
    const { name } = call.method;
    if (settlement.outcome === 'ok' && settlement.pairsOmitted && mayOmitPairs(name)) {
      const reads = withPairs(name, call.payload, settlement.payload, false);
      this.host.soon(() => this.complete(call, reads));
    } else this.host.soon(() => call.result(resultOf(settlement)));
  }

  /** Reads the pairs that a response lacks, as services/proxy/backends/nodes/large-responses.ts does. */
  private complete(call: OwnCall, reads: Reads<Uint8Array[] | null>, next = reads.next()): void {
    if (next.done === true) {
      call.result(
        next.value === null ? PAIRS_OMITTED : { outcome: 'ok', payload: joined(next.value) },
      );
      return;
    }
    this.call(METHODS.HeldRange, next.value, call.caller, {
      result: (read) => {
        if (read.outcome === 'ok') this.complete(call, reads, reads.next([read.payload]));
        else call.result(PAIRS_OMITTED);
      },
    });
  }
}

/** Converts the end of a call to the result that a client of etcd gets. */
function resultOf(settlement: Settlement): Result {
  if (settlement.outcome !== 'ok') {
    const { outcome, code, message } = settlement;
    const text = outcome === 'unknown' ? null : errorRule(code)?.etcdText;
    return { outcome, code, message: text ?? (outcome === 'unknown' ? 'timed out' : message) };
  }
  return { outcome: 'ok', payload: joined([...settlement.messages, settlement.payload]) };
}

export function joined(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
