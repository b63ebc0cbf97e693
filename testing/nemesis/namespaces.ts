/**
 * Runs this very program again in namespaces of its own (network, mounts, processes). There it is the
 * first process: when it ends, whatever way, the kernel ends all that it started, and with the namespaces
 * go networks, rules and mounts. Nothing of it is seen from outside.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { findLibrary } from './arena/wall-clock.js';

const INSIDE = 'NEMESIS_INSIDE';
const NAMESPACES = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];

type Needed = readonly [program: string, debianPackage: string];

const FOR_NETWORKS: readonly Needed[] = [
  ['unshare', 'util-linux'],
  ['nsenter', 'util-linux'],
  ['mount', 'mount'],
  ['ip', 'iproute2'],
];
const FOR_ALL_FAULTS: readonly Needed[] = [
  ['tc', 'iproute2'],
  ['nft', 'nftables'],
  ['strace', 'strace'],
  ['mkfs.ext4', 'e2fsprogs'],
  ['python3', 'python3'],
];

export function isInside(): boolean {
  return process.env[INSIDE] === '1';
}

/** What is missing here for networks of one's own, for people; empty if nothing is. */
export function missingForNetworks(): readonly string[] {
  if (process.platform !== 'linux') return [`it needs Linux; this is ${process.platform}`];
  const found = missingPrograms(FOR_NETWORKS);
  if (process.getuid?.() !== 0) {
    return ['it needs root, for namespaces: run it with sudo', ...found];
  }
  if (found.length > 0) return found;
  const { status } = spawnSync('unshare', [...NAMESPACES, '--', 'true'], { stdio: 'ignore' });
  return status === 0 ? [] : ['this machine allows no namespaces, as in most containers'];
}

/** The same for all faults. */
export function missing(more: readonly Needed[]): readonly string[] {
  const found = [...missingForNetworks(), ...missingPrograms([...FOR_ALL_FAULTS, ...more])];
  if (findLibrary() === null) found.push('libfaketime is missing: apt-get install libfaketime');
  return found;
}

export function missingPrograms(needed: readonly Needed[]): readonly string[] {
  return needed.flatMap(([program, debianPackage]) => {
    const { error } = spawnSync(program, ['--version'], { stdio: 'ignore' });
    if (error === undefined) return [];
    return [`${program} is missing: apt-get install ${debianPackage}`];
  });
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

/** Inside: when the pipe ends, so does everything. */
export function endWithParent(): void {
  process.stdin.on('end', () => process.exit(130));
  process.stdin.on('error', () => process.exit(130));
  process.stdin.resume();
  process.stdin.unref();
}
