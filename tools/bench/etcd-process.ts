/** A process of etcd. It ends with this process, also if this one is killed. */
import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import process from 'node:process';
import type { Readable, Writable } from 'node:stream';

/**
 * Ends etcd when the standard input is closed. `$0` is a folder to remove then, or empty. The first line of the output is the
 * process id of etcd.
 */
const SCRIPT = '"$@" >&2 & echo $!; cat > /dev/null; kill -9 $!; wait; test -z "$0" || rm -rf "$0"';

export interface EtcdProcessOptions {
  /** The file to which etcd's output is appended. */
  readonly logFile: string;
  /** A folder to remove when etcd has ended. */
  readonly temporary?: string;
}

type Shell = ChildProcessByStdio<Writable, Readable, null>;

export class EtcdProcess {
  readonly pid: number;
  readonly #shell: Shell;

  private constructor(pid: number, shell: Shell) {
    this.pid = pid;
    this.#shell = shell;
  }

  /** `command`: the program and its arguments. Resolves when the process exists. It serves only later. */
  static async start(
    command: readonly string[],
    { logFile, temporary = '' }: EtcdProcessOptions,
  ): Promise<EtcdProcess> {
    const log = openSync(logFile, 'a');
    const shell = spawn('sh', ['-c', SCRIPT, temporary, ...command], {
      stdio: ['pipe', 'pipe', log],
      // So that Ctrl+C reaches only this process.
      detached: true,
    }) as Shell;
    closeSync(log);
    const [line] = (await once(shell.stdout, 'data')) as [Buffer];
    return new EtcdProcess(Number(line.toString()), shell);
  }

  /** It stops running, but its connections stay open. */
  freeze(): void {
    process.kill(this.pid, 'SIGSTOP');
  }

  resume(): void {
    process.kill(this.pid, 'SIGCONT');
  }

  /** With SIGKILL. Resolves when the process has ended. */
  async kill(): Promise<void> {
    if (this.#shell.exitCode !== null) return;
    const gone = once(this.#shell, 'exit');
    this.#shell.stdin.end();
    await gone;
  }
}
