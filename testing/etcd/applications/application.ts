/** What the test needs of a program that uses etcd. */
import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import process from 'node:process';

/** Both methods reject if the program reports an error, or gives a wrong result. */
export interface Application {
  readonly name: string;
  /** Its keys begin with this. */
  readonly prefix: string;
  /** Writes something, and reads it again. */
  round(count: number): Promise<void>;
  /** The last check, after this many rounds. */
  finish?(rounds: number): Promise<void>;
}

/**
 * Starts a process that is killed when this one ends. Its errors go to the file `log`, and so does its
 * output unless `isPiped`.
 */
export function startProcess(
  command: string,
  options: readonly string[],
  log: string,
  isPiped = false,
): ChildProcess {
  const file = openSync(log, 'w');
  const stdio = isPiped ? (['pipe', 'pipe', file] as const) : (['ignore', file, file] as const);
  const child = spawn(command, options, { stdio: [...stdio] });
  closeSync(file);
  process.prependListener('exit', () => child.kill('SIGKILL'));
  return child;
}
