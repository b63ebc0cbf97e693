/** The processes of this host that have not ended. */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import process from 'node:process';

export interface ProcessRow {
  readonly pid: number;
  /** The pid with the time of its start, because a pid is used again. */
  readonly id: string;
  readonly parent: number;
  /** Its session on Linux, and its process group elsewhere. */
  readonly group: number;
}

/** Empty on Windows. */
export function processTable(platform = process.platform): ProcessRow[] {
  if (platform === 'win32') return [];
  return (platform === 'linux' ? fromProc() : fromPs())
    .filter(([, state = 'Z']) => !state.startsWith('Z'))
    .map(([pid, , parent, group, ...start]) => ({
      pid: Number(pid),
      id: [pid, ...start].join(' '),
      parent: Number(parent),
      group: Number(group),
    }));
}

/** Whether the process was started with this variable. Only Linux tells. */
export function hasVariable(pid: number, name: string): boolean {
  return readProc(`${pid}/environ`).includes(`${name}=`);
}

/** Many containers have no `ps`. Source: proc_pid_stat(5). */
function fromProc(): (string | undefined)[][] {
  return readdirSync('/proc').flatMap((pid) => {
    const stat = /^\d+$/.test(pid) ? readProc(`${pid}/stat`) : '';
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return stat === '' ? [] : [[pid, fields[0], fields[1], fields[3], fields[19]]];
  });
}

function fromPs(): string[][] {
  const columns = ['pid', 'stat', 'ppid', 'pgid', 'lstart'].flatMap((name) => ['-o', `${name}=`]);
  // Without `detached`, a Ctrl+C would end `ps` too.
  const options = { encoding: 'utf8', detached: true } as const;
  const lines = execFileSync('/bin/ps', ['-A', ...columns], options).split('\n');
  return lines.map((line) => line.trim().split(/\s+/));
}

/** Empty if the process has ended, or belongs to another user. */
function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'latin1');
  } catch {
    return '';
  }
}
