/**
 * Lists the running processes of this host, so that `ProcessTree` can find the descendants of a program. Node has no
 * API for this, so this file reads /proc on Linux and runs `ps` elsewhere.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import process from 'node:process';

export interface ProcessRow {
  readonly pid: number;
  /** The pid together with the start time. Unlike a pid, it is never reused. */
  readonly id: string;
  readonly parent: number;
  /** The id of the process's POSIX session on Linux, and of its process group elsewhere. */
  readonly group: number;
}

/** Returns all processes except zombies, whose state is Z. On Windows the list is empty. */
export function listProcesses(platform = process.platform): ProcessRow[] {
  if (platform === 'win32') return [];
  const rows = platform === 'linux' ? scanProc() : scanWithPs();
  return rows
    .filter(([, state = 'Z']) => !state.startsWith('Z'))
    .map(([pid, , parent, group, ...start]) => ({
      pid: Number(pid),
      id: [pid, ...start].join(' '),
      parent: Number(parent),
      group: Number(group),
    }));
}

/** Whether the process was started with this environment variable. It is always false outside Linux. */
export function hasVariable(pid: number, name: string): boolean {
  return readProc(`${pid}/environ`).includes(`${name}=`);
}

/** The positions of state, ppid, session and starttime among the fields after the name. Source: proc_pid_stat(5). */
const STAT_FIELDS = [0, 1, 3, 19];

/** Returns the same columns as `scanWithPs`, because many containers have no `ps`. */
function scanProc(): (string | undefined)[][] {
  // In a PID namespace without a /proc of its own, the numbers there are not our pids.
  if (!existsSync('/proc/self') || readlinkSync('/proc/self') !== String(process.pid)) return [];
  return readdirSync('/proc').flatMap((pid) => {
    const stat = /^\d+$/.test(pid) ? readProc(`${pid}/stat`) : '';
    // The name stands in parentheses, and may itself contain spaces and parentheses.
    const fields = stat.slice(stat.lastIndexOf(')') + ') '.length).split(' ');
    return stat === '' ? [] : [[pid, ...STAT_FIELDS.map((at) => fields[at])]];
  });
}

function scanWithPs(): string[][] {
  const columns = ['pid', 'stat', 'ppid', 'pgid', 'lstart'].flatMap((name) => ['-o', `${name}=`]);
  // Without `detached`, a Ctrl+C would end `ps` too.
  const options = { encoding: 'utf8', detached: true } as const;
  const lines = execFileSync('/bin/ps', ['-A', ...columns], options).split('\n');
  return lines.map((line) => line.trim().split(/\s+/));
}

/** Returns an empty text if the process has ended, or belongs to another user. */
function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'latin1');
  } catch {
    return '';
  }
}
