/**
 * The first process of a container inherits each orphan, and must collect its status. Node collects only those of its
 * own children, so zombies would use up the container's pids. A shell collects them all while it waits.
 */
import { accessSync, constants as files } from 'node:fs';
import { constants } from 'node:os';
import process from 'node:process';
import { PASSED_SIGNALS } from './signals.js';

/** Runs its arguments, passes the signals on, and ends with their status. A signal interrupts `wait`. */
const script = (signals: readonly number[]): string => `exec 9<&0
"$@" <&9 9<&- & pid=$!
for signal in ${signals.join(' ')}; do trap "kill -$signal $pid 2>&-" $signal; done
while wait $pid 2>&-; status=$?; kill -0 $pid 2>&-; do :; done
wait $pid 2>&-; last=$?
[ $last = 127 ] && exit $status; exit $last`;

/** A shell drops a variable whose name is no word, and sets some itself. This variable carries those past the shell. */
const CARRIER = 'RELEVO_INIT_VARIABLES';
const SET_BY_SHELL = /^(IFS|OPTIND|OPTERR|PPID|PS\d|(OLD)?PWD|SHLVL|_)$/;
const isAtRisk = (name: string): boolean => !/^[A-Z_]\w*$/i.test(name) || SET_BY_SHELL.test(name);

/** Replaces this process by such a shell, which starts the same command again. That needs Node 22.15. */
export function becomeInitIfFirst(): void {
  Object.assign(process.env, JSON.parse(process.env[CARRIER] ?? '{}'));
  Reflect.deleteProperty(process.env, CARRIER);

  const { execve } = process as { execve?: (file: string, args: string[], env: object) => never };
  if (process.pid !== 1 || execve === undefined) return;
  try {
    // A failed `execve` would abort this process.
    accessSync('/bin/sh', files.X_OK);
  } catch {
    return;
  }
  const signals = PASSED_SIGNALS.map((name) => constants.signals[name]);
  const command = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const pick = (isCarried: boolean): NodeJS.ProcessEnv =>
    Object.fromEntries(
      Object.entries(process.env).filter(([name]) => isAtRisk(name) === isCarried),
    );
  const env = { ...pick(false), [CARRIER]: JSON.stringify(pick(true)) };
  execve('/bin/sh', ['sh', '-c', script(signals), 'sh', ...command], env);
}
