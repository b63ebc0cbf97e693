/**
 * An invocation is one run of a command. It gives the command its settings, connections and output, and applies the
 * global options (timeout, user, base64) to the requests, so that no command handles these options itself.
 */
import type {
  HashKeysRequest,
  HashKeysResponse,
  MemberList,
} from '#proto/generated/relevo/v1/admin.js';
import { Progress } from '#services/backup/progress.js';
import type { Source } from '#services/backup/source.js';
import { RelevoError } from '#library/index.js';
import type {
  CallOptions,
  ReadOptions,
  RelevoClient,
  Transfer,
  WriteOptions,
} from '#library/index.js';
import { parseBytes } from './output/bytes.js';
import type { ClusterReport, ClusterStatus } from './cluster/cluster-status.js';
import { AdminRefused } from './cluster/status-client.js';
import { reportedServices, type Services } from './cluster/services.js';
import type { Connections } from './connections.js';
import { Interrupted, PreconditionFailed, type ExitCode } from './exit-code.js';
import { readInput, SIZE_LIMITS } from './input-limits.js';
import { Printer } from './output/printer.js';
import { ProxyWarning } from './output/proxy-warning.js';
import type { Settings } from './settings.js';
import type { CliEnvironment } from './environment.js';

/** As the target of a leadership transfer, this id lets the leader choose its successor. */
export const ANY_NODE = 0;

export type LauncherAction =
  | 'kill'
  | 'stop'
  | 'start'
  | 'restart'
  | 'pause'
  | 'resume'
  | 'isolate'
  | 'cut'
  | 'heal'
  | 'campaign'
  | 'add-node'
  | 'remove-node'
  | 'logs';

/** Only `logs` has options. */
export interface ActionOptions {
  readonly lines?: number;
  readonly follow?: true;
}

/**
 * What `npm start` adds to the command line: a launcher owns the processes of its cluster. A launcher adds no commands.
 * Without a launcher, the commands in `commands/processes.ts` say what to do instead.
 */
export interface Launcher {
  /** Returns the processes as they are now. This works without a proxy. */
  services(): Services;
  /** `words` name the processes, as the user has typed them. */
  run(
    action: LauncherAction,
    invocation: Invocation,
    words: readonly string[],
    options: ActionOptions,
  ): Promise<ExitCode>;
}

export class Invocation implements Source {
  readonly settings: Settings;
  readonly cli: CliEnvironment;
  readonly launcher: Launcher | undefined;
  readonly print: Printer;
  /** The signal is aborted at Ctrl+C, or when `OutageMonitor` finds that the cluster is unavailable. */
  readonly signal: AbortSignal;
  /** When this invocation began, by `cli.now()`. */
  readonly startedMs: number;
  readonly proxyWarning: ProxyWarning;
  readonly #connections: Connections;
  /** Passes each attempt to connect or to read the status to the outage monitor. */
  readonly #onConnecting: (attempt: Promise<unknown>) => void;

  constructor(
    settings: Settings,
    cli: CliEnvironment,
    connections: Connections,
    signal: AbortSignal,
    launcher?: Launcher,
    onConnecting: (attempt: Promise<unknown>) => void = () => undefined,
    proxyWarning = new ProxyWarning(cli.stderr),
  ) {
    this.settings = settings;
    this.cli = cli;
    this.launcher = launcher;
    this.print = new Printer(settings.format, cli);
    this.signal = signal;
    this.startedMs = cli.now();
    this.proxyWarning = proxyWarning;
    this.#connections = connections;
    this.#onConnecting = onConnecting;
  }

  /** Returns a copy of this invocation that `signal` also interrupts. */
  until(signal: AbortSignal): Invocation {
    const either = AbortSignal.any([this.signal, signal]);
    return new Invocation(
      this.settings,
      this.cli,
      this.#connections,
      either,
      this.launcher,
      this.#onConnecting,
      this.proxyWarning,
    );
  }

  /** Returns the library's client, and connects on first use. */
  async client(): Promise<RelevoClient> {
    const client = await this.#reportAttempt(this.#connections.client(this.settings, this.signal));
    this.proxyWarning.check(client);
    const { user, endpoints } = this.settings;
    if (user !== null && client.token !== undefined) this.cli.onLogin?.(user, endpoints);
    return client;
  }

  /** Closes the connections, for a command that runs on without them. */
  disconnect(): Promise<void> {
    return this.#connections.close();
  }

  /** Reads the state of every node, as the answering proxy or node knows it. The timeout applies to each endpoint. */
  async status(timeoutMs = this.settings.timeoutMs): Promise<ClusterReport> {
    const report = await this.#reportAttempt(this.#callAdmin((admin) => admin.read(timeoutMs)));
    this.proxyWarning.report(report.proxyProblem);
    return report;
  }

