/** The only error with which the library's calls reject. */
import type { ErrorCode } from '../../../core/session/frames.js';
import { escapeControl } from '../../../core/text/safe-text.js';

/**
 * `not-done`: nothing happened; call again. `refused`: the call can't be carried out as it is. `unknown`: it may have
 * happened; if it is repeated with `requestId`, it happens at most once.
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
