/**
 * An ext4 file system whose sparse image is on a tmpfs, like the disk of a virtual machine. When the tmpfs is full,
 * ext4 still accepts writes, and their syncs fail. The mounts are in a namespace that ends with the test.
 */
import { once } from 'node:events';
import { execa } from 'execa';
import { afterTest, temporaryDirectory } from '../fixture.js';

const MOUNT = 'mount -o loop pool/image disk';
const CREATE = `mkdir pool disk && mount -t tmpfs -o size=66m none pool && truncate -s 64m pool/image &&
  mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 pool/image && fallocate -l 64m pool/image && ${MOUNT}`;

export interface ThinDisk {
  /** The file system is mounted at `disk` in this folder, but only for programs that `launcher` starts. */
  readonly folder: string;
  readonly launcher: readonly string[];
  /** From now on, the blocks that ext4 has not used yet cannot be written. */
  fill(): Promise<unknown>;
  makeRoom(): Promise<unknown>;
  /** Drops the cache, as a reboot does. */
  mountAgain(): Promise<unknown>;
}

export async function thinDisk(): Promise<ThinDisk> {
  const folder = temporaryDirectory();
  const holder = execa('unshare', ['--mount', 'sh', '-c', 'echo && exec cat'], {
    cwd: folder,
    reject: false,
  });
  afterTest(() => holder.kill());
  await once(holder.stdout, 'data');

  const enter = [`--target=${holder.pid}`, '--mount', '--wd'];
  const run = (script: string): Promise<unknown> =>
    execa('nsenter', [...enter, 'sh', '-c', script]);
  await run(CREATE);
  return {
    folder,
    launcher: ['nsenter', ...enter],
    fill: () => run('sync -f disk && fstrim disk && ! cat /dev/zero >pool/filler'),
    makeRoom: () => run('rm pool/filler'),
    mountAgain: () => run(`umount disk && ${MOUNT}`),
  };
}
