/** A call of a client, from its request to its end. Both transports make one for each call. */
import type { KnownCaller } from '../../../runtime/rpc/caller.js';
import { parseRequestId, type CancelSignal } from '../../client/index.js';
import { apiError } from './errors.js';
import type { ApiCall } from './handler.js';

/** The name in gRPC's metadata, and of the HTTP header. */
export const REQUEST_ID = 'relevo-request-id';
/** The same for etcd's request to fail without a leader. In HTTP it has the prefix `grpc-metadata-`. */
export const HAS_LEADER = 'hasleader';
/** etcd's Go client sends its version under this name, such as `3.7`. */
export const API_VERSION = 'client-api-version';
/** How many earlier responses of a session are kept for repeated writes (extensions.proto). */
const RESPONSES_KEPT = 100;

/** Signals the end of a call or a watch. An AbortController takes more time and memory than the rest of either. */
export class CallEnd implements CancelSignal {
  aborted = false;
  #listeners: (() => void)[] = [];

  addEventListener(_type: 'abort', listener: () => void): void {
    if (this.aborted) return;
    // Most have one listener, and `push` would reserve room for 17.
    if (this.#listeners.length === 0) this.#listeners = [listener];
    else this.#listeners.push(listener);
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    const place = this.#listeners.lastIndexOf(listener);
    if (place >= 0) this.#listeners.splice(place, 1);
  }

  end(): void {
    this.aborted = true;
    while (this.#listeners.length > 0) this.#listeners.pop()?.();
  }
}

/** It is its own signal. */
export class OpenCall extends CallEnd implements ApiCall {
  readonly caller: KnownCaller;
  readonly deadline: number;
  readonly requestId: ApiCall['requestId'];
  readonly requiresLeader: boolean;
  readonly apiVersion: unknown;
  readonly signal: CancelSignal = this;

  /**
   * `requestIds`: the values of `REQUEST_ID`. Throws a RelevoError unless there is none, or one that is well-formed.
   * `hasLeader`: the value of `HAS_LEADER`. `apiVersion`: that of `API_VERSION`.
   */
  constructor(
    caller: KnownCaller,
    deadline: number,
    requestIds: readonly unknown[],
    hasLeader?: unknown,
    apiVersion?: unknown,
  ) {
    super();
    this.apiVersion = apiVersion;
    this.requiresLeader = hasLeader === 'true';
    this.caller = caller;
    this.deadline = deadline;
    this.requestId = requestIds.length === 0 ? null : requestIdIn(requestIds.join(', '));
  }
}

/** Until the deadline of the call, in milliseconds; 0: it has none. */
export function timeoutOf({ deadline }: Pick<ApiCall, 'deadline'>): number {
  return Number.isFinite(deadline) ? Math.max(1, Math.ceil(deadline - Date.now())) : 0;
}

function requestIdIn(text: string): ApiCall['requestId'] {
  try {
    const { session, sequence } = parseRequestId(text);
    return { session, sequence, lowestAwaited: Math.max(1, sequence - RESPONSES_KEPT) };
  } catch {
    const message =
      `${REQUEST_ID} is ${JSON.stringify(text.slice(0, 40))}; send one SESSION:SEQUENCE, such as 42:7, with a session from ` +
      'relevo.v1.Extensions/OpenSession and a sequence number from 1 on';
    throw apiError('invalid', message);
  }
}
