/**
 * Diagnoses why a command gets no answer. The library retries until its timeout, so a user with a wrong address or a
 * cluster without a majority would wait long and learn nothing. After a few seconds, this monitor checks the endpoints,
 * and ends the command with the cause if waiting is useless. `run-command.ts` runs every command under it.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { status, type ServiceError } from '@grpc/grpc-js';
import { parseEndpoint } from '../../../../runtime/config/index.js';
import {
  connectionCauses,
  isCutOff,
  mayComeBack,
} from '../../../../runtime/rpc/admin/connection-causes.js';
import { streamEnd } from '../../../../runtime/rpc/transport/stream-end.js';
import { probeCause } from '../../../../runtime/rpc/transport/port-probe.js';
import { RelevoError } from '../../index.js';
import type { CliEnvironment } from '../environment.js';
import { printable } from '../../../../core/text/safe-text.js';
import { ExitCode, Interrupted } from '../exit-code.js';
import type { Settings } from '../settings.js';
import { StatusUnavailable } from './status-client.js';

/**
 * This is longer than a failover, and gives the nodes time to diagnose their connections. The error still comes within
 * 10 s.
 */
const PATIENCE_MS = 5_000;
const CHECK_MS_MAX = 2_000;
const CHECK_PAUSE_MS = 1_000;

/** Monitors one run of one command. */
export class OutageWatch {
  readonly #settings: Settings;
  readonly #cli: CliEnvironment;
  /** Whether the command needs a leader until its end. Others may outlast an outage once they are connected. */
  readonly #isBrief: boolean;
  readonly #command = new AbortController();
  readonly #watching = new AbortController();
  #hasBegun = false;
  #isConnecting = false;
  /** Why the monitor aborted the command, or null if it did not. */
  #cause: string | null = null;

  constructor(settings: Settings, cli: CliEnvironment, isBrief: boolean) {
    this.#settings = settings;
    this.#cli = cli;
    this.#isBrief = isBrief && settings.consistency !== 'stale';
  }

  /** Runs the command. Its signal is aborted with `interrupt`, or if waiting is useless: then it rejects with the cause. */
  async run(
    interrupt: AbortSignal,
    command: (signal: AbortSignal) => Promise<ExitCode>,
  ): Promise<ExitCode> {
    const abort = (): void => this.#command.abort(interrupt.reason);
    if (interrupt.aborted) abort();
    interrupt.addEventListener('abort', abort);
    try {
      const exit = await command(this.#command.signal);
      if (exit === ExitCode.interrupted && this.#cause !== null) throw new Interrupted();
      return exit;
    } catch (error) {
      throw await this.#explained(error);
    } finally {
      interrupt.removeEventListener('abort', abort);
      this.#watching.abort();
    }
  }

  /** Starts the monitoring when the command first connects. Later attempts are ignored. */
  readonly connecting = (attempt: Promise<unknown>): void => {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    this.#isConnecting = true;
    const ended = (): void => {
      this.#isConnecting = false;
    };
    attempt.then(ended, ended);
    this.#watch().catch((error: unknown) => {
      if (!this.#watching.signal.aborted) throw error;
    });
  };

  async #watch(): Promise<void> {
    const { signal } = this.#watching;
    const { timeoutMs, isTimeoutGiven } = this.#settings;
    const firstMs = Math.min(PATIENCE_MS, timeoutMs - CHECK_MS_MAX - CHECK_PAUSE_MS);
    if (firstMs < CHECK_PAUSE_MS) return;
    await pause(firstMs, undefined, { signal });
    while (this.#isConnecting || this.#isBrief) {
      const cause = await this.#check(() => this.#isConnecting);
      signal.throwIfAborted();
      if (cause === null) await pause(CHECK_PAUSE_MS, undefined, { signal });
      else if (isTimeoutGiven || cause.mayPass) {
        this.#cli.stderr.write(`relevo: still waiting: ${printable(cause.text)}\n`);
        return;
      } else {
        this.#cause = cause.text;
        this.#command.abort();
        return;
      }
    }
  }

  /**
   * Returns the outage if it affects all endpoints, and otherwise null. An unreachable endpoint counts only while the
   * command is connecting, because later it may be a proxy that restarts.
   */
  async #check(isConnecting: () => boolean): Promise<Obstacle | null> {
    const causes = await Promise.all(
      this.#settings.endpoints.map(async (endpoint) => {
        const { unreachable, cutOff } = await examine(endpoint, this.#settings, this.#cli);
        if (isConnecting()) return unreachable ?? cutOff;
        return this.#isBrief ? cutOff : null;
      }),
    );
    const found = causes.filter((cause) => cause !== null);
    if (found.length < causes.length) return null;
    const text = [...new Set(found.map((cause) => cause.text))].join('\n');
    return { text, mayPass: found.some(({ mayPass }) => mayPass) };
  }

  /** Replaces the generic error of the command by one that names the cause, if the cause is known. */
  async #explained(error: unknown): Promise<unknown> {
    if (this.#cause === null) {
      if (failureOf(error)?.code !== status.UNAVAILABLE || !this.#hasBegun) return error;
      const cause = await this.#check(() => true);
      return cause === null ? error : new StatusUnavailable(cause.text);
    }
    if (error instanceof Interrupted) return new StatusUnavailable(this.#cause);
    if (!(error instanceof RelevoError) || error.code !== 'cancelled') return error;
    const explained = new RelevoError('no-leader', error.outcome, '', error.requestId);
    // The constructor would escape the line breaks.
    explained.message = this.#cause;
    return explained;
  }
}

interface Obstacle {
  readonly text: string;
  /** True if a restart would look the same. The command then keeps waiting. */
  readonly mayPass: boolean;
}

interface Examined {
  /** Why the endpoint can't be reached. */
  readonly unreachable?: Obstacle;
  /** Why the endpoint cannot reach a majority of the nodes. It is null if it can, or if that is unknown. */
  readonly cutOff: Obstacle | null;
}

async function examine(
  endpoint: string,
  { tls, clusterId }: Settings,
  cli: CliEnvironment,
): Promise<Examined> {
  const { host, port } = parseEndpoint(endpoint) ?? { host: endpoint, port: 0 };
  const probed = probeCause({ kind: 'proxy', host, port, otherPort: null });
  const reader = cli.openStatus([endpoint], tls, clusterId);
  try {
    const view = await reader.read(CHECK_MS_MAX);
    const head = 'the cluster is not available, because too few nodes are connected:';
    const text = [head, ...connectionCauses(view)].join('\n  ');
    return { cutOff: isCutOff(view) ? { text, mayPass: mayComeBack(view) } : null };
  } catch (error) {
    const failure = failureOf(error);
    if (failure === null) return { cutOff: null };
    const end = streamEnd(endpoint, failure);
    // With an open port, these two mean a proxy that is busy, or that has just started.
    const isPassing = failure.code === status.DEADLINE_EXCEEDED || end.refused;
    const text = (await probed)?.text ?? (isPassing ? null : end.message);
    return text === null
      ? { cutOff: null }
      : { unreachable: { text: `cannot connect: ${text}`, mayPass: end.refused }, cutOff: null };
  } finally {
    reader.close();
  }
}

/** Returns the gRPC error that caused a `StatusUnavailable`, or null. */
function failureOf(error: unknown): ServiceError | null {
  const cause = error instanceof StatusUnavailable ? error.cause : null;
  return cause instanceof Error && 'details' in cause ? (cause as ServiceError) : null;
}
