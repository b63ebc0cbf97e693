/** Settings of the playground that cannot work, or that work badly, with the reason. */
import type { SimulatedConditions } from '../../../proto/generated/relevo/v1/status.js';
import { ELECTION_HEARTBEATS } from '../../../simulator/playground/index.js';
import { phrase, type Phrase } from '../../../core/events/phrase.js';

export interface Warning {
  /** The playground refuses these settings. */
  readonly isRefused: boolean;
  readonly reason: Phrase;
}

/** Null: the settings are fine. */
export function warningOf(conditions: SimulatedConditions): Warning | null {
  const { linkMs, jitter, loss, heartbeatMs, electionMs } = conditions;
  const least = ELECTION_HEARTBEATS * heartbeatMs;
  if (electionMs < least) {
    const reason = phrase('timeout-too-short', { ms: least, count: ELECTION_HEARTBEATS });
    return { isRefused: true, reason };
  }
  const answerMs = 2 * linkMs * (1 - jitter);
  const warn = (reason: Phrase): Warning => ({ isRefused: false, reason });
  if (answerMs > 2 * electionMs) {
    return warn(phrase('elections-impossible', { ms: answerMs.toFixed(0) }));
  }
  if (2 * linkMs * (1 + jitter) > electionMs) {
    return warn(phrase('elections-unreliable'));
  }
  return loss >= 0.5 ? warn(phrase('elections-slow')) : null;
}
