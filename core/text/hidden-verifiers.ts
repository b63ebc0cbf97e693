/** Keeps the hashes of passwords out of what a node shows of its log and its snapshots. */

/** The quotes within keys, values and names are escaped, so this matches only the member itself. */
const MEMBER = /(?<!\\)("verifier":")([^"\n]{1,60})/g;
/** How much text before a piece `withoutVerifiers` needs, because the piece may begin within a hash. */
export const VERIFIER_CONTEXT_LENGTH = 80;

/** Replaces the hashes by asterisks. The length stays the same. */
export function withoutVerifiers(text: string): string {
  return text.replace(MEMBER, (_, name: string, verifier: string) => {
    return name + '*'.repeat(verifier.length);
  });
}
