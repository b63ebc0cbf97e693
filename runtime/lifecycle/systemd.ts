/**
 * Reports the state of this process to systemd (sd_notify(3)): ready, alive, stopping. Node has no Unix datagram
 * sockets, so this file runs `systemd-notify`; the unit needs `NotifyAccess=all`. Does nothing without NOTIFY_SOCKET.
 *
 * To start a program, Node forks, which blocks the event loop for about 30 ms per GiB of memory. So a small shell, the
 * forwarder, runs `systemd-notify`. It sends nothing by itself, so the watchdog still detects a blocked event loop.
 */
import { spawn } from 'node:child_process';
import type { Writable } from 'node:stream';
import type { Environment } from '../config/sources/names.js';

const MICROSECONDS_PER_MS = 1_000;
/**
 * Each line of input has one or two assignments, with a tab between them. The input ends when this process ends.
 * The shell ignores the signals to stop: systemd sends them to the whole unit, and a stopping service still reports.
 */
const FORWARDER = `trap '' HUP INT TERM
while IFS='\t' read -r first second; do systemd-notify --pid=$PPID "$first" \${second:+"$second"}; done`;

export class SystemdNotifier {
  readonly #isEnabled: boolean;
  /** The interval of the watchdog messages. It is 0 if the unit has no watchdog. */
  readonly #intervalMs: number;
  #timer: NodeJS.Timeout | undefined;
  /** The input of the forwarder. It is not writable if the forwarder has ended. */
  #forwarder: Writable | undefined;

  /** Create the notifier before the service loads its data, while a fork is still fast. */
  constructor(environment: Environment) {
    this.#isEnabled = (environment['NOTIFY_SOCKET'] ?? '') !== '';
    const timeoutMs = Number(environment['WATCHDOG_USEC'] ?? 0) / MICROSECONDS_PER_MS;
    const watchesThisProcess = ['', String(process.pid)].includes(
      environment['WATCHDOG_PID'] ?? '',
    );
    // Half of the watchdog's time limit, as sd_watchdog_enabled(3) recommends.
    this.#intervalMs = watchesThisProcess && timeoutMs > 0 ? timeoutMs / 2 : 0;
    if (this.#isEnabled) this.#forwarder = startForwarder();
  }

  /**
   * Reports that the process serves, and starts the watchdog messages. These messages stop if the
   * event loop is blocked.
   */
  ready(status: string): void {
    this.#notify('READY=1', `STATUS=${status}`);
    if (!this.#isEnabled || this.#intervalMs === 0) return;
    this.#timer = setInterval(() => {
      this.#notify('WATCHDOG=1');
    }, this.#intervalMs);
    this.#timer.unref();
  }

  /** Sets the text that `systemctl status` shows. */
  status(text: string): void {
    this.#notify(`STATUS=${text}`);
  }

  /** Reports that the process is stopping. The watchdog stays active, so that it also detects a stop that hangs. */
  stopping(): void {
    this.#notify('STOPPING=1', 'STATUS=stopping');
  }

  /** Stops the watchdog messages. The forwarder sends what it has received, and ends. */
  close(): void {
    clearInterval(this.#timer);
    this.#forwarder?.end();
  }

  #notify(...assignments: [string] | [string, string]): void {
    if (!this.#isEnabled) return;
    if (this.#forwarder?.writable !== true) this.#forwarder = startForwarder();

    const fields = assignments.map((assignment) => assignment.replaceAll(/\s/g, ' '));
    this.#forwarder?.write(`${fields.join('\t')}\n`);
  }
}

/** Returns the input of a new forwarder. Errors are ignored: the service still works, and the next message retries. */
function startForwarder(): Writable | undefined {
  try {
    const shell = spawn('/bin/sh', ['-c', FORWARDER], {
      stdio: ['pipe', 'ignore', 'ignore'],
      env: process.env,
    });
    shell.on('error', () => undefined).unref();
    return shell.stdin.on('error', () => undefined);
  } catch {
    // There is no memory or no file descriptor for it.
    return undefined;
  }
}
