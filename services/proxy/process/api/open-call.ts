/**
 * Implements `ApiCall`: the caller, the deadline, the metadata and the abort signal of one call. gRPC and the JSON
 * gateway create an `OpenCall` for each call, and end the call when the response is sent or the client has left.
 */
import type { KnownCaller } from '#runtime/rpc/caller.js';
import { parseRequestId, type CancelSignal } from '#library/index.js';
import { apiError } from './errors.js';
import type { ApiCall } from './handler.js';

/** The gRPC metadata, or HTTP header, with which a client makes the retry of a write safe. */
export const REQUEST_ID = 'relevo-request-id';
/** With this metadata, etcd's clients ask to fail if there is no leader. HTTP adds the prefix `grpc-metadata-`. */
export const HAS_LEADER = 'hasleader';
/** etcd's Go client sends its version under this name, such as `3.7`. */
export const API_VERSION = 'client-api-version';
/** The cluster keeps this many earlier responses of a session, to answer retried writes (extensions.proto). */
const RESPONSES_KEPT = 100;
const QUOTED_ID_LENGTH_MAX = 40;

/** A light abort signal. An AbortController would take more time and memory than all the rest of a call. */
export class CallSignal implements CancelSignal {
  aborted = false;
  #listeners: (() => void)[] = [];

  addEventListener(_type: 'abort', listener: () => void): void {
    if (this.aborted) return;
    // Most signals have one listener, and `push` would make V8 reserve room for 17.
    if (this.#listeners.length === 0) this.#listeners = [listener];
    else this.#listeners.push(listener);
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    const index = this.#listeners.lastIndexOf(listener);
    if (index >= 0) this.#listeners.splice(index, 1);
  }

  end(): void {
    this.aborted = true;
    while (this.#listeners.length > 0) this.#listeners.pop()?.();
  }
}

/** A call is its own abort signal, which saves an object for each request. */
export class OpenCall extends CallSignal implements ApiCall {
  readonly caller: KnownCaller;
  readonly deadline: number;
  readonly requestId: ApiCall['requestId'];
  readonly requiresLeader: boolean;
  readonly apiVersion: unknown;
  readonly authority: string;
  readonly signal: CancelSignal = this;

  /**
   * The three parameters after `deadline` are the values of the metadata `REQUEST_ID`, `HAS_LEADER` and `API_VERSION`.
   * Throws a RelevoError if the request id is malformed, or if there are several request ids.
   */
  constructor(
    caller: KnownCaller,
    deadline: number,
    requestIds: readonly unknown[],
    hasLeader?: unknown,
    apiVersion?: unknown,
    authority = '',
  ) {
    super();
    this.apiVersion = apiVersion;
    this.authority = authority;
    this.requiresLeader = hasLeader === 'true';
    this.caller = caller;
    this.deadline = deadline;
    this.requestId = requestIds.length === 0 ? null : readRequestId(requestIds.join(', '));
  }
}

/** Returns the milliseconds until the deadline of the call, at least 1. The value 0 means "no deadline". */
export function timeLeftMs({ deadline }: Pick<ApiCall, 'deadline'>): number {
  return Number.isFinite(deadline) ? Math.max(1, Math.ceil(deadline - Date.now())) : 0;
}

function readRequestId(text: string): ApiCall['requestId'] {
  try {
    const { session, sequence } = parseRequestId(text);
    return { session, sequence, lowestAwaited: Math.max(1, sequence - RESPONSES_KEPT) };
  } catch {
    const quoted = JSON.stringify(text.slice(0, QUOTED_ID_LENGTH_MAX));
    const message =
      `${REQUEST_ID} is ${quoted}; send one SESSION:SEQUENCE, such as 42:7, with a session from ` +
      'relevo.v1.Extensions/OpenSession and a sequence number from 1 on';
    throw apiError('invalid', message);
  }
}
