/**
 * Reports the state of this process to systemd (sd_notify(3)): ready, alive, stopping. Node has no Unix datagram
 * sockets, so it runs `systemd-notify`; the unit needs `NotifyAccess=all`. Does nothing without NOTIFY_SOCKET.
 */
import { execFile } from 'node:child_process';
import type { Environment } from '../config/sources/environment.js';

const MICROSECONDS = 1_000;
/** Time limit for one run of `systemd-notify`. */
const NOTIFY_MS_MAX = 5_000;

export class ServiceManager {
  readonly #isAsked: boolean;
  /** The interval of the watchdog messages, ms; 0: no watchdog. */
  readonly #intervalMs: number;
  #timer: NodeJS.Timeout | undefined;

  constructor(environment: Environment) {
    this.#isAsked = (environment['NOTIFY_SOCKET'] ?? '') !== '';
    const timeoutMs = Number(environment['WATCHDOG_USEC'] ?? 0) / MICROSECONDS;
    const isOurs = ['', String(process.pid)].includes(environment['WATCHDOG_PID'] ?? '');
    // Half of the watchdog's time limit, as sd_watchdog_enabled(3) recommends.
    this.#intervalMs = isOurs && timeoutMs > 0 ? timeoutMs / 2 : 0;
  }

  /** Reports that the process serves, and starts the watchdog messages. They stop if the event loop is blocked. */
  ready(status: string): void {
    this.#tell('READY=1', `STATUS=${status}`);
    if (!this.#isAsked || this.#intervalMs === 0) return;
    this.#timer = setInterval(() => {
      this.#tell('WATCHDOG=1');
    }, this.#intervalMs);
    this.#timer.unref();
  }

  /** Sets the text that `systemctl status` shows. */
  status(text: string): void {
    this.#tell(`STATUS=${text}`);
  }

  /** Reports that the process is stopping. The watchdog stays active, so that it also detects a stop that hangs. */
  stopping(): void {
    this.#tell('STOPPING=1', 'STATUS=stopping');
  }

  /** Stops the watchdog messages. */
  close(): void {
    clearInterval(this.#timer);
  }

  #tell(...words: readonly string[]): void {
    if (!this.#isAsked) return;
    // Errors are ignored: systemd then only notices a start or stop late, and the service itself still works.
    const told = [`--pid=${process.pid}`, ...words];
    const options = { timeout: NOTIFY_MS_MAX, env: process.env };
    execFile('systemd-notify', told, options, () => undefined);
  }
}
