/**
 * A call of etcd's API in which the proxy decides something is a state machine. It stands between one client and the back end,
 * which is Relevo's nodes or an etcd cluster. All messages are encoded.
 */
import { ERRORS, type ErrorCode } from '../../../../core/api/errors.js';
import type { Method } from '../../../../core/api/methods.js';
import type { ResponseHeader } from '../../../../proto/generated/messages.js';

export interface Failure {
  readonly outcome: 'not-done' | 'refused' | 'unknown';
  readonly code: string;
  /** The text that a client gets. */
  readonly message: string;
}

/** How a request to the back end has ended. */
export type Result = { readonly outcome: 'ok'; readonly payload: Uint8Array } | Failure;

export type CallEvent =
  /** From the client. A call without a stream of requests has exactly one. */
  | { readonly type: 'request'; readonly message: Uint8Array }
  /** The client sends no further request. It still reads. */
  | { readonly type: 'requests-ended' }
  /** There is room again, after `write` has returned false. */
  | { readonly type: 'drained' }
  /** The machine's `deadline` may have come. */
  | { readonly type: 'tick' }
  /** The proxy stops soon. Only watch streams get this, and end within a second. */
  | { readonly type: 'stopping' }
  /** The client is gone, or its deadline has passed. The results of steady requests still follow. */
  | { readonly type: 'cancelled' }
  /** A message of a watch at the back end. Its next message, or its successful result, comes only after the port `taken`. */
  | {
      readonly type: 'message';
      readonly id: number;
      readonly payload: Uint8Array;
      readonly position?: Uint8Array;
    }
  | { readonly type: 'result'; readonly id: number; readonly result: Result };

/** No port calls the machine before it returns. The machine chooses each `id`, and uses it only once. */
export interface CallPorts {
  /** Sends one response, which is these parts in a row. Returns false if the client should read first. */
  write(parts: readonly Uint8Array[]): boolean;
  /** Ends the call; null: without an error. All its requests and watches at the back end are cancelled, except steady ones. */
  end(failure: Failure | null): void;
  /**
   * Sends a request to the back end, with the rights of the client. A steady request does not end with the call or its deadline.
   * So the machine learns its result in any case.
   */
  send(id: number, method: Method, request: Uint8Array, isSteady: boolean): void;
  /** Begins a watch at the back end. Its position, its messages and its result are those of REQUEST_KIND_WATCH (session.proto). */
  watch(id: number, request: Uint8Array, position?: Uint8Array): void;
  /** The watch may send another message. */
  taken(id: number): void;
  /** Asks the watch for a message, even if nothing has changed. */
  askProgress(id: number): void;
  /** Ends a watch. Events that still come for it must be ignored. */
  cancel(id: number): void;
}

export interface CallMachine {
  /** `now`: ms, from any monotonic clock. Throws a `MalformedMessage` for a request; then the event `cancelled` must follow. */
  handle(event: CallEvent, now: number): void;
  /** While this is false, further requests must wait. */
  readonly takesRequests: boolean;
  /** When the event `tick` is due, in the time of `now`. Absent or Infinity: never. */
  readonly deadline?: number;
}

/** What the proxy knows about the cluster. */
export interface Headers {
  header(revision: number): ResponseHeader;
  /** The newest revision that this proxy knows. */
  readonly revision: number;
  /** The highest revision that clients have seen here. It is above `revision` if the cluster went back in time. */
  readonly highestRevision: number;
}

export function failureWith(code: ErrorCode, message: string): Failure {
  return { outcome: ERRORS[code].outcome, code, message };
}
