/** Errors for a port that can't be opened: they name the setting, the process that uses the port, and the remedy. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { StartRefused } from '../../lifecycle/exit.js';
import { formatAddresses, thisMachine } from './machine.js';

/** The state of a listening socket in /proc/net/tcp. */
const LISTENING = '0A';

/** Explains an error of `listen` as a `StartRefused`. Returns other errors unchanged. */
export function listenError(error: unknown, setting: string, host: string, port: number): Error {
  const text = error instanceof Error ? error.message : String(error);
  const code = /EADDRINUSE|EACCES|EADDRNOTAVAIL|ENOTFOUND/.exec(text)?.[0];
  const address = `${host}:${port} (${setting})`;
  switch (code) {
    case 'EADDRINUSE':
      return new StartRefused(
        `${address} is in use by ${portHolder(port)}; stop that process, or set ${setting} to a free port`,
      );
    case 'EACCES':
      return new StartRefused(
        `this user is not allowed to listen on ${address}; set ${setting} to a port above 1023, or grant the permission`,
      );
    case 'EADDRNOTAVAIL':
    case 'ENOTFOUND':
      return new StartRefused(
        `${host} is not an address of this machine; set ${setting.startsWith('PROXY') ? 'PROXY_HOST' : 'HOST'} to one ` +
          `of its addresses (${formatAddresses(thisMachine())}), or to 0.0.0.0 for all`,
      );
    default:
      return error instanceof Error ? error : new Error(text);
  }
}

/** Names the process, such as `process 4121 (node dist/x.js)`. Only Linux shows it; else a command that finds it. */
export function portHolder(port: number): string {
  if (process.platform === 'win32') return `another process (see: netstat -ano | findstr ${port})`;
  const pid = process.platform === 'linux' ? findListeningProcess(port) : null;
  if (pid === null) return `another process (see: lsof -nP -iTCP:${port} -sTCP:LISTEN)`;
  return `process ${pid} (${readCommandLine(pid)})`;
}

function findListeningProcess(port: number): number | null {
  const inodes = new Set(
    ['/proc/net/tcp', '/proc/net/tcp6'].flatMap((table) => findListeningSockets(table, port)),
  );
  if (inodes.size === 0) return null;
  const found = listDirectory('/proc').find(
    (entry) =>
      /^\d+$/.test(entry) &&
      listDirectory(`/proc/${entry}/fd`).some((fd) =>
        inodes.has(readLink(`/proc/${entry}/fd/${fd}`)),
      ),
  );
  return found === undefined ? null : Number(found);
}

/** The sockets that listen on the port, written as the links in /proc/PID/fd. */
function findListeningSockets(table: string, port: number): readonly string[] {
  const portSuffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  return textOf(table)
    .split('\n')
    .slice(1)
    .map((line) => line.trim().split(/\s+/))
    .filter((columns) => columns[1]?.endsWith(portSuffix) === true && columns[3] === LISTENING)
    .map((columns) => `socket:[${columns[9] ?? ''}]`);
}

function readCommandLine(pid: number): string {
  const command = textOf(`/proc/${pid}/cmdline`).split('\0').join(' ').trim();
  return command === '' ? 'unknown command' : command;
}

// These return nothing on errors: processes of other users are not readable, and processes may end meanwhile.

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

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
