/** Runs this program again in its own mount namespace, so that no mount is left, however the program ends. */
import { spawn } from 'node:child_process';
import process from 'node:process';

const INSIDE = 'RELEVO_OWN_MOUNTS';
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

export const hasOwnMounts = (): boolean => process.env[INSIDE] !== undefined;

/** Resolves with the exit status. Rejects if the namespace can't be created. */
export async function runWithOwnMounts(): Promise<number> {
  const child = spawn(
    'unshare',
    ['--mount', '--propagation', 'private', process.execPath, ...process.argv.slice(1)],
    // A terminal would send its signals to all processes, also to a mount or a writer. Only the program itself must get
    // them.
    { stdio: 'inherit', env: { ...process.env, [INSIDE]: '1' }, detached: true },
  );
  for (const signal of SIGNALS) process.on(signal, () => child.kill(signal));
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (status) => resolve(status ?? 1));
  });
}
