/** Decides what a client learns when a member refuses its watch. */
import { failure, Outcome, type Reply } from '#core/envelope/frames.js';

/** What a member says about a token. `unknown` means that the member has not answered. */
export type LoginState = 'valid' | 'invalid' | 'unknown';

const INVALID_TOKEN = 'etcdserver: invalid auth token';
const EXPIRED = failure(0, Outcome.refused, 'login-expired', INVALID_TOKEN);
const INTERRUPTED = failure(0, Outcome.refused, 'watch-interrupted', INVALID_TOKEN);
const RETRY = failure(0, Outcome.unknown, 'leader-changed', 'the member does not answer');

/**
 * Returns the result for a watch that has run before, or null for etcd's refusal. After `login-expired`,
 * clients log in and resume.
 */
export function explainRefusedResume(login: LoginState): Reply | null {
  return { valid: null, invalid: EXPIRED, unknown: RETRY }[login];
}

/**
 * Returns the result for a new watch, or null for etcd's refusal. `others` has the answers of the other members.
 * A member forgets its tokens when it restarts. Clients that connect to that member directly lose their streams then,
 * and log in again. So the proxy ends the stream too, unless all members refuse the token.
 */
export function explainRefusedStart(
  login: LoginState,
  others: readonly LoginState[],
): Reply | null {
  if (login === 'unknown') return RETRY;
  return login === 'invalid' && others.includes('valid') ? INTERRUPTED : null;
}
