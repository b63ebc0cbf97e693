/**
 * The contract of `ClientSession`: its configuration, its input events, its ports (the callbacks that do its I/O), and
 * the results of calls. A long answer is a response of several messages, such as a large range or a watch.
 */
import { NO_SESSION } from '#core/api/sessions.js';
import {
  UNANSWERED_WRITES_MAX,
  type Caller,
  type Reply,
  type Request,
  type RequestKind,
  type Welcome,
} from '#core/envelope/frames.js';
import type { Addresses } from './addresses.js';

export interface SessionConfig {
  readonly addresses: Addresses;
  /** The default timeout of a call. */
  readonly timeoutMs: number;
  /**
   * The maximum distance in sequence numbers from the oldest unanswered write to the newest write, as on the server.
   */
  readonly windowMax: number;
  /** How many calls may be pending at once. */
  readonly callsMax: number;
  /** The limits of the exponential backoff between connection attempts, and between retries of a call. */
  readonly retryMsMin: number;
  readonly retryMsMax: number;
  /** How long an idle session lives, unless the server reports its own value. */
  readonly sessionTimeoutMs: number;
  /** The seed of the jitter, so that many clients do not dial at the same time. */
  readonly seed: number;
}

export const SESSION_DEFAULTS: Omit<SessionConfig, 'addresses'> = Object.freeze({
  timeoutMs: 30_000,
  windowMax: UNANSWERED_WRITES_MAX,
  callsMax: 100_000,
  retryMsMin: 50,
  retryMsMax: 500,
  sessionTimeoutMs: 60_000,
  seed: 1,
});

/** Identifies a write in the replicated state. Shown to people as `session:sequence`. */
export interface RequestId {
  readonly session: number;
  readonly sequence: number;
  /** Answers to lower sequence numbers are not needed any more. By default, all answers are needed. */
  readonly lowestAwaited?: number;
}

/** The sequence number of a request without a session (envelope.proto). */
export const NO_SEQUENCE = 0;
export const FIRST_SEQUENCE = 1;

/** This id marks a write that is sent once, without a session. */
export const ONCE: RequestId = Object.freeze({ session: NO_SESSION, sequence: NO_SEQUENCE });

export interface EncodedRequest {
  readonly kind: RequestKind;
  /** The number of the method (core/api/methods.ts). */
  readonly method: number;
  /** The encoded request of that method. */
  readonly payload: Uint8Array;
}

export interface NewCall extends EncodedRequest {
  /** A unique id from the caller. `settle` uses it. */
  readonly callId: number;
  readonly caller?: Caller | undefined;
  /** A resume token from a message of an earlier call. The answer continues after that message. */
  readonly position?: Uint8Array | undefined;
  /** With 0, the call gets the configured timeout. */
  readonly timeoutMs: number;
  /** A read must see at least this revision. 0 accepts any revision. */
  readonly minRevision: number;
  /**
   * The id under which a write of this or another session is retried, or null for a new call. With `ONCE`, the write
   * has no id and no session, so it is never retried.
   */
  readonly requestId: RequestId | null;
  /** If true, the messages of a long answer are passed to `message` as they arrive, and are not kept. */
  readonly streams?: boolean;
  /** If true, the call ends with the first `read-only`, instead of waiting for the cluster to open. */
  readonly failsIfReadOnly?: boolean | undefined;
}

/** The id of a ping on a connection. The ids of calls begin at 1. */
export const PING_ID = 0;

export type LinkEvent =
  | { readonly type: 'connected'; readonly welcome: Welcome }
  /** The origin or the nodes have changed. */
  | { readonly type: 'updated'; readonly welcome: Welcome }
  /** The connection or the dial has ended. `rejected` means a permanent refusal (wrong cluster or protocol). */
  | { readonly type: 'lost'; readonly reason: string; readonly rejected: boolean }
  /** Part of the handshake or of a large message has arrived, which shows that the server is alive. */
  | { readonly type: 'receiving' }
  | { readonly type: 'replies'; readonly replies: readonly Reply[] };

export type SessionEvent =
  /** A timer has fired. The driver must send this by `ClientSession.deadline()`. */
  | { readonly type: 'tick' }
  /** The computer has slept. `now` may not show this, because some monotonic clocks stop during sleep. */
  | { readonly type: 'woke' }
  /** Connects before the first call. A call also connects by itself. */
  | { readonly type: 'connect' }
  /** All calls that the program made in one turn of its event loop, in order. */
  | { readonly type: 'calls'; readonly calls: readonly NewCall[] }
  /** The caller has processed one message for each entry of `callIds`, so those calls may get further messages. */
  | { readonly type: 'taken'; readonly callIds: readonly number[] }
  /** Asks for a message of a watch, even if nothing has changed. */
  | { readonly type: 'ask-progress'; readonly callId: number }
  /** Fails the call now. As after a timeout, a write may still be applied. */
  | { readonly type: 'cancel'; readonly callId: number }
  /** The session ignores the events of a connection that it has hung up. */
  | { readonly type: 'link'; readonly id: number; readonly event: LinkEvent }
  /** Refuses new calls, waits for the pending ones, ends the session and the connection, and calls `closed()`. */
  | { readonly type: 'close' }
  /** Ends only the open watches, as `close` would. */
  | { readonly type: 'end-watches' }
  /** Cancels all pending calls, and closes the connection. */
  | { readonly type: 'abort' };

/** Several connections may be open at once. Each has an id, which is never used again. */
export interface LinkPorts {
  /** Connects. The event `connected` or `lost` follows. */
  dial(id: number, address: string): void;
  /** Closes the connection, or ends the attempt. It is also called after `lost`. */
  hangUp(id: number): void;
  send(id: number, requests: Request[]): void;
}

export interface SessionPorts extends LinkPorts {
  /**
   * A message of a long answer, but not the last one. Number 0 starts the answer, or starts it again: all earlier
   * messages must be discarded. The event `taken` must follow for each message. Without that event, flow control stops
   * the answer after a few messages.
   */
  message?(callId: number, number: number, payload: Uint8Array, position: Uint8Array): void;
  /** Delivers the result of a call, exactly once. */
  settle(callId: number, settlement: Settlement): void;
  /** Called after `close` or `abort`. No other port is called afterwards. */
  closed(): void;
}

/** The final result of a call. As with a promise, a call is "settled" when it has this result. */
export type Settlement =
  | {
      readonly outcome: 'ok';
      /** The encoded response. For a long range it has the last pairs. */
      readonly payload: Uint8Array;
      /**
       * For a long range: the messages before the result, in order, and all of one revision.
       * Each message is empty if it was passed to `message`.
       */
      readonly messages: readonly Uint8Array[];
      /** The id of the node that answered. */
      readonly servedBy: number;
      readonly linearizable: boolean;
      /**
       * True if the request succeeded, but `payload` lacks the pairs that the request read. The pairs are too large, or
       * the request was a retry.
       */
      readonly pairsOmitted: boolean;
      /** The id of a write, or null for a read. */
      readonly requestId: RequestId | null;
    }
  | {
      /** The call did not happen (`not-done`), cannot be done (`refused`), or may have happened (`unknown`). */
      readonly outcome: 'not-done' | 'refused' | 'unknown';
      /** The code of a reply, or `cancelled` or `closed`. */
      readonly code: string;
      readonly message: string;
      /** If the outcome is unknown, the write can be retried under this id. */
      readonly requestId: RequestId | null;
    };
