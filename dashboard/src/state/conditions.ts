/**
 * Warns of network and timer settings with which the playground's elections fail. The sliders show the warning while
 * the user moves them, because a cluster without a leader would otherwise look like a bug.
 */
import { phrase, type Phrase } from '#core/events/phrase.js';
import type { SimulatedConditions } from '#proto/generated/relevo/v1/status.js';
import { ELECTION_HEARTBEATS } from '#simulator/playground/index.js';

const HEAVY_LOSS = 0.5;

export interface Warning {
  /** The playground refuses these settings. */
  readonly isRefused: boolean;
  readonly reason: Phrase;
}

/** Returns null if the settings are fine. */
export function checkConditions(conditions: SimulatedConditions): Warning | null {
  const { linkMs, jitter, loss, heartbeatMs, electionMs } = conditions;
  const electionMsMin = ELECTION_HEARTBEATS * heartbeatMs;
  if (electionMs < electionMsMin) {
    const reason = phrase('timeout-too-short', { ms: electionMsMin, count: ELECTION_HEARTBEATS });
    return { isRefused: true, reason };
  }
  const roundTripMsMin = 2 * linkMs * (1 - jitter);
  const warn = (reason: Phrase): Warning => ({ isRefused: false, reason });
  // The random election timeout is at most twice `electionMs`. No vote arrives in time if a round trip takes longer.
  if (roundTripMsMin > 2 * electionMs) {
    return warn(phrase('elections-impossible', { ms: roundTripMsMin.toFixed(0) }));
  }
  if (2 * linkMs * (1 + jitter) > electionMs) {
    return warn(phrase('elections-unreliable'));
  }
  return loss >= HEAVY_LOSS ? warn(phrase('elections-slow')) : null;
}
