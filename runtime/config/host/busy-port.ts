/**
 * Explains why a node or a proxy cannot listen on a port. The system reports only a code such as EADDRINUSE.
 * These messages add the setting to change, and the process that uses the port.
 */
import { readdirSync, readlinkSync } from 'node:fs';
import { StartRefused } from '../../lifecycle/exit.js';
import { formatAddresses, readSystemFile, thisMachine } from './machine.js';

/** The state of a listening socket in /proc/net/tcp. */
const LISTENING = '0A';
const INODE_COLUMN = 9;

/** Explains an error of `listen` as a `StartRefused`. Returns other errors unchanged. */
export function explainListenError(
  error: unknown,
  setting: string,
  host: string,
  port: number,
): Error {
  const text = error instanceof Error ? error.message : String(error);
  const code = /EADDRINUSE|EACCES|EADDRNOTAVAIL/.exec(text)?.[0];
  const address = `${host}:${port} (${setting})`;
  const hostSetting = setting.startsWith('PROXY') ? 'PROXY_HOST' : 'HOST';
  switch (code) {
    case 'EADDRINUSE':
      return new StartRefused(
        `${address} is in use by ${describePortHolder(port)}; stop that process, or set ${setting} to a free port`,
      );
    case 'EACCES':
      return new StartRefused(
        `this user is not allowed to listen on ${address}; set ${setting} to a port above 1023, or grant the permission`,
      );
    case 'EADDRNOTAVAIL':
      return new StartRefused(
        `${host} is not an address of this machine; set ${hostSetting} to one ` +
          `of its addresses (${formatAddresses(thisMachine())}), or to 0.0.0.0 for all`,
      );
    default:
      return error instanceof Error ? error : new Error(text);
  }
}

/**
 * Describes the process that listens on the port: `process 4121 (node dist/x.js)`. This works only on Linux.
 * Otherwise the text names a command that finds the process.
 */
export function describePortHolder(port: number): string {
  if (process.platform === 'win32') return `another process (see: netstat -ano | findstr ${port})`;
  const pid = process.platform === 'linux' ? findListeningProcess(port) : null;
  if (pid === null) return `another process (see: lsof -nP -iTCP:${port} -sTCP:LISTEN)`;
  return `process ${pid} (${readCommandLine(pid)})`;
}

function findListeningProcess(port: number): number | null {
  const socketLinks = new Set(
    ['/proc/net/tcp', '/proc/net/tcp6'].flatMap((table) => findListeningSockets(table, port)),
  );
  if (socketLinks.size === 0) return null;
  const found = listDirectory('/proc').find(
    (entry) =>
      /^\d+$/.test(entry) &&
      listDirectory(`/proc/${entry}/fd`).some((fd) =>
        socketLinks.has(readLink(`/proc/${entry}/fd/${fd}`)),
      ),
  );
  return found === undefined ? null : Number(found);
}

/** Returns the sockets that listen on the port, in the form of the links in /proc/PID/fd. proc(5) lists the columns. */
function findListeningSockets(table: string, port: number): readonly string[] {
  const portSuffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  return readSystemFile(table)
    .split('\n')
    .slice(1)
    .map((line) => line.trim().split(/\s+/))
    .filter(([, address = '', , state]) => address.endsWith(portSuffix) && state === LISTENING)
    .map((columns) => `socket:[${columns[INODE_COLUMN] ?? ''}]`);
}

function readCommandLine(pid: number): string {
  const command = readSystemFile(`/proc/${pid}/cmdline`).split('\0').join(' ').trim();
  return command === '' ? 'unknown command' : command;
}

// The next two functions ignore errors, because a process may belong to another user, or end during the search.

function listDirectory(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}

function readLink(file: string): string {
  try {
    return readlinkSync(file);
  } catch {
    return '';
  }
}
