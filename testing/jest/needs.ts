/** Tests that need more than Node. */

/**
 * Returns `describe`. If this machine lacks `what`, the tests of the block are skipped. The reporter then names them, and in CI the
 * run fails.
 */
export function needs(what: string, isThere: boolean): (title: string, body: () => void) => void {
  const block = isThere ? describe : describe.skip;
  return (title, body) => block(isThere ? title : `${title} (needs ${what})`, body);
}

/** Windows has no file modes, no SIGSTOP and no `sh`, and does not replace a file that is open. */
export const IS_POSIX = process.platform !== 'win32';

/** Like `test`, but not on Windows. */
export const posixTest = IS_POSIX ? test : test.skip;
