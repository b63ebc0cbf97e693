/**
 * The safety rules that make a client's writes happen at most once. Each is a named function, so that the simulator can
 * replace a rule by a mutant, and prove that the checkers notice. Production always uses `SESSION_RULES`.
 */

export interface SessionRules {
  /** A write keeps its sequence number in each retry, because the state machine deduplicates by this number. */
  readonly keepsNumberWhenResent: () => boolean;
  /**
   * Whether the session can still be used, `silentMs` after it was last known to be alive. Otherwise the session may
   * have expired. A write that is sent in an expired session, and loses its connection, would have an unknown outcome.
   */
  readonly outlivesSilence: (silentMs: number, timeoutMs: number) => boolean;
}

export const SESSION_RULES: SessionRules = Object.freeze({
  keepsNumberWhenResent: () => true,
  // Keep-alives are sent after a third of the timeout. The last third is left for the write to arrive.
  outlivesSilence: (silentMs: number, timeoutMs: number) => 3 * silentMs < 2 * timeoutMs,
});
