/** The error with which the library's calls reject. Its outcome tells the program whether a retry is safe. */
import { reasonOf } from '#core/api/messages.js';
import type { ErrorCode } from '#core/envelope/frames.js';
import { escapeControl } from '#core/text/safe-text.js';

/**
 * After `not-done`, nothing has happened, and the call can be retried. After `refused`, the same call would fail again.
 * After `unknown`, the write may have happened; a retry with `requestId` applies it at most once.
 */
export type FailureOutcome = 'not-done' | 'refused' | 'unknown';

/**
 * The codes of the server, and those of the library itself. [The table of error codes](../docs/errors.md) says
 * what to do about each one.
 *
 * @useDeclaredType
 * @inline
 */
export type RelevoErrorCode = ErrorCode | 'closed' | 'conflict' | 'not-owner' | 'plaintext';

/**
 * The error of a call that has failed. [The table of error codes](../docs/errors.md) says what to do about each
 * code.
 *
 * Every call can fail with `timeout`, with `cancelled` by its signal, or with `closed` after `close`. An outage or an
 * overload adds codes such as `no-leader` and `overloaded`. With authentication, a call can get `not-authenticated`,
 * `login-failed` or `permission-denied`. Reading or writing an empty key gives `empty-key`.
 *
 * @example
 * ```ts
 * import { RelevoError } from 'relevo';
 *
 * try {
 *   await relevo.increment('visits');
 * } catch (error) {
 *   if (!(error instanceof RelevoError) || error.requestId === undefined) throw error;
 *   // This counts once, even if the first attempt succeeded.
 *   await relevo.increment('visits', 1, { requestId: error.requestId });
 * }
 * ```
 */
export class RelevoError extends Error {
  override readonly name = 'RelevoError';
  /** A {@link RelevoErrorCode}. The type is open, because a newer server may have more codes. */
  readonly code: string;
  /** Whether the call may have taken effect, and so whether a retry is safe. */
  readonly outcome: FailureOutcome;
  /** The id of a write with an unknown outcome, for the option `requestId`. Valid until its session expires. */
  declare readonly requestId?: string;

  /** Creates an error, for example to test how your program handles it. */
  constructor(code: string, outcome: FailureOutcome, message: string, requestId?: string) {
    super(escapeControl(message));
    this.code = code;
    this.outcome = outcome;
    if (requestId !== undefined) this.requestId = requestId;
  }

  /**
   * What went wrong. A message has the form `REASON` or `REASON; ADVICE`, also if it comes from a server. Keys, values
   * and names stand in double quotes, and a semicolon in them does not end the reason.
   */
  get reason(): string {
    return reasonOf(this.message);
  }

  /** The rest of the message, which says what to do next. It may be empty. */
  get advice(): string {
    return this.message.slice(this.reason.length + 1).trimStart();
  }
}

/** @internal */
export const hasCode = (error: unknown, code: string): error is RelevoError =>
  error instanceof RelevoError && error.code === code;

/**
 * Turns the outcome `unknown` into `not-done`, for a write that only prepares the caller's operation, such as the grant
 * of a lease. The caller cannot retry such a write. `consequence` says what did not happen. Other errors stay as they
 * are.
 *
 * @internal
 */
export function asNotDone(error: unknown, consequence: string): unknown {
  if (!(error instanceof RelevoError) || error.outcome !== 'unknown') return error;
  // The advice would be a retry with the request id.
  return new RelevoError(error.code, 'not-done', `${consequence}: ${error.reason}`);
}
