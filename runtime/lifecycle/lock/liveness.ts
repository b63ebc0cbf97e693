/**
 * Finds out whether the holder of a directory lock is alive, so that a node can restart after a crash without waiting.
 *
 * The holder listens on a Unix socket in the directory. The kernel closes the socket even if the process is killed.
 * A path identifies the socket, also across containers. Within one kernel, a refused connection therefore proves that
 * the process is gone. An accepted connection proves that the process exists, even if it is paused.
 */
import { createHash } from 'node:crypto';
import { chmod, statfs } from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { FILE_MODE } from '../../config/index.js';
import { readSystemFile } from '../../config/host/machine.js';

/** Socket paths are limited to 104 to 108 bytes, including the final zero. */
const PATH_BYTES_MAX = 103;
const KERNEL_ID_DIGITS = 32;

/** Returns an id that differs for any two kernels that run at the same time, or null if there is none. */
export function readKernelId(): string | null {
  if (process.platform === 'linux') {
    return readSystemFile('/proc/sys/kernel/random/boot_id').trim() || null;
  }
  // Other systems have no such file, so the host name and the MAC addresses identify the machine.
  const interfaces = Object.values(networkInterfaces()).flatMap((all) => all ?? []);
  const macs = new Set(interfaces.filter(({ internal }) => !internal).map(({ mac }) => mac));
  if (macs.size === 0) return null;
  const text = [hostname(), ...[...macs].sort()].join(' ');
  return createHash('sha256').update(text).digest('hex').slice(0, KERNEL_ID_DIGITS);
}

/**
 * File systems that only one kernel can use at a time, by their numbers in statfs(2): ext4, XFS, Btrfs, ZFS, F2FS
 * and tmpfs. overlayfs is not listed, because two mounts of it can show the same files, but have different sockets.
 */
const LOCAL_FILE_SYSTEMS = [0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0xf2f52010, 0x01021994];

/** Returns false if the type of the file system is unknown. */
export async function isOnLocalDisk(directory: string): Promise<boolean> {
  if (process.platform !== 'linux') return false;
  const fileSystem = await statfs(directory).catch(() => null);
  return fileSystem !== null && LOCAL_FILE_SYSTEMS.includes(fileSystem.type >>> 0);
}

/**
 * Returns null if the path is too long for a socket. On Linux, the `descriptor` of the open directory keeps the path
 * short. Elsewhere, a path from the working directory is short for the usual layout, in which the data is below it.
 * Any path to the socket is safe, because no other file has its random `name`.
 */
export function socketAddress(
  directory: string,
  descriptor: number | null,
  name: string,
): string | null {
  if (process.platform === 'win32') return `\\\\.\\pipe\\relevo-${name}`;
  if (descriptor !== null) return `/proc/self/fd/${descriptor}/${name}`;
  const fits = (address: string): boolean => Buffer.byteLength(address) <= PATH_BYTES_MAX;
  const full = path.join(directory, name);
  if (fits(full)) return full;
  const relative = path.relative(process.cwd(), full);
  return fits(relative) ? relative : null;
}

/**
 * Opens the holder's socket. Returns null if this file system does not support sockets, or if connections to them fail.
 */
export async function listenAt(address: string): Promise<Server | null> {
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.end();
  });
  const isListening = await new Promise<boolean>((resolve) => {
    server.once('error', () => resolve(false));
    server.listen(address, () => resolve(true));
  });
  if (!isListening) return null;
  server.unref();
  // Pipes on Windows, and sockets on some file systems, have no mode.
  await chmod(address, FILE_MODE).catch(() => undefined);
  if ((await probeSocket(address)) === true) return server;
  await closeServer(server);
  return null;
}

export const closeServer = (server: Server): Promise<void> =>
  new Promise((resolve) => {
    server.close(() => resolve());
  });

/** Returns whether a process listens on the socket, or null if the attempt proves neither. */
export function probeSocket(address: string): Promise<boolean | null> {
  return new Promise((resolve) => {
    const socket = connect(address);
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', (error: NodeJS.ErrnoException) => {
      // A pipe of Windows disappears with its process.
      const deadCode = process.platform === 'win32' ? 'ENOENT' : 'ECONNREFUSED';
      resolve(error.code === deadCode ? false : null);
    });
  });
}
