/**
 * Sends the requests of the API to the router, and turns the router's replies into promises. Both back ends use this
 * class.
 *
 * etcd's clients have no session, so the router numbers their writes in the proxy's session, unless a request id names
 * another session. A write that is in flight when the leader dies is thus retried under the same number, and applied
 * once.
 */
import process from 'node:process';
import { restateAsUnknown } from '#core/api/messages.js';
import { METHODS, type Method, type Route } from '#core/api/methods.js';
import {
  emptyRequest,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { hidesEarlierAttempt } from '#core/envelope/refusals.js';
import { serverTimeoutMs, TIMEOUT_MS_MAX } from '#core/envelope/timeouts.js';
import { decode } from '#core/protobuf/index.js';
import { outcomeName } from '#runtime/rpc/errors.js';
import { detached } from '#runtime/rpc/transport/encoded-message.js';
import { RelevoError, type EncodedRequest, type OpenWatch } from '#library/index.js';
import { RouterCalls } from '../../api/index.js';
import { apiError } from './errors.js';
import type { ReserveMemory, UnreadResponses } from './unread-responses.js';
import type { ApiCall, Cluster } from './handler.js';
import { timeLeftMs } from './open-call.js';

/**
 * Looks up the route in the table of methods. Throws a `MalformedMessage` if the route depends on a request that can't
 * be decoded.
 */
export function findRoute(method: Method, request: Uint8Array): Route {
  const { route } = method;
  if (route === 'proxy') throw new TypeError(`${method.name} has no route; it needs a handler`);
  return typeof route === 'string' ? route : route(decode(method.request, request) as never);
}

/** Adds the route and the method's number to an encoded request. */
export function createEnvelope(method: Method, route: Route, payload: Uint8Array): EncodedRequest {
  return { kind: RequestKind[route], method: method.number, payload };
}

/**
 * Takes a part of a long response. With `isFirst`, all earlier parts must be discarded. If the reader returns a
 * promise, the next part waits for that promise.
 */
export type PartReader = (part: Uint8Array, isFirst: boolean) => unknown;

/** A request that fails rejects with a `RelevoError`. */
export class Upstream {
  /** Limits the memory of large responses that clients have not read yet. */
  readonly unread: UnreadResponses;
  readonly #calls: RouterCalls;

  /** `toRouter` gets the requests of all calls that arrive together. Their replies must come to `receive`. */
  constructor(toRouter: (requests: Request[]) => void, unread: UnreadResponses) {
    const flush = (): void => toRouter(this.#calls.takeBatch());
    this.#calls = new RouterCalls(() => process.nextTick(flush));
    this.unread = unread;
  }

  /** The listeners run after the router's event, because a listener may cause further events. */
  receive(replies: readonly Reply[]): void {
    process.nextTick(() => this.#calls.receive(replies));
  }

  /** Fails the requests that are still open when the router stops. */
  close(): void {
    this.#calls.close();
  }

  /** Sends a request, and resolves with its result. Any parts that arrive before the result are ignored. */
  send(request: EncodedRequest, call: ApiCall): Promise<Reply> {
    return this.#start(request, call, ({ id }) => this.#calls.acknowledge(id));
  }

  /**
   * Sends a read of any size. `onPart` gets all parts except the last part, which is the result. An error of `onPart`
   * ends the read.
   */
  readInParts(request: EncodedRequest, call: ApiCall, onPart: PartReader): Promise<Reply> {
    return new Promise((resolve, reject) => {
      let hasFailed = false;
      let partsRead = Promise.resolve();
      const readPart = async ({ id, payload, number }: Reply): Promise<void> => {
        try {
          if (!hasFailed) await onPart(payload, number === 0);
          this.#calls.acknowledge(id);
        } catch (error) {
          fail(error as Error);
          this.#calls.cancel(id);
        }
      };
      const fail = (error: Error): void => {
        hasFailed = true;
        reject(error);
      };
      this.#start(request, call, (part) => (partsRead = partsRead.then(() => readPart(part))))
        // A success must not overtake the parts.
        .then((last) => partsRead.then(() => resolve(last)), fail);
    });
  }

  /**
   * Collects all parts except the last part. `reserve` gets the size of the parts so far. `keep` copies a part if
   * needed.
   */
  async collect(
    request: EncodedRequest,
    call: ApiCall,
    reserve: ReserveMemory,
    keep = detached,
  ): Promise<[parts: Uint8Array[], last: Reply]> {
    let parts: Uint8Array[] = [];
    let bytes = 0;
    const last = await this.readInParts(request, call, (part, isFirst) => {
      if (isFirst) [parts, bytes] = [[], 0];
      bytes += part.length;
      reserve(bytes, false);
      // A view would keep the whole received batch in memory.
      parts.push(keep(part));
    });
    return [isWholeResponse(last) ? [] : parts, last];
  }

  /**
   * Begins a watch. `revision` is the newest revision that this proxy knows. With it, the watch can begin without a
   * leader, as in etcd.
   */
  watch(
    revision: number,
    ...[request, caller, listener, position]: Parameters<Cluster['watch']>
  ): OpenWatch {
    const frame = emptyRequest(0, RequestKind.watch);
    frame.method = METHODS.Watch.number;
    frame.caller = caller;
    // A `minRevision` of 0 means "not set", and the watch would then need a leader.
    frame.minRevision = Math.max(1, revision);
    // A watch may last long, and views would keep the encoder's buffer in memory.
    frame.payload = new Uint8Array(request);
    frame.position = position && new Uint8Array(position);
    return new RouterWatch(this.#calls, this.#calls.start(frame, toWatchEvents(listener)));
  }

  #start(request: EncodedRequest, call: ApiCall, onPart: (part: Reply) => unknown): Promise<Reply> {
    const { signal } = call;
    if (signal.aborted) return Promise.reject(apiError('cancelled'));
    return new Promise((resolve, reject) => {
      const frame = createFrame(request, call);
      const cancel = (): void => this.#calls.cancel(frame.id);
      signal.addEventListener('abort', cancel);
      this.#calls.start(frame, (reply) => {
        if (reply.more) {
          onPart(reply);
          return;
        }
        signal.removeEventListener('abort', cancel);
        if (reply.outcome === Outcome.ok) resolve(reply);
        else reject(toError(reply, mayRepeatAppliedWrite(frame, reply)));
      });
    });
  }
}

/** A class takes much less memory than closures, and a proxy may have very many watches. */
class RouterWatch implements OpenWatch {
  constructor(
    private readonly calls: RouterCalls,
    private readonly id: number,
  ) {}

  askProgress(): void {
    this.calls.askProgress(this.id);
  }

  acknowledge(): void {
    this.calls.acknowledge(this.id);
  }

  cancel(): void {
    this.calls.abandon(this.id);
  }
}

/**
 * Whether the final attempt sent no parts before its result. Any parts received then belong to an abandoned attempt.
 */
export const isWholeResponse = (last: Reply): boolean => last.number === 0;

function createFrame({ kind, method, payload }: EncodedRequest, call: ApiCall): Request {
  const frame = emptyRequest(0, kind);
  frame.method = method;
  frame.payload = payload;
  frame.caller = call.caller;
  // With 0, REQUEST_TIMEOUT applies. Each check of a password takes about 0.1 s, so a long queue of
  // logins takes minutes.
  const defaultMs = kind === RequestKind.login ? TIMEOUT_MS_MAX : 0;
  const remainingMs = timeLeftMs(call);
  frame.timeoutMs = remainingMs > 0 ? serverTimeoutMs(remainingMs) : defaultMs;
  if (kind !== RequestKind.write) return frame;
  if (call.requestId === null) frame.inProxySession = true;
  else Object.assign(frame, call.requestId);
  return frame;
}

/**
 * A client names a session to retry a write whose outcome it does not know. Most errors say nothing about that outcome.
 * But the leader answers `read-only` only if the session does not have the write (services/leader/read-only.ts).
 */
function mayRepeatAppliedWrite(frame: Request, reply: Reply): boolean {
  const isInClientsSession = frame.session !== 0 && frame.inProxySession !== true;
  return (
    isInClientsSession &&
    ((reply.outcome === Outcome.notDone && reply.code !== 'read-only') ||
      reply.code === 'session-expired' ||
      hidesEarlierAttempt(frame, reply))
  );
}

function toError({ code, outcome, message }: Reply, isUnknown = false): RelevoError {
  if (isUnknown) return new RelevoError(code, 'unknown', restateAsUnknown({ code, message }));
  const name = outcomeName(outcome);
  return new RelevoError(code, name === 'ok' ? 'unknown' : name, message);
}

function toWatchEvents(listener: Parameters<Cluster['watch']>[2]): (reply: Reply) => void {
  return (reply) => {
    const { more, outcome, payload, position } = reply;
    if (more) listener({ type: 'message', payload, position });
    else if (outcome === Outcome.ok) listener({ type: 'result', payload });
    else listener({ type: 'failure', error: toError(reply) });
  };
}
