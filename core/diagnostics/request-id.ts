/** The id of a request as it may appear in a log. */

/**
 * Session ids from this number on are secrets, and must not be logged. With authentication disabled, sessions have
 * lower ids, which follow from the log entry that opened the session.
 */
export const SECRET_SESSIONS_FROM = 2 ** 52;

/**
 * Formats `session:sequence`, with only the last digits of a secret session. The result is empty for a request without
 * an id.
 */
export function loggedRequestId(session: number, sequence: number): string {
  if (session === 0 || sequence === 0) return '';
  const printable = session < SECRET_SESSIONS_FROM ? session : `...${String(session).slice(-4)}`;
  return `${printable}:${sequence}`;
}
