/**
 * The interface of the state machines that serve one call of etcd's API, such as a watch stream or a lock. A machine
 * stands between one client and the back end. It gets events and calls *ports* (output callbacks), so that the proxy's
 * process (../process/api/running-call.ts) and the simulator can both run it. All messages are encoded.
 */
import { ERRORS, type ErrorCode } from '#core/api/errors.js';
import type { Method } from '#core/api/methods.js';
import type { ResponseHeader } from '#proto/generated/messages.js';

export interface Failure {
  readonly outcome: 'not-done' | 'refused' | 'unknown';
  readonly code: string;
  /** The text that a client gets. */
  readonly message: string;
}

/** How a request to the back end has ended. */
export type Result = { readonly outcome: 'ok'; readonly payload: Uint8Array } | Failure;

export type CallEvent =
  /** A request of the client. A call without a stream of requests has exactly one request. */
  | { readonly type: 'request'; readonly message: Uint8Array }
  /** The client sends no further request. It still reads. */
  | { readonly type: 'requests-ended' }
  /** The output buffer has room again, after `write` has returned false. */
  | { readonly type: 'drained' }
  /** The machine's `deadline` may have come. */
  | { readonly type: 'tick' }
  /** The proxy stops soon. Only watch streams get this event, and end within a second. */
  | { readonly type: 'stopping' }
  /** The client is gone, or its deadline has passed. The results of detached requests (see `send`) still follow. */
  | { readonly type: 'cancelled' }
  /** A message of a watch at the back end. Only a few more messages follow until `acknowledge`. */
  | {
      readonly type: 'message';
      readonly id: number;
      readonly payload: Uint8Array;
      readonly position?: Uint8Array;
    }
  | { readonly type: 'result'; readonly id: number; readonly result: Result };

/** A machine's outputs. They never call back synchronously. The machine chooses a new `id` for each request. */
export interface CallPorts {
  /**
   * Sends one response, which is the concatenation of `parts`. Returns false if the output is full: wait for `drained`.
   */
  write(parts: readonly Uint8Array[]): boolean;
  /** Ends the call, with success if `failure` is null. Cancels its watches, and all but its detached requests. */
  end(failure: Failure | null): void;
  /**
   * Sends a request to the back end, with the rights of the client. A *detached* request does not end with the call or
   * its deadline, so the machine learns its result in any case.
   */
  send(id: number, method: Method, request: Uint8Array, isDetached: boolean): void;
  /**
   * Begins a watch at the back end. `position` is an encoded `Position`, which says what the watch has already seen.
   * Messages and result are those of REQUEST_KIND_WATCH (envelope.proto).
   */
  watch(id: number, request: Uint8Array, position?: Uint8Array): void;
  /** Acknowledges one message of a watch, so that the watch may send another message. */
  acknowledge(id: number): void;
  /** Asks the watch for a message, even if nothing has changed. */
  askProgress(id: number): void;
  /** Ends a watch. Events that still come for it must be ignored. */
  cancel(id: number): void;
}

export interface CallMachine {
  /**
   * Handles one event. `now` is in milliseconds, from any monotonic clock. Throws a `MalformedMessage` for a request
   * that can't be decoded. The event `cancelled` must then follow.
   */
  handle(event: CallEvent, now: number): void;
  /** While this is false, further requests must wait. */
  readonly acceptsRequests: boolean;
  /** When the event `tick` is due, in the time of `now`. If it is absent or Infinity, no tick is needed. */
  readonly deadline?: number;
  /** See core/invariants/checks.ts. `watchIds` are the watches that the machine has begun, and not cancelled. */
  checkInvariants?(watchIds: Iterable<number>): void;
  /** Only for a call that has not ended. */
  checkAtRest?(): void;
}

/** The source of response headers and of the cluster's revision. */
export interface Headers {
  /** Builds the header for a response that the proxy makes itself. */
  header(revision: number): ResponseHeader;
  /** The newest revision that this proxy knows. */
  readonly revision: number;
  /** The highest revision that clients have seen here. It may be above `revision` after a restore. */
  readonly highestRevisionEver: number;
}

/** Creates a failure with the outcome that the table of errors has for this code. */
export function createFailure(code: ErrorCode, message: string): Failure {
  return { outcome: ERRORS[code].outcome, code, message };
}

/** How the back end for etcd reads one page of a long range. */
export interface PageOptions {
  /**
   * The likely size of the page, or 0 for the first page. The read waits for this memory first, so that the page is not
   * fetched in vain.
   */
  readonly expectedBytes: number;
  /** Whether a retry could ask for fewer pairs. The read then fails if the page is far too large. */
  readonly canShrink: boolean;
  readonly isForLeader: boolean;
}
