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
while wait $pid; status=$?; kill -0 $pid 2>&-; do :; done
wait $pid 2>&-; last=$?
[ $last = 127 ] && exit $status; exit $last`;

/** Replaces this process by such a shell, which starts the same command again. That needs Node 22.15. */
export function becomeInitIfFirst(): void {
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
  execve('/bin/sh', ['sh', '-c', script(signals), 'sh', ...command], process.env);
}
