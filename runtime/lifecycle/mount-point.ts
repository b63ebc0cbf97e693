/** Recognises a single file that is mounted, as by `docker run -v FILE:FILE`. No rename can replace such a file. */
import { closeSync, openSync, readFileSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import process from 'node:process';

/** Opens a file without the right to read it. Node has no name for this flag of Linux. */
const O_PATH = 0o10_000_000;

/** Throws an error with advice if `path`, which must be no symbolic link, is such a file. Only Linux can tell. */
export function refuseMountedFile(path: string): void {
  if (process.platform !== 'linux' || !isMountedFile(path)) return;
  throw new Error('it is a mount point, which cannot be replaced; mount its folder instead');
}

function isMountedFile(path: string): boolean {
  try {
    return statSync(path).isFile() && mountIdOf(path) !== mountIdOf(dirname(path));
  } catch {
    // The file or /proc is missing. The write reports any other problem.
    return false;
  }
}

/** The number of the device would not do, because a bind mount may have the same. Source: proc_pid_fdinfo(5). */
function mountIdOf(path: string): string | undefined {
  const descriptor = openSync(path, O_PATH);
  try {
    return /^mnt_id:.*/m.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, 'latin1'))?.[0];
  } finally {
    closeSync(descriptor);
  }
}
