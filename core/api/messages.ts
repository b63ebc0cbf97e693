/**
 * The message of a failure is `REASON` or `REASON; ADVICE`. Only the advice says whether the request has happened. So
 * code that changes an outcome keeps the reason, and replaces the advice. Otherwise:
 *
 * 1. An increment is applied, and its answer is lost.
 * 2. Its retry fails with "no leader was found in time; nothing happened: try again".
 * 3. The outcome becomes `unknown`, but a person follows the text, and counts twice.
 *
 * The server's own advice is lost. etcd's texts stay as they are, because its clients compare them.
 */

/** Matches a whole JSON string, or a semicolon outside of one. So put a user's text into a reason with `quoteText`. */
const STRING_OR_SEMICOLON = /"[^"\\]*(?:\\.[^"\\]*)*"|;/g;

/** The advice of `not-authenticated`, for a user of the library. The command replaces it with its own advice. */
export const LOGIN_ADVICE = 'connect with the option `user`';

export function reasonOf(message: string): string {
  const separator = [...message.matchAll(STRING_OR_SEMICOLON)].find(([found]) => found === ';');
  return message.slice(0, separator?.index);
}

/** Returns the message for a failed attempt of a write, whose outcome is unknown because of an earlier attempt. */
export function restateAsUnknown({ code, message }: { code: string; message: string }): string {
  const remedy =
    code === 'session-expired'
      ? 'read the keys before you write again'
      : 'repeat it only under its request id';
  return `${reasonOf(message).replace(/\.$/, '')}; an earlier attempt may have happened: ${remedy}`;
}
