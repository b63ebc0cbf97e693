/** Tests that need more than Node. */
import { spawnSync } from 'node:child_process';

/**
 * Returns `describe`. If this machine lacks `what`, the tests of the block are skipped with a warning.
 * In CI the run then fails.
 */
export function needs(what: string, isThere: boolean): (title: string, body: () => void) => void {
  if (isThere) return describe;
  return (title, body) => {
    process.stderr.write(`NOT RUN: ${title} (needs ${what})\n`);
    describe.skip(title, body);
  };
}

/** Whether `sh` finds this program. `npm test` must pass with only `node`, `npm` and `sh` on the PATH. */
export function hasProgram(name: string): boolean {
  return IS_POSIX && spawnSync('sh', ['-c', 'command -v "$0"', name]).status === 0;
}

/** Windows has no file modes, no SIGSTOP and no `sh`, and does not replace a file that is open. */
export const IS_POSIX = process.platform !== 'win32';

/** Like `test`, but not on Windows. */
export const posixTest = IS_POSIX ? test : test.skip;
