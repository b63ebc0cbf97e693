/**
 * Sends the requests of the API through the fair queue to the router,
 * as services/proxy/process/api/upstream.ts and queueing.ts do.
 */
import { asAdmitted, laneOfMethod, type Admission } from '#core/admission/admission.js';
import type { Ticket } from '#core/admission/fair-queue.js';
import { errorRule } from '#core/api/errors.js';
import { METHODS, type Method } from '#core/api/methods.js';
import { mayOmitPairs, withPairs } from '#core/api/omitted-pairs.js';
import type { Reads } from '#core/api/step-reader.js';
import {
  emptyRequest,
  failure,
  Outcome,
  RequestKind,
  type Caller,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { decode } from '#core/protobuf/index.js';
import { RouterCalls, type Result } from '#services/proxy/api/index.js';
import { API_CLIENT, type RouterEvent } from '#services/proxy/types.js';

/** What the API needs of its proxy. */
export interface UpstreamHost {
  readonly admission: Admission;
  clock(): number;
  route(event: RouterEvent): void;
  /** Runs this after the current event of a state machine, and before the next event of the process. */
  soon(task: () => void): void;
}

type Listener = (result: Result) => void;

const PAIRS_OMITTED = { outcome: 'unknown', code: 'read-gone', message: 'timed out' } as const;
const CANCELLED = failure(0, Outcome.notDone, 'cancelled', 'the request was cancelled');

export class Upstream {
  readonly calls: RouterCalls;
  /** The places of the open requests in the fair queue. */
  readonly tickets = new Set<Ticket>();

  constructor(private readonly host: UpstreamHost) {
    const flush = (): void => {
      const requests = asAdmitted(this.calls.takeBatch());
      host.route({ type: 'client-requests', connection: API_CLIENT, requests });
    };
    this.calls = new RouterCalls(() => host.soon(flush));
    host.route({ type: 'client-opened', connection: API_CLIENT });
  }

  /** Sends a request in its turn. Returns the function that cancels it. */
  send(method: Method, payload: Uint8Array, caller: Caller, listener: Listener): () => void {
    const { admission } = this.host;
    const ticket = admission.enter(laneOfMethod(method, payload), caller, payload.length);
    this.tickets.add(ticket);
    let id = 0;
    ticket.onTurn = () => {
      id = this.start(method, payload, caller, (result) => {
        ticket.leave();
        this.tickets.delete(ticket);
        if (result.outcome === 'ok') admission.recordSuccess(caller, method.number);
        else admission.recordFailure(caller, result);
        listener(result);
      });
    };
    if (!ticket.isWaiting) ticket.onTurn();
    return () => {
      this.calls.cancel(id);
      if (!ticket.isWaiting) return;
      ticket.leave();
      this.tickets.delete(ticket);
      this.host.soon(() => listener(resultOf(CANCELLED)));
    };
  }

  /** Returns the id of the call. */
  watch(
    start: Pick<Request, 'payload' | 'caller' | 'minRevision' | 'position'>,
    onMessage: (message: Reply) => void,
    listener: Listener,
  ): number {
    const request = { ...emptyRequest(0, RequestKind.watch), method: METHODS.Watch.number };
    return this.calls.start({ ...request, ...start }, (reply) =>
      reply.more ? onMessage(reply) : listener(resultOf(reply)),
    );
  }

  private start(method: Method, payload: Uint8Array, caller: Caller, listener: Listener): number {
    const { route: rule, name } = method;
    const route = typeof rule === 'string' ? rule : rule(decode(method.request, payload) as never);
    if (route === 'proxy') throw new Error(`the simulated proxy does not have ${name}`);
    const request = {
      ...emptyRequest(0, RequestKind[route]),
      method: method.number,
      payload,
      caller,
    };
    if (route === 'write') request.inProxySession = true;
    const parts: Uint8Array[] = [];
    return this.calls.start(request, (reply) => {
      // A read that begins again counts its messages from 0.
      parts.splice(reply.number, Infinity, reply.payload);
      if (reply.more) this.calls.acknowledge(reply.id);
      else if (reply.pairsOmitted === true && mayOmitPairs(name))
        this.complete(caller, listener, withPairs(name, payload, reply.payload, false));
      else listener(resultOf({ ...reply, payload: joined(parts) }));
    });
  }

  /** Reads the pairs that a response lacks, as services/proxy/process/nodes/large-responses.ts does. */
  private complete(
    caller: Caller,
    listener: Listener,
    reads: Reads<Uint8Array[] | null>,
    next = reads.next(),
  ): void {
    if (next.done === true) {
      listener(
        next.value === null ? PAIRS_OMITTED : { outcome: 'ok', payload: joined(next.value) },
      );
      return;
    }
    this.start(METHODS.HeldRange, next.value, caller, (read) => {
      if (read.outcome === 'ok') this.complete(caller, listener, reads, reads.next([read.payload]));
      else listener(PAIRS_OMITTED);
    });
  }
}

/** Converts the end of a call to the result that a client of etcd gets. */
function resultOf({ outcome, payload, code, message }: Reply): Result {
  if (outcome === Outcome.ok) return { outcome: 'ok', payload };
  if (outcome === Outcome.unknown) return { outcome: 'unknown', code, message: 'timed out' };
  const text = errorRule(code)?.etcdText ?? message;
  return { outcome: outcome === Outcome.refused ? 'refused' : 'not-done', code, message: text };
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
