/**
 * Diagnoses why a command gets no answer. The library retries until its timeout, so a user with a wrong address or a
 * cluster without a majority would wait long and learn nothing. After a few seconds, this monitor checks the endpoints,
 * and ends the command with the cause if waiting is useless. `run-command.ts` runs every command under this monitor.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { status, type ServiceError } from '@grpc/grpc-js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import { parseEndpoint } from '#runtime/config/index.js';
import { connectionCauses, isPartitioned, mayNodeBeRestarting } from './connection-causes.js';
import { streamEnd } from '#runtime/rpc/transport/stream-end.js';
import { probeCause } from '#runtime/rpc/transport/port-probe.js';
import { hasCode, RelevoError } from '#library/index.js';
import type { Connections } from '../connections.js';
import type { CliEnvironment } from '../environment.js';
import { printable } from '#core/text/safe-text.js';
import { ExitCode, Interrupted } from '../exit-code.js';
import type { Launcher } from '../invocation.js';
import type { Settings } from '../settings.js';
import { NoAnswer, StatusUnavailable, WrongCluster } from './status-client.js';

/** The first check waits longer than a failover takes, but the user still gets the error within 10 s. */
const FIRST_CHECK_MS = 5_000;
const CHECK_TIMEOUT_MS = 2_000;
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
  #hasStarted = false;
  #isConnecting = false;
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
    if (this.#hasStarted) return;
    this.#hasStarted = true;
    this.#isConnecting = true;
    const onSettled = (): void => {
      this.#isConnecting = false;
    };
    attempt.then(onSettled, onSettled);
    this.#monitor().catch((error: unknown) => {
      if (!this.#monitorAbort.signal.aborted) throw error;
    });
  };

  async #monitor(): Promise<void> {
    const { signal } = this.#monitorAbort;
    const { timeoutMs, isTimeoutGiven } = this.#settings;
    // The first check must end before the command times out. A very short timeout leaves no time for a check.
    const firstCheckMs = Math.min(FIRST_CHECK_MS, timeoutMs - CHECK_TIMEOUT_MS - CHECK_INTERVAL_MS);
    if (firstCheckMs < CHECK_INTERVAL_MS) return;
    await pause(firstCheckMs, undefined, { signal });
    while (this.#isConnecting || this.#failsFast) {
      const outage = await this.#findOutage(() => this.#isConnecting);
      signal.throwIfAborted();
      if (outage === null) await pause(CHECK_INTERVAL_MS, undefined, { signal });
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

  /**
   * Returns the outage if it affects all endpoints, and otherwise null. An unreachable endpoint counts only while the
   * command is connecting, because later the endpoint may be a proxy that restarts. If the nodes answer in place of the
   * proxies, only their state counts.
   */
  async #findOutage(isConnecting: () => boolean): Promise<Outage | null> {
    const cluster = this.#connections.status(this.#settings);
    const [answer, outage] = await Promise.all([
      cluster.hasChoice
        ? cluster.read(CHECK_TIMEOUT_MS).catch((error: unknown) => error as Error)
        : null,
      this.#diagnoseEndpoints(isConnecting),
    ]);
    if (answer !== null && 'proxyProblem' in answer)
      return isConnecting() || this.#failsFast ? diagnoseQuorum(answer, this.#launcher) : null;

    if (outage === null || !(answer instanceof NoAnswer) || cluster.nodes.length === 0)
      return outage;
    return {
      ...outage,
      text: `${outage.text}
No node answers either: ${cluster.nodes.join(', ')}`,
    };
  }

  async #diagnoseEndpoints(isConnecting: () => boolean): Promise<Outage | null> {
    const diagnoses = await Promise.all(
      this.#settings.endpoints.map(async (endpoint) => {
        const outage = await diagnoseEndpoint(endpoint, this.#settings, this.#cli, this.#launcher);
        const isRelevant = isConnecting() || (this.#failsFast && outage?.kind === 'no-quorum');
        return isRelevant ? outage : null;
      }),
    );
    const outages = diagnoses.filter((outage) => outage !== null);
    if (outages.length < diagnoses.length) return null;
    const text = [...new Set(outages.map((outage) => outage.text))].join('\n');
    return {
      text,
      mayBeTransient: outages.some(({ mayBeTransient }) => mayBeTransient),
      isWrongServer: outages.every(({ isWrongServer }) => isWrongServer === true),
    };
  }

  /** Replaces the generic error of the command by an error that names the cause, if the cause is known. */
  async #explainError(error: unknown): Promise<unknown> {
    if (this.#abortReason === null) {
      if (findGrpcError(error)?.code !== status.UNAVAILABLE || !this.#hasStarted) return error;
      const outage = await this.#findOutage(() => true);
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

interface Outage {
  readonly text: string;
  /** True if a restart would look the same. The command then keeps waiting. */
  readonly mayBeTransient: boolean;
  /** True if the address is wrong, so that the user should not repeat the same command. */
  readonly isWrongServer?: boolean;
}

/** Either this client cannot reach the endpoint, or the endpoint cannot reach a majority of the nodes. */
interface Diagnosis extends Outage {
  readonly kind: 'unreachable' | 'no-quorum';
}

/** Returns null if a majority of the nodes is connected. */
function diagnoseQuorum(view: ClusterView, launcher: Launcher | undefined): Diagnosis | null {
  if (!isPartitioned(view)) return null;
  const heading = 'the cluster is not available, because too few nodes are connected:';
  const text = [heading, ...connectionCauses(view, launcher?.services().all)].join('\n  ');
  return { kind: 'no-quorum', text, mayBeTransient: mayNodeBeRestarting(view) };
}

/** Returns null if the endpoint works, or if the cause is unknown. */
async function diagnoseEndpoint(
  endpoint: string,
  { tls, clusterId }: Settings,
  cli: CliEnvironment,
  launcher: Launcher | undefined,
): Promise<Diagnosis | null> {
  const { host, port } = parseEndpoint(endpoint) ?? { host: endpoint, port: 0 };
  const portProbe = probeCause({ kind: 'proxy', host, port, otherPort: null });
  const reader = cli.openStatus([endpoint], tls, clusterId);
  try {
    return diagnoseQuorum(await reader.read(CHECK_TIMEOUT_MS), launcher);
  } catch (error) {
    if (error instanceof WrongCluster)
      return {
        kind: 'unreachable',
        text: error.message,
        mayBeTransient: false,
        isWrongServer: true,
      };
    const failure = findGrpcError(error);
    if (failure === null) return null;
    const end = streamEnd(endpoint, failure);
    // The TCP probe returns null for an open port. A timeout then means that the proxy is busy, and a refused
    // connection means that the proxy has just started. Neither is an outage.
    const isTransient = failure.code === status.DEADLINE_EXCEEDED || end.refused;
    const { message } = error instanceof NoAnswer ? error : end;
    const text = (await portProbe)?.text ?? (isTransient ? null : message);
    if (text === null) return null;
    return { kind: 'unreachable', text: `cannot connect: ${text}`, mayBeTransient: end.refused };
  } finally {
    reader.close();
  }
}

/** Returns the gRPC error that caused a `StatusUnavailable`, or null. */
function findGrpcError(error: unknown): ServiceError | null {
  const cause = error instanceof StatusUnavailable ? error.cause : null;
  return cause instanceof Error && 'details' in cause ? (cause as ServiceError) : null;
}
