/** The signals that a command catches while it supervises a program. */
import { closeSync, openSync } from 'node:fs';
import { constants } from 'node:os';
import process from 'node:process';
import { isatty } from 'node:tty';

type Signal = NodeJS.Signals;

const toSignals = (names: string): Signal[] =>
  names
    .split(' ')
    .map((name) => `SIG${name}` as Signal)
    .filter((name) => name in constants.signals);

/** Whether this process was started at a terminal. */
export const HAS_TERMINAL = [0, 1, 2].some(isatty);

export const STOP_SIGNALS = toSignals('INT TERM QUIT');
/** A terminal sends these to all processes in its foreground. */
export const TERMINAL_SIGNALS = toSignals('INT QUIT WINCH');
export const SUSPENDING_SIGNALS = toSignals('TSTP TTIN TTOU');
/** The signals that end a process, and that Node can catch safely, except for those of a terminal: INT and HUP. */
export const FATAL_SIGNALS = toSignals(
  'QUIT TERM USR1 USR2 ALRM VTALRM PROF XCPU IO PWR STKFLT SYS TRAP ABRT',
);
export const CAUGHT_SIGNALS = [
  ...FATAL_SIGNALS,
  ...SUSPENDING_SIGNALS,
  ...toSignals('INT HUP WINCH URG CONT'),
];
/** At a terminal, the suspending signals keep their meaning. Node's profiler uses SIGPROF. */
export const PASSED_SIGNALS = CAUGHT_SIGNALS.filter(
  (name) => name !== 'SIGPROF' && !(HAS_TERMINAL && SUSPENDING_SIGNALS.includes(name)),
);

const HAD_CONTROLLING_TERMINAL = hasControllingTerminal();

/** Whether the terminal of our session has ended. That explains a SIGHUP. */
export const hasHungUp = (): boolean => HAD_CONTROLLING_TERMINAL && !hasControllingTerminal();

function hasControllingTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r'));
    return true;
  } catch {
    return false;
  }
}

/** Makes `listener` the only one for these signals. Returns a function that restores the earlier listeners. */
export function takeSignals(listener: (signal: Signal) => void): () => void {
  const earlier = PASSED_SIGNALS.map((name) => [name, process.rawListeners(name)] as const);
  // A moment without any listener would let the signal end this process.
  for (const [name, others] of earlier) {
    process.on(name, listener);
    for (const other of others) process.off(name, other as () => void);
  }
  return () => {
    for (const [name, others] of earlier) {
      for (const other of others) process.on(name, other as () => void);
      process.off(name, listener);
    }
  };
}
