/** Finds a program and all processes that it has started, and sends them signals. */
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import process from 'node:process';
import { hasVariable, listProcesses, type ProcessRow } from './process-table.js';

/** Create it before the program starts. */
export class ProcessTree {
  /** The name of a variable that the processes inherit, also those that leave their parent and their session. */
  readonly markerVariable = `RELEVO_JOB_${randomBytes(8).toString('hex')}`;
  /** The processes that existed before the program. An id is a pid with a start time, so it is never reused. */
  readonly #earlierProcesses = new Set(listProcesses().map(({ id }) => id));
  /** The ids of the processes that got SIGTERM. A second SIGTERM could interrupt their cleanup. */
  readonly #sentSigterm = new Set<string>();
  #processes: readonly ProcessRow[] = [];
  #programPid: number | undefined;
  #hasExited = false;

  /**
   * The pid of the program, which is also the id of its POSIX session if it has its own. The pid is cleared when the
   * program and that session have ended, because pids are reused.
   */
  get programPid(): number | undefined {
    return this.#programPid;
  }

  onStarted(pid: number | undefined): void {
    this.#programPid = pid;
  }

  onExited(): void {
    this.#hasExited = true;
  }

  /** Returns the processes that run now. */
  scan(): readonly ProcessRow[] {
    // One scan can miss a process that starts another process and then ends.
    if (this.#scanOnce().length === 0) this.#scanOnce();
    return this.#processes;
  }

  sendSigtermOnce(rows: readonly ProcessRow[]): void {
    for (const { id, pid } of rows) {
      if (!this.#sentSigterm.has(id)) sendSignal([pid], 'SIGTERM');
      this.#sentSigterm.add(id);
    }
  }

  #scanOnce(): readonly ProcessRow[] {
    const known = new Set(this.#processes.map(({ id }) => id));
    const rows = listProcesses().filter(({ id }) => !this.#earlierProcesses.has(id));
    const belongsToProgram = ({ pid, group }: ProcessRow): boolean =>
      pid === this.#programPid || group === this.#programPid;
    if (this.#hasExited && !rows.some(belongsToProgram)) this.#programPid = undefined;
    const isMember = (row: ProcessRow): boolean =>
      known.has(row.id) || belongsToProgram(row) || hasVariable(row.pid, this.markerVariable);
    const members = new Set(rows.filter(isMember));
    // This loop also visits the members that it adds.
    for (const { pid } of members) {
      for (const row of rows) if (row.parent === pid) members.add(row);
    }
    this.#processes = [...members];
    return this.#processes;
  }
}

/** Leaves out each process whose parent is in the list, because it may be doing that parent's cleanup. */
export const withoutChildren = (rows: readonly ProcessRow[]): ProcessRow[] =>
  rows.filter(({ parent }) => !rows.some(({ pid }) => pid === parent));

/** A signal would end only the program. If that is `cmd /c`, the real job would then run on. */
export function endTreeOnWindows(pid: number): void {
  const { status } = spawnSync('taskkill', ['/F', '/T', '/PID', String(pid)], { stdio: 'ignore' });
  if (status !== 0) sendSignal([pid], 'SIGTERM');
}

export function sendSignal(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal);
    } catch {
      // The process has ended, or belongs to another user. The caller waits for a process of another user.
    }
  }
}
