/**
 * Joins byte arrays. Pure code needs this function in place of Node's `Buffer.concat`, because pure code also runs in a
 * browser. A single part is returned without a copy.
 */
export function concatenate(parts: readonly Uint8Array[]): Uint8Array {
  const only = parts[0];
  if (parts.length === 1 && only !== undefined) return only;
  const joined = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    joined.set(part, at);
    at += part.length;
  }
  return joined;
}
