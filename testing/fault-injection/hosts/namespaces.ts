/**
 * Runs this program again in its own network, mount and process namespaces, as their first process.
 * When it ends for any reason, the kernel ends all its children, and removes the networks, filters and mounts.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { run } from './command.js';

const INSIDE = 'HARNESS_INSIDE';
const NAMESPACES = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];

export function isInside(): boolean {
  return process.env[INSIDE] === '1';
}

export function allowsNamespaces(): boolean {
  return spawnSync('unshare', [...NAMESPACES, '--', 'true']).status === 0;
}

/** Resolves with its exit status. */
export async function runInside(): Promise<number> {
  const child = spawn(
    'unshare',
    [...NAMESPACES, '--', process.execPath, ...process.execArgv, ...process.argv.slice(1)],
    {
      // A pipe that ends with this process, however it ends.
      stdio: ['pipe', 'inherit', 'inherit'],
      env: { ...process.env, [INSIDE]: '1' },
      detached: true,
    },
  );
  const end = (): void => {
    child.stdin.end();
  };
  process.on('SIGINT', end);
  process.on('SIGTERM', end);
  const [code] = (await once(child, 'exit')) as [number | null];
  return code ?? 1;
}

/** Call it first inside the namespaces. From then on, this process ends with its parent. */
export async function prepareInside(): Promise<void> {
  process.stdin.on('end', () => process.exit(130));
  process.stdin.on('error', () => process.exit(130));
  process.stdin.resume();
  process.stdin.unref();
  // The names of the networks and the mount points must be private, too.
  await run('mount', ['-t', 'tmpfs', 'harness', '/run']);
  await run('ip', ['link', 'set', 'lo', 'up']);
}