  /** Lists the processes of the launcher, or else the nodes that the cluster reports. */
  async services(timeoutMs?: number): Promise<Services> {
    return this.launcher?.services() ?? reportedServices(await this.status(timeoutMs));
  }

  /**
   * Transfers the leadership to the node with this id, or to `ANY_NODE`. With `from`, nothing happens unless the node
   * `from` leads.
   */
  async transfer(to: number, from?: number): Promise<Transfer> {
    const { cluster } = await this.client();
    return cluster.transfer(to, this.callOptions(), from).catch((error: unknown) => {
      const isRefusal = error instanceof RelevoError && error.outcome === 'refused';
      throw isRefusal ? new AdminRefused(error.message) : error;
    });
  }

  async members(): Promise<MemberList> {
    // The status shows who can be asked.
    if (this.#connections.status(this.settings).hasChoice) await this.status();
    const list = this.#callAdmin((admin, timeoutMs) =>
      admin.members(timeoutMs).catch(async (error: unknown) => {
        // Only etcd asks for a login here. The first attempt has no token, because a login needs a leader.
        if (!(error instanceof AdminRefused) || this.settings.user === null) throw error;
        return admin.members(timeoutMs, await this.token());
      }),
    );
    return this.#reportAttempt(list);
  }

  hashKeys(request: HashKeysRequest, timeoutMs: number): Promise<HashKeysResponse> {
    return this.#callAdmin(async (admin) => admin.hashKeys(request, timeoutMs, await this.token()));
  }

  /** Returns a valid auth token, or undefined if the settings name no user. */
  async token(): Promise<string | undefined> {
    if (this.settings.user === null) return undefined;
    const client = await this.client();
    // At the prompt, the token may have expired. This call is made only because it renews such a token.
    await client.auth.status();
    return client.token;
  }

  /** Returns whether the person at the terminal answers yes, and prints a note if not. Throws Interrupted at Ctrl+C. */
  async confirm(question: string): Promise<boolean> {
    const answer = await this.cli.ask?.(`${question} [y/N] `, this.signal);
    if (this.signal.aborted) throw new Interrupted();
    const isYes = /^\s*y(es)?\s*$/i.test(answer ?? '');
    if (!isYes) this.print.note('Nothing was changed.');
    return isYes;
  }

  progress(): Progress {
    const { cli, print } = this;
    const isWatched = cli.stderr.isTerminal && !print.isJson;
    return new Progress(print.note.bind(print), cli.now.bind(cli), isWatched);
  }

  async flush(): Promise<void> {
    await this.cli.stdout.flush?.();
  }

  callOptions(): CallOptions {
    return { timeoutMs: this.settings.timeoutMs, signal: this.signal };
  }

  readOptions(): CallOptions & Pick<ReadOptions, 'consistency'> {
    return { ...this.callOptions(), consistency: this.settings.consistency };
  }

  writeOptions(): WriteOptions {
    const { requestId } = this.settings;
    return { ...this.callOptions(), ...(requestId === null ? {} : { requestId }) };
  }

  /** Converts an argument to a key. With `--key64`, the argument is base64. */
  key(argument: string): Uint8Array {
    return parseBytes(argument, this.settings.keysAreBase64);
  }

  /**
   * Converts an argument to a value, from base64 with `--value64`. The argument `-` is standard input,
   * which must not be empty.
   */
  async value(argument: string): Promise<Uint8Array> {
    if (argument !== '-') return parseBytes(argument, this.settings.valuesAreBase64);
    const bytes = new Uint8Array(await readInput(this.cli.openInput(), SIZE_LIMITS.value));
    if (bytes.length > 0) return bytes;
    // A program that fails in a pipe leaves an empty input.
    throw new PreconditionFailed(
      "standard input is empty, so nothing was changed; for an empty value, give '' instead of -",
    );
  }

  #reportAttempt<Value>(attempt: Promise<Value>): Promise<Value> {
    this.#onConnecting(attempt);
    return attempt;
  }

  /** Sends an admin request, and rejects at once at Ctrl+C. A request that was already sent is not cancelled. */
  #callAdmin<Value>(
    send: (admin: ClusterStatus, timeoutMs: number) => Promise<Value>,
  ): Promise<Value> {
    if (this.signal.aborted) return Promise.reject(new Interrupted());
    return new Promise((resolve, reject) => {
      const admin = this.#connections.status(this.settings);
      const interrupt = (): void => reject(new Interrupted());
      this.signal.addEventListener('abort', interrupt, { once: true });
      send(admin, this.settings.timeoutMs)
        .then(resolve, reject)
        .finally(() => this.signal.removeEventListener('abort', interrupt));
    });
  }
}
