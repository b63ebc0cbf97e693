/** A person acts on the message of a failure, and a program on its outcome. So the two must agree. */
import { reasonOf } from '#core/api/messages.js';
import { check } from '#core/invariants/checks.js';
import type { Settlement } from '#library/session/session.js';

const SAYS_NOT_DONE = /nothing (happened|was changed|was written)|; (try|send it|ask) again/i;
const SAYS_UNKNOWN = /may (or may not )?have (happened|been applied)/i;

export function checkFailureMessage(settlement: Settlement): void {
  if (settlement.outcome === 'ok') return;
  const { outcome, message } = settlement;
  const contradiction = outcome === 'unknown' ? SAYS_NOT_DONE : SAYS_UNKNOWN;
  check(`a message agrees with its outcome (${outcome}: ${message})`, !contradiction.test(message));
  // The library keeps the reason when it changes the outcome.
  check(`a reason leaves the outcome open (${message})`, !SAYS_UNKNOWN.test(reasonOf(message)));
}
