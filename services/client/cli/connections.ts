/**
 * Caches connections, so that all commands typed at the interactive prompt share one session. A connection is opened on
 * first use. A command with other endpoints or another user gets a separate connection.
 */
import { toClientOptions } from '#library/configuration.js';
import type { ConnectOptions, RelevoClient } from '#library/index.js';
import { ClusterStatus } from './cluster/cluster-status.js';
import { StatusUnavailable } from './cluster/status-client.js';
import type { Settings } from './settings.js';
import type { CliEnvironment } from './environment.js';

const CLIENT_NAME = 'relevo';
const CLOSE_TIMEOUT_MS = 1_000;
const WAIT_MESSAGE_DELAY_MS = 1_000;
const STATUS_TIMEOUT_MS = 3_000;

export class Connections {
  readonly #cli: CliEnvironment;
  readonly #clients = new Map<string, Promise<RelevoClient>>();
  readonly #statusClients = new Map<string, ClusterStatus>();
  /** The last settings that led to the cluster of the working directory. */
  #local: Settings | null = null;

  constructor(cli: CliEnvironment) {
    this.#cli = cli;
  }

  /** Returns the library's client for these settings. `signal` cancels the attempt to connect. */
  client(settings: Settings, signal: AbortSignal): Promise<RelevoClient> {
    const { endpoints, unreachableReason, user } = settings;
    if (unreachableReason !== null) return Promise.reject(new StatusUnavailable(unreachableReason));
    const key = JSON.stringify([cacheKey(settings), user]);
    const cached = this.#clients.get(key);
    if (cached !== undefined) return cached;
    const options: ConnectOptions = {
      ...toClientOptions(settings),
      knownAddresses: this.status(settings).addresses,
      name: CLIENT_NAME,
      signal,
    };
    const client = this.#cli.connect(endpoints, options);
    this.#clients.set(key, client);
    this.#reportSlowConnect(endpoints.join(','), client);
    // A failed attempt is not cached, so the next command connects again.
    client.catch(() => this.#clients.delete(key));
    return client;
  }

  /** Returns the client for admin requests. Throws a `StatusUnavailable` if the settings show that no cluster runs. */
  status(settings: Settings): ClusterStatus {
    const { areEndpointsGiven, clusterId, unreachableReason } = settings;
    if (unreachableReason !== null) throw new StatusUnavailable(unreachableReason);
    if (!areEndpointsGiven && clusterId !== null) this.#local = settings;
    const key = cacheKey(settings);
    const status =
      this.#statusClients.get(key) ?? new ClusterStatus(settings, this.#cli.openStatus);
    this.#statusClients.set(key, status);
    return status;
  }

  /**
   * Each line of a prompt looks for the cluster of the working directory, and finds none after the end of a proxy that
   * was started by hand. This returns the settings with the earlier cluster, if its nodes still answer.
   */
  async keepLocalCluster(settings: Settings): Promise<Settings> {
    if (this.#local === null || settings.areEndpointsGiven || settings.clusterId !== null)
      return settings;

    const { endpoints, nodes, clusterId } = this.#local;
    const kept = { ...settings, endpoints, nodes, clusterId, unreachableReason: null };
    const report = await this.status(kept)
      .read(STATUS_TIMEOUT_MS)
      .catch(() => null);
    return report?.proxyProblem === undefined ? settings : kept;
  }

  /** Tells a person what the command is waiting for. A script needs no message; it waits for the timeout. */
  #reportSlowConnect(endpoints: string, client: Promise<RelevoClient>): void {
    const { stderr } = this.#cli;
    if (!stderr.isTerminal) return;
    const timer = setTimeout(
      () => stderr.write(`connecting to ${endpoints} (press Ctrl+C to stop) ...\n`),
      WAIT_MESSAGE_DELAY_MS,
    );
    const stop = (): void => clearTimeout(timer);
    client.then(stop, stop);
  }

  /**
   * Closes the sessions. Do not call this if a write's outcome is unknown: only that write's session can deduplicate a
   * retry.
   */
  async close(): Promise<void> {
    for (const status of this.#statusClients.values()) status.close();
    const clients = [...this.#clients.values()];
    this.#statusClients.clear();
    this.#clients.clear();
    await Promise.allSettled(clients.map(async (client) => (await client).close(CLOSE_TIMEOUT_MS)));
  }
}

function cacheKey({ endpoints, clusterId, tls, plaintext, proxyOnly }: Settings): string {
  return JSON.stringify([endpoints, clusterId, tls, plaintext, proxyOnly]);
}
