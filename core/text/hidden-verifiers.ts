/**
 * Hides password hashes ("verifiers") when the text of a log or a snapshot is displayed, so that a reader cannot use
 * the hashes to guess passwords offline.
 */

/** The quotes within keys, values and names are escaped, so this matches only the JSON field itself. */
const VERIFIER_FIELD = /(?<!\\)("verifier":")([^"\n]{1,60})/g;
/**
 * An excerpt of a file may begin inside a hash. So pass the excerpt to `withoutVerifiers` together with this many
 * preceding characters.
 */
export const VERIFIER_CONTEXT_LENGTH = 80;

/** Replaces the hashes by asterisks. The length stays the same. */
export function withoutVerifiers(text: string): string {
  return text.replace(VERIFIER_FIELD, (_, name: string, verifier: string) => {
    return name + '*'.repeat(verifier.length);
  });
}
