/**
 * Sends requests to the router for clients that have no session stream. Writes without a request id use the proxy's own session. So
 * a write that is in flight when the leader dies is sent again under its number, and applied once.
 */
import type { Method, Route } from '../../../core/api/methods.js';
import { RequestKind, TIMEOUT_MS_MAX } from '../../../core/session/frames.js';
import { decode } from '../../../core/protobuf/index.js';
import { detached } from '../../../runtime/rpc/transport/encoded-message.js';
import type { Calls, CallSettings, Done, EncodedRequest, OpenWatch } from '../../client/index.js';
import type { NeedRoom, UnreadResponses } from './limits/unread-responses.js';
import type { ApiCall, Cluster } from './handler.js';
import { timeoutOf } from './open-call.js';

/** The route in the table of methods. Throws a `MalformedMessage` if that depends on the request, which can't be read. */
export function routeOf(method: Method, request: Uint8Array): Route {
  const { route } = method;
  if (route === 'proxy') throw new TypeError(`${method.name} has no route; it needs a handler`);
  return typeof route === 'string' ? route : route(decode(method.request, request) as never);
}

export function envelopeOf(method: Method, route: Route, payload: Uint8Array): EncodedRequest {
  return { kind: RequestKind[route], method: method.number, payload };
}

/** Takes a part of a long response. `isFirst`: all earlier parts must be discarded. The next part waits for its promise. */
export type TakePart = (part: Uint8Array, isFirst: boolean) => unknown;

/** All methods fail with a `RelevoError`. */
export class Upstream {
  /** For responses that may be large. */
  readonly held: UnreadResponses;
  readonly #calls: Calls;
  readonly #streams: Calls;

  /** `streams`: for watches and long ranges, so that they don't use up the limits of `calls`. */
  constructor(calls: Calls, streams: Calls, held: UnreadResponses) {
    this.#calls = calls;
    this.#streams = streams;
    this.held = held;
  }

  /** For a response in one part. Resolves with what `read` returns. */
  send<Result>(
    request: EncodedRequest,
    call: ApiCall,
    read: (done: Done) => Result,
  ): Promise<Result> {
    const isWrite = request.kind === RequestKind.write;
    // A thousand clients that log in at once may wait for minutes, because each password takes a tenth of a second.
    const defaultMs = request.kind === RequestKind.login ? TIMEOUT_MS_MAX : 0;
    return this.#calls.call(request, settingsOf(call, isWrite, defaultMs), read);
  }

  /** For a response of any size. `take` gets the parts before the last one, which is the result. */
  readInParts(request: EncodedRequest, call: ApiCall, take: TakePart): Promise<Done> {
    const settings = { ...settingsOf(call, false), onMessage: take };
    return this.#streams.call(request, settings, (done) => done);
  }

  /** Collects the parts before the last one. `need` gets their size so far. */
  async collect(
    request: EncodedRequest,
    call: ApiCall,
    need: NeedRoom,
  ): Promise<[parts: Uint8Array[], last: Done]> {
    let parts: Uint8Array[] = [];
    let bytes = 0;
    const last = await this.readInParts(request, call, (part, isFirst) => {
      if (isFirst) [parts, bytes] = [[], 0];
      bytes += part.length;
      need(bytes, false);
      parts.push(detached(part));
    });
    return [beganAgain(last) ? [] : parts, last];
  }

  /** `revision`: the newest one that this proxy knows. With it, a watch can begin while there is no leader, as in etcd. */
  watch(
    revision: number,
    ...[request, caller, signal, onMessage, position]: Parameters<Cluster['watch']>
  ): OpenWatch {
    const minRevision = Math.max(1, revision);
    return this.#streams.watch(request, signal, onMessage, { caller, minRevision, position });
  }
}

/** Whether the result is a whole response. Earlier parts then belong to an attempt that was given up. */
export const beganAgain = (last: Done): boolean => last.messages.length === 0;

/** A read can be repeated without a request id, so it needs none. `defaultMs`: for a call without a deadline; 0: REQUEST_TIMEOUT. */
function settingsOf(call: ApiCall, isWrite: boolean, defaultMs = 0): CallSettings {
  const { caller, signal } = call;
  const requestId = isWrite ? call.requestId : null;
  return { timeoutMs: timeoutOf(call) || defaultMs, minRevision: 0, requestId, signal, caller };
}
