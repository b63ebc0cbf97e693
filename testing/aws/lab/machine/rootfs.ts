/**
 * The root file system that every instance starts from: Debian, built once and kept in the user's cache. Each instance
 * writes into its own overlay, so a fresh root file system costs nothing.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, rmSync, renameSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { must } from './commands.js';

const SUITE = 'bookworm';
const PACKAGES = [
  'systemd',
  'systemd-sysv',
  'dbus',
  'sudo',
  'procps',
  'util-linux',
  'mount',
  'e2fsprogs',
  'iproute2',
  'ca-certificates',
  'curl',
  'cloud-init',
  'libstdc++6',
  'openssh-server',
  'openssh-client',
  'bsdutils',
  // cloud-init depends on this package, under a name that debootstrap can't resolve.
  'python3-cffi-backend',
  // For the host of a team's programs. Their services stay off until a step starts them.
  'nginx',
  'gunicorn',
  'python3-flask',
  'prometheus',
];

/**
 * Built in memory, because dpkg syncs after each file. Then it is copied, without the files that the lab does not need.
 */
const MAKE = `
set -eu
mount -t tmpfs -o size=1500m,mode=755 tmpfs "$WORK"
debootstrap --variant=minbase --include="$PACKAGES" "$SUITE" "$WORK/tree" || {
  tail -n 20 "$WORK/tree/debootstrap/debootstrap.log" >&2
  exit 1
}
rm -rf "$WORK"/tree/var/cache/apt/archives/*.deb "$WORK"/tree/usr/share/doc "$WORK"/tree/usr/share/man
rm -rf "$WORK"/tree/usr/share/locale "$WORK"/tree/var/lib/apt/lists "$WORK"/tree/etc/machine-id
rm "$WORK"/tree/etc/systemd/system/multi-user.target.wants/nginx.service
rm "$WORK"/tree/etc/systemd/system/multi-user.target.wants/prometheus.service
cp -a "$WORK/tree" "$TARGET"
`;

const recipe = createHash('sha256')
  .update(JSON.stringify([SUITE, PACKAGES, MAKE]))
  .digest('hex');

export interface RootFileSystem {
  readonly folder: string;
  /** 0 if it was in the cache. */
  readonly madeInMs: number;
}

/** Rejects if debootstrap fails, for example without access to Debian's archive. */
export async function rootFileSystem(say: (line: string) => void): Promise<RootFileSystem> {
  const cache = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'relevo-lab');
  const folder = join(cache, `${SUITE}-${recipe.slice(0, 12)}`);
  if (existsSync(folder)) return { folder, madeInMs: 0 };
  say(`making the root file system with debootstrap, once: ${folder}`);
  const begun = performance.now();
  mkdirSync(cache, { recursive: true });
  const work = mkdtempSync(join(cache, 'work-'));
  const target = mkdtempSync(join(cache, 'new-'));
  try {
    // A separate mount namespace, so that debootstrap leaves no mounts behind.
    await must('unshare', ['--mount', '--propagation=private', 'sh', '-c', MAKE], {
      env: {
        ...process.env,
        WORK: work,
        TARGET: join(target, 'root'),
        SUITE,
        PACKAGES: PACKAGES.join(','),
      },
    });
    renameSync(join(target, 'root'), folder);
  } finally {
    rmSync(work, { recursive: true, force: true });
    rmSync(target, { recursive: true, force: true });
  }
  return { folder, madeInMs: performance.now() - begun };
}
