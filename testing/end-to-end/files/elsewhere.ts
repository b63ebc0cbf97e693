/**
 * Starts a process as if in another container or on another host: with its own network, its own mounts, and, for
 * another host, another boot id.
 */
import { spawnSync } from 'node:child_process';
import process from 'node:process';

export interface Elsewhere {
  /** Bind mounts that only this process sees: source and target. */
  readonly mounts?: readonly (readonly [from: string, at: string])[];
  /** A file that replaces the kernel's boot id. */
  readonly bootId?: string;
  /** Default: the caller's. */
  readonly ownNetwork?: boolean;
}

const BOOT_ID = '/proc/sys/kernel/random/boot_id';
const LOOPBACK_UP = ['sh', '-c', 'ip link set lo up && exec "$0" "$@"'];
const MOUNT = ['sh', '-c', 'mount --bind "$0" "$1" && shift && exec "$@"'];

/** A user who is not root needs a user namespace. */
const UNSHARE = [
  'unshare',
  ...(process.getuid?.() === 0 ? [] : ['--user', '--map-root-user']),
  '--mount',
];

/** The command prefix that runs a process there. */
export function launcher({ mounts = [], bootId, ownNetwork = false }: Elsewhere): string[] {
  const all = bootId === undefined ? mounts : [...mounts, [bootId, BOOT_ID] as const];
  return [
    ...UNSHARE,
    ...(ownNetwork ? ['--net', ...LOOPBACK_UP] : []),
    ...all.flatMap(([from, at]) => [...MOUNT, from, at]),
  ];
}

/** Why this machine cannot do it; null if it can. */
export function elsewhereMissing(): string | null {
  const [command = '', ...words] = launcher({ bootId: '/dev/null', ownNetwork: true });
  const tried = spawnSync(command, [...words, 'true'], { encoding: 'utf8' });
  if (tried.status === 0) return null;
  const why = tried.error?.message ?? tried.stderr.trim();
  return `It takes Linux with unshare, ip, and root or user namespaces: ${why}`;
}
