/**
 * Diagnoses why a command gets no answer. The library retries until its timeout, so a user with a wrong address or a
 * cluster without a majority would wait long and learn nothing. After a few seconds, this monitor checks the endpoints,
 * and ends the command with the cause if waiting is useless. `run-command.ts` runs every command under this monitor.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import { hasCode, RelevoError } from '#library/index.js';
import type { Connections } from '../connections.js';
import type { CliEnvironment } from '../environment.js';
import { printable } from '#core/text/safe-text.js';
import { ExitCode, Interrupted } from '../exit-code.js';
import type { Launcher } from '../invocation.js';
import type { Settings } from '../settings.js';
import { CHECK_TIMEOUT_MS, findGrpcError, findOutage, type Outage } from './outage-diagnosis.js';
import { StatusUnavailable, WrongCluster } from './status-client.js';

/** The first check waits longer than a failover takes, but the user still gets the error within 10 s. */
const FIRST_CHECK_MS = 5_000;
const CHECK_INTERVAL_MS = 1_000;

export class OutageMonitor {
  readonly #settings: Settings;
  readonly #cli: CliEnvironment;
  readonly #connections: Connections;
  readonly #launcher: Launcher | undefined;
  /** Whether a loss of quorum aborts the command after it has connected. A stale read needs no quorum. */
  readonly #failsFast: boolean;
  readonly #commandAbort = new AbortController();
  readonly #monitorAbort = new AbortController();
  /** The command's first attempt to connect, or null if it has made none. */
  #firstAttempt: Promise<unknown> | null = null;
  /** Why the monitor aborted the command, or null if it did not. */
  #abortReason: Outage | null = null;

  constructor(
    settings: Settings,
    cli: CliEnvironment,
    connections: Connections,
    failsFast: boolean,
    launcher?: Launcher,
  ) {
    this.#settings = settings;
    this.#cli = cli;
    this.#connections = connections;
    this.#launcher = launcher;
    this.#failsFast = failsFast && settings.consistency !== 'stale';
  }

  /** Runs the command. `interrupt` aborts it. An outage aborts it too, and the error then names the cause. */
  async run(
    interrupt: AbortSignal,
    command: (signal: AbortSignal) => Promise<ExitCode>,
  ): Promise<ExitCode> {
    const abort = (): void => this.#commandAbort.abort(interrupt.reason);
    if (interrupt.aborted) abort();
    interrupt.addEventListener('abort', abort);
    try {
      const exit = await command(this.#commandAbort.signal);
      // The command mistook the monitor's abort for Ctrl+C. The `catch` below replaces this error by the cause.
      if (exit === ExitCode.interrupted && this.#abortReason !== null) throw new Interrupted();
      return exit;
    } catch (error) {
      throw await this.#explainError(error);
    } finally {
      interrupt.removeEventListener('abort', abort);
      this.#monitorAbort.abort();
    }
  }

  /** Starts the monitoring when the command first connects. Later attempts are ignored. */
  readonly onConnecting = (attempt: Promise<unknown>): void => {
    if (this.#firstAttempt !== null) return;
    this.#firstAttempt = attempt;
    this.#monitor(attempt).catch((error: unknown) => {
      if (!this.#monitorAbort.signal.aborted) throw error;
    });
  };

  async #monitor(attempt: Promise<unknown>): Promise<void> {
    const { signal } = this.#monitorAbort;
    const { timeoutMs, isTimeoutGiven } = this.#settings;
    // The first check must end before the command times out. A very short timeout leaves no time for a check.
    const firstCheckMs = Math.min(FIRST_CHECK_MS, timeoutMs - CHECK_TIMEOUT_MS - CHECK_INTERVAL_MS);
    if (firstCheckMs < CHECK_INTERVAL_MS) return;
    await pause(firstCheckMs, undefined, { signal });
    while (this.#failsFast || (await isPending(attempt))) {
      const outage = await this.#findOutage();
      // After the command has connected, an unreachable endpoint may be a proxy that restarts.
      const counts =
        (this.#failsFast && outage?.kind === 'no-quorum') || (await isPending(attempt));
      signal.throwIfAborted();
      if (outage === null || !counts) await pause(CHECK_INTERVAL_MS, undefined, { signal });
      else if (isTimeoutGiven || outage.mayBeTransient) {
        // The user chose the timeout, or the outage may end soon. So report the outage once, and let the command wait.
        this.#cli.stderr.write(`relevo: still waiting: ${printable(outage.text)}\n`);
        return;
      } else {
        this.#abortReason = outage;
        this.#commandAbort.abort();
        return;
      }
    }
  }

  async #findOutage(): Promise<Outage | null> {
    const cluster = this.#connections.status(this.#settings);
    return findOutage(cluster, this.#settings, this.#cli, this.#launcher);
  }

  /** Replaces the generic error of the command by an error that names the cause, if the cause is known. */
  async #explainError(error: unknown): Promise<unknown> {
    if (this.#abortReason === null) {
      if (findGrpcError(error)?.code !== status.UNAVAILABLE || this.#firstAttempt === null)
        return error;
      const outage = await this.#findOutage();
      return outage === null ? error : new StatusUnavailable(outage.text);
    }
    const { text, isWrongServer } = this.#abortReason;
    if (isWrongServer === true) return new WrongCluster(text);
    if (error instanceof Interrupted) return new StatusUnavailable(text);
    if (!hasCode(error, 'cancelled')) return error;
    const explained = new RelevoError('no-leader', error.outcome, '', error.requestId);
    // The constructor would escape the line breaks.
    explained.message = text;
    return explained;
  }
}

/** A promise that has settled wins a race against a value. */
function isPending(promise: Promise<unknown>): Promise<boolean> {
  const pending = Symbol();
  return Promise.race([promise, Promise.resolve(pending)]).then(
    (winner) => winner === pending,
    () => false,
  );
}
