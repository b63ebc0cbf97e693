/** The error with which the library's calls reject. Its outcome tells the program whether a retry is safe. */
import type { ErrorCode } from '../../../core/session/frames.js';
import { escapeControl } from '../../../core/text/safe-text.js';

/**
 * After `not-done`, nothing has happened, and the call can be retried. After `refused`, the same call would fail again.
 * After `unknown`, the write may have happened; a retry with `requestId` applies it at most once.
 */
export type FailureOutcome = 'not-done' | 'refused' | 'unknown';

/** The codes of the server, and those of the library itself. */
export type RelevoErrorCode = ErrorCode | 'closed' | 'not-owner' | 'plaintext';

export class RelevoError extends Error {
  override readonly name = 'RelevoError';
  /** A `RelevoErrorCode`. The type is open, because a newer server may have more codes. */
  readonly code: string;
  readonly outcome: FailureOutcome;
  /** The id (`session:sequence`) of a write with an unknown outcome. Valid until its session expires. */
  declare readonly requestId?: string;

  constructor(code: string, outcome: FailureOutcome, message: string, requestId?: string) {
    super(escapeControl(message));
    this.code = code;
    this.outcome = outcome;
    if (requestId !== undefined) this.requestId = requestId;
  }
}

/** @internal */
export const hasCode = (error: unknown, code: string): error is RelevoError =>
  error instanceof RelevoError && error.code === code;
