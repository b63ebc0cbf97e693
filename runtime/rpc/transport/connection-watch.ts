/**
 * Finds out why a node or a proxy has no connection to a node. While a connection is missing, `ConnectionWatch` probes
 * the ports of that node. It logs the cause, and adds the cause to the cluster's status, so that an operator can tell a
 * firewall from a stopped process.
 */
import { performance } from 'node:perf_hooks';
import type { Cause, Destination } from '#core/diagnostics/connection-cause.js';
import type { ConnectionProblems } from '#core/envelope/frames.js';
import { Outage, type DialFailure } from '#core/diagnostics/outage.js';
import type { Log } from '../../telemetry/index.js';
import type { HostNames } from './host-names.js';
import { probeCause } from './port-probe.js';
import { startPolling } from '../../lifecycle/polling.js';

export interface MissingConnection {
  readonly node: number;
  readonly name: string;
  /** Where the node may answer, the most likely address first. */
  readonly destinations: readonly Destination[];
  /** The last failed attempt to connect, or null if none has failed. */
  readonly failure: DialFailure | null;
  /** Why the node last rejected this process. A node that cannot start sends the reason before it exits. */
  readonly rejection?: string;
  /**
   * The text for the log if the missing connection leads from the node to this process. Absent for an outgoing
   * connection.
   */
  readonly incoming?: string;
}

interface TrackedOutage {
  readonly outage: Outage;
  readonly connection: MissingConnection;
  /** When the next probe is due, or Infinity while a probe runs. */
  nextProbeAt: number;
}

const POLL_INTERVAL_MS = 500;
const PROBE_INTERVAL_MS = 1_000;
/**
 * A missing incoming connection is ignored for this long, because the other node's last attempt may
 * not have timed out yet.
 */
const INCOMING_GRACE_MS = 5_000;

export class ConnectionWatch {
  readonly #listMissing: () => readonly MissingConnection[];
  readonly #hostNames: HostNames;
  readonly #log: Log;
  readonly #outages = new Map<string, TrackedOutage>();
  readonly #stopPolling = startPolling(POLL_INTERVAL_MS, () => this.#poll());

  /** Polls `listMissing` until `close` is called. */
  constructor(listMissing: () => readonly MissingConnection[], hostNames: HostNames, log: Log) {
    this.#listMissing = listMissing;
    this.#hostNames = hostNames;
    this.#log = log;
  }

  /** The known causes of missing outgoing connections, or undefined if there are none. */
  get problems(): ConnectionProblems | undefined {
    if (this.#outages.size === 0) return undefined;
    const problems = [...this.#outages.values()].flatMap(({ outage: { cause }, connection }) =>
      cause === null || connection.incoming !== undefined
        ? []
        : [{ node: connection.node, text: cause.text, isMisconfigured: cause.isMisconfigured }],
    );
    return problems.length === 0 ? undefined : { problems };
  }

  close(): void {
    this.#stopPolling();
    this.#outages.clear();
  }

  #poll(): void {
    const now = performance.now();
    const missing = new Map(
      this.#listMissing().map((candidate) => [connectionKey(candidate), candidate]),
    );
    for (const [key, { outage, connection }] of this.#outages) {
      if (missing.has(key)) continue;
      this.#outages.delete(key);
      if (outage.hasWarned)
        this.#log('info', 'connection-problem-is-over', {
          message: `connection problem is over: ${connection.name}`,
          peer: connection.name,
        });
    }
    for (const [key, connection] of missing) {
      const tracked = this.#outages.get(key);
      if (tracked === undefined) {
        const nextProbeAt = now + (connection.incoming === undefined ? 0 : INCOMING_GRACE_MS);
        this.#outages.set(key, { outage: new Outage(now), connection, nextProbeAt });
      } else if (now >= tracked.nextProbeAt) void this.#probe(tracked, connection);
    }
  }

  async #probe(tracked: TrackedOutage, connection: MissingConnection): Promise<void> {
    const { name, destinations } = connection;
    const { outage } = tracked;
    tracked.nextProbeAt = Infinity;
    const causes = await Promise.all(destinations.map((to) => probeCause(to, this.#hostNames)));
    const now = performance.now();
    tracked.nextProbeAt = now + PROBE_INTERVAL_MS;
    const key = connectionKey(connection);
    // The connection may have come back during the probe.
    if (this.#outages.get(key) !== tracked) return;
    const current = this.#listMissing().find((candidate) => connectionKey(candidate) === key);
    if (current === undefined) return;
    // A null cause means an open port. If no port is open, report the cause for the most likely address.
    const probeResult = causes.includes(null) ? null : (causes[0] ?? null);
    const cause = chooseCause(current, probeResult);
    // Both methods record the result, and return a log level, or null if nothing needs to be logged now.
    const level =
      cause === null ? outage.recordOpenPort(current.failure, now) : outage.recordProbe(cause, now);
    if (level === null) return;
    const text = outage.cause?.text ?? '';
    // The advice after the first sentence can wait for the warning, because the node is probably just starting.
    const [fact] = text.split('. ');
    if (level === 'info')
      this.#log(level, 'waits-for-a-node', { message: `waits for ${name}: ${fact}`, peer: name });
    else
      this.#log(level, 'no-connection', {
        message: `has no connection with ${name}: ${text}`,
        peer: name,
      });
  }
}

/** Chooses the best explanation. `probeResult` is null if a port of the node is open. */
function chooseCause(
  { incoming, rejection = '' }: MissingConnection,
  probeResult: Cause | null,
): Cause | null {
  if (incoming !== undefined) return { text: incoming, isMisconfigured: true };
  if (probeResult === null || probeResult.isMisconfigured || rejection === '') return probeResult;
  // The port is unreachable after a rejection, so the node has probably exited for that reason.
  return { text: `it does not run. Its last answer was: ${rejection}`, isMisconfigured: true };
}

const connectionKey = ({ node, incoming }: MissingConnection): string =>
  `${incoming === undefined ? 'to' : 'from'} ${node}`;
