/**
 * Reports the state of this process to systemd (sd_notify(3)): ready, alive, stopping. Node has no Unix datagram
 * sockets, so this file runs `systemd-notify`; the unit needs `NotifyAccess=all`. Does nothing without NOTIFY_SOCKET.
 */
import { execFile } from 'node:child_process';
import type { Environment } from '../config/sources/names.js';

const MICROSECONDS_PER_MS = 1_000;
const NOTIFY_MS_MAX = 5_000;

export class SystemdNotifier {
  readonly #isEnabled: boolean;
  /** The interval of the watchdog messages. It is 0 if the unit has no watchdog. */
  readonly #intervalMs: number;
  #timer: NodeJS.Timeout | undefined;

  constructor(environment: Environment) {
    this.#isEnabled = (environment['NOTIFY_SOCKET'] ?? '') !== '';
    const timeoutMs = Number(environment['WATCHDOG_USEC'] ?? 0) / MICROSECONDS_PER_MS;
    const watchesThisProcess = ['', String(process.pid)].includes(
      environment['WATCHDOG_PID'] ?? '',
    );
    // Half of the watchdog's time limit, as sd_watchdog_enabled(3) recommends.
    this.#intervalMs = watchesThisProcess && timeoutMs > 0 ? timeoutMs / 2 : 0;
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

  /** Stops the watchdog messages. */
  close(): void {
    clearInterval(this.#timer);
  }

  #notify(...assignments: readonly string[]): void {
    if (!this.#isEnabled) return;
    // Errors are ignored: systemd then only notices a start or stop late, and the service itself still works.
    const args = [`--pid=${process.pid}`, ...assignments];
    const options = { timeout: NOTIFY_MS_MAX, env: process.env };
    execFile('systemd-notify', args, options, () => undefined);
  }
}
