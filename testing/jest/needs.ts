/** Tests that need more than Node. */

/**
 * Returns `describe`. If this machine lacks `what`, the tests of the block are skipped. The reporter then names them, and in CI the
 * run fails.
 */
export function needs(what: string, isThere: boolean): (title: string, body: () => void) => void {
  const block = isThere ? describe : describe.skip;
  return (title, body) => block(isThere ? title : `${title} (needs ${what})`, body);
}
