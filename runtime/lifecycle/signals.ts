/** The signals that stop our programs: Ctrl+C, SIGTERM, and the end of the terminal. */
import { spawnSync } from 'node:child_process';
import { closeSync } from 'node:fs';
import { constants } from 'node:os';
import process from 'node:process';
import { isatty } from 'node:tty';

/**
 * A signal within this time after the previous one is a duplicate. A person needs longer to decide on a second Ctrl+C.
 */
const DUPLICATE_WINDOW_MS = 500;
const LOGGER_TIMEOUT_MS = 1_000;
/** The exit status that a shell reports after SIGTERM. */
export const TERMINATED_STATUS = 143;
const SIGNAL_STATUS_BASE = 128;

/** The exit status that a shell reports for a program that has died of this signal. */
export const exitCodeForSignal = (signal: NodeJS.Signals): number =>
  SIGNAL_STATUS_BASE + constants.signals[signal];

const fatalSignals = new Set<NodeJS.Signals>();

/**
 * Lets `exitProcess` die of this signal instead of exiting with its status. Only then does a shell end its script after
 * Ctrl+C, and systemd see an orderly stop.
 */
export function dieOfSignalAtExit(signal: NodeJS.Signals): void {
  if (process.platform !== 'win32') fatalSignals.add(signal);
}

/** The first process of a container can't die of its own signal, so it exits with the status. */
export function exitProcess(status: number): never {
  const signal = [...fatalSignals].find((each) => exitCodeForSignal(each) === status);
  // This listener is the last one, so the others still run.
  if (signal !== undefined)
    process.once('exit', () => process.removeAllListeners(signal).kill(process.pid, signal));
  process.exit(status);
}

/**
 * Calls `listener` for each of these signals, except for duplicates. Where `sh` is bash, as on macOS and Fedora,
 * a program under `npm run` receives each Ctrl+C twice: from the terminal, and from npm.
 */
export function onSignals(
  names: readonly NodeJS.Signals[],
  listener: (name: NodeJS.Signals) => void,
): void {
  let lastAt = -Infinity;
  for (const name of names) {
    process.on(name, () => {
      if (performance.now() - lastAt < DUPLICATE_WINDOW_MS) return;
      lastAt = performance.now();
      listener(name);
    });
  }
}

/**
 * Makes the end of the terminal (SIGHUP) act as SIGTERM if the program writes to that terminal,
 * and ignores the signal otherwise. `nohup` alone is not enough, because Node resets an ignored signal.
 * The reason for the stop also goes to the system's log.
 */
export function handleHangup(writesToTerminal: boolean): void {
  // At its exit, Node 20 restores the modes of its terminals, and aborts if one has ended.
  const terminals = [0, 1, 2].filter(isatty);
  process.on('exit', () => {
    for (const descriptor of terminals) if (!isatty(descriptor)) closeSync(descriptor);
  });
  // This also ignores the second SIGHUP: the shell sends one, and so does the kernel.
  process.on('SIGHUP', () => undefined);
  if (!writesToTerminal) return;
  process.once('SIGHUP', () => {
    const why = `${process.argv[1]} (pid ${process.pid}) stops, because its terminal has ended; to keep it running, start it with nohup`;
    console.error(why);
    const writeSystemLog = () =>
      spawnSync('logger', ['-t', 'relevo', why], { timeout: LOGGER_TIMEOUT_MS });
    // The second SIGHUP can end `logger`.
    if (writeSystemLog().signal === 'SIGHUP') writeSystemLog();
    if (!process.emit('SIGTERM', 'SIGTERM')) process.exit(TERMINATED_STATUS);
  });
}
