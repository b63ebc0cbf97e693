/**
 * `npm run test:long -- other-kernel`: a node's sync fails on ext4 under the kernel of Debian 13, in QEMU. That kernel
 * loses a later write in place, which the kernel of the host may keep. `guest.ts` is the test itself.
 * Exits with 1 if the node has lost data, and with 77 if the test cannot run.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { Command } from 'commander';
import { build } from 'esbuild';
import { debianKernel, type Kernel } from './kernel.js';

const NOT_RUN = 77;
const MINUTES_MAX = 20;

/** Each program with its Debian package. */
const PROGRAMS = {
  'qemu-system-x86_64': 'qemu-system-x86',
  busybox: 'busybox-static',
  cpio: 'cpio',
  xz: 'xz-utils',
  'mkfs.ext4': 'e2fsprogs',
  'apt-get': 'apt',
};

const INIT = `#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t devtmpfs dev /dev && mount -t proc proc /proc && mount -t sysfs sys /sys
insmod /loop.ko && ifconfig lo up && /bin/node /guest.cjs
poweroff -f
`;

/** Completes the root file system in the current folder, and archives it. The guest runs the host's own Node. */
const ARCHIVE = `
set -euo pipefail
mkdir bin dev proc sys pool disk
cp "$NODE" bin/node
cp "$(command -v busybox)" bin/busybox
cp "$LOOP" loop.ko
{ ldd bin/node bin/busybox 2>/dev/null || true; } | grep -oP '(?<=\\s)/\\S+' | sort -u | xargs cp --dereference --parents -t .
mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 empty-disk 32m >/dev/null
find . | cpio --quiet --create --format=newc >../initrd
`;

const options = new Command('other-kernel')
  .description('Tests a failed sync under the kernel of Debian 13.')
  .option('--package <file>', 'the .tgz to test, instead of this checkout')
  .parse()
  .opts<{ package?: string }>();

process.exitCode = await main();

async function main(): Promise<number> {
  if (process.platform !== 'linux' || process.arch !== 'x64')
    return notRun('it needs Linux on x86');
  const missing = Object.entries(PROGRAMS)
    .filter(([program]) => spawnSync(program, ['--version']).error !== undefined)
    .map(([, debianPackage]) => debianPackage);
  if (missing.length > 0) return notRun(`run: apt-get install ${missing.join(' ')}`);
  let kernel: Kernel;
  try {
    kernel = debianKernel();
  } catch {
    return notRun('the kernel cannot be downloaded. It needs Debian, after apt-get update');
  }

  const folder = mkdtempSync(join(tmpdir(), 'relevo-kernel-'));
  try {
    await makeRootFileSystem(folder, kernel);
    const output = boot(kernel, join(folder, 'initrd'));
    console.log(`${kernel.image}\n${output}`);
    if (output.includes('verdict: the kernel lacks'))
      return notRun('this kernel keeps a write in place, so it proves nothing');
    return output.includes('verdict: passed') ? 0 : 1;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function notRun(reason: string): number {
  console.log(`NOT RUN: ${reason}`);
  return NOT_RUN;
}

async function makeRootFileSystem(folder: string, { loop }: Kernel): Promise<void> {
  const root = join(folder, 'root');
  mkdirSync(root);
  writeFileSync(join(root, 'init'), INIT, { mode: 0o755 });
  await build({
    entryPoints: ['testing/power-cuts/other-kernel/guest.ts'],
    outfile: join(root, 'guest.cjs'),
    bundle: true,
    platform: 'node',
    logLevel: 'error',
  });
  const pack = ['tools/package/pack.js', '--no-types', '--out', folder];
  const file = options.package ?? execFileSync(process.execPath, pack, { encoding: 'utf8' }).trim();
  // The package needs its dependency on gRPC.
  const install = ['install', '--ignore-scripts', '--no-audit', '--silent', resolve(file)];
  execFileSync('npm', [...install, '--prefix', root], { stdio: 'inherit' });
  const env = { ...process.env, NODE: process.execPath, LOOP: loop };
  execFileSync('bash', ['-c', ARCHIVE], { cwd: root, env, stdio: 'inherit' });
}

/** Returns what the machine has printed. It has no network, and needs neither root nor KVM. */
function boot({ image }: Kernel, initrd: string): string {
  const machine = '-accel tcg -cpu max -m 1536 -nic none -display none -serial stdio -no-reboot';
  const settings = 'console=ttyS0 loglevel=1 panic=-1 mitigations=off no_timer_check';
  const { stdout, stderr } = spawnSync(
    'qemu-system-x86_64',
    [...machine.split(' '), '-kernel', image, '-initrd', initrd, '-append', settings],
    { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'], timeout: MINUTES_MAX * 60_000 },
  );
  return stdout + stderr;
}
