/**
 * Slow and failing disks: strace attaches to a running process, and changes the results of its writes and syncs.
 * Entries are appended with O_DSYNC, so a write is also a sync.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';

const CALLS = 'pwrite64,pwritev,fdatasync,fsync';
const ATTACHED = /attached/;
const LET_GO_MS_MAX = 10_000;

export type DiskFault =
  | { readonly kind: 'slow'; readonly ms: number }
  /** Only the first call of each thread fails. */
  | { readonly kind: 'fails'; readonly error: 'EIO' | 'ENOSPC' };

/** Resolves when the fault is active, with a function that ends it. Both are harmless if the process has ended. */
export async function injectDiskFault(
  pid: number,
  fault: DiskFault,
  calls = CALLS,
): Promise<() => Promise<void>> {
  const inject =
    fault.kind === 'slow' ? `delay_enter=${fault.ms * 1_000}` : `error=${fault.error}:when=1`;
  const child = spawn(
    'strace',
    [
      '-f',
      '-p',
      String(pid),
      '-o',
      '/dev/null',
      '-e',
      `trace=${calls}`,
      '-e',
      `inject=${calls}:${inject}`,
    ],
    { stdio: ['ignore', 'ignore', 'pipe'] },
  );
  await attached(child);
  return async () => {
    if (child.exitCode !== null || child.signalCode !== null) return;
    const gone = once(child, 'exit');
    child.kill('SIGINT');
    // strace can hang if the process exits while strace detaches. Killing strace releases that process.
    const timer = setTimeout(() => child.kill('SIGKILL'), LET_GO_MS_MAX);
    await gone;
    clearTimeout(timer);
  };
}

async function attached(child: ChildProcess): Promise<void> {
  let said = '';
  await new Promise<void>((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', () => resolve());
    child.stderr?.on('data', (data: Buffer) => {
      said += data.toString();
      if (ATTACHED.test(said)) resolve();
    });
  });
}
