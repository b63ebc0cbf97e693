/** Finds out why a node or a proxy has no connection to a node, and tells the log and the cluster's status. */
import { performance } from 'node:perf_hooks';
import type { Cause, Destination } from '../../../core/diagnostics/connection-cause.js';
import type { ConnectionProblems } from '../../../core/session/frames.js';
import { Outage, type DialFailure } from '../../../core/diagnostics/outage.js';
import type { Log } from '../../telemetry/index.js';
import type { HostNames } from './host-names.js';
import { probeCause } from './port-probe.js';

/** A connection that this process needs, and does not have. */
export interface MissingConnection {
  readonly node: number;
  /** For the log. */
  readonly name: string;
  /** Where the node may answer, the most likely address first. */
  readonly destinations: readonly Destination[];
  readonly failure: DialFailure | null;
  /** Why the node last rejected this process. A node that cannot start says why before it ends. */
  readonly rejection?: string;
  /** Set if the node should connect to this process, and not the other way round: the text for the log. */
  readonly incoming?: string;
}

interface Watched {
  readonly outage: Outage;
  readonly connection: MissingConnection;
  /** When to look for the cause next; Infinity: a probe is under way. */
  dueAt: number;
}

const LOOK_MS = 500;
const PROBE_PAUSE_MS = 1_000;
/** The other node may be in an attempt that began while this one was down. */
const INCOMING_MS_MAX = 5_000;

export class ConnectionWatch {
  readonly #missing: () => readonly MissingConnection[];
  readonly #names: HostNames;
  readonly #log: Log;
  readonly #watched = new Map<string, Watched>();
  readonly #timer = setInterval(() => this.#look(), LOOK_MS).unref();

  constructor(missing: () => readonly MissingConnection[], names: HostNames, log: Log) {
    this.#missing = missing;
    this.#names = names;
    this.#log = log;
  }

  /** The known causes of missing outgoing connections; undefined: there are none. */
  get problems(): ConnectionProblems | undefined {
    if (this.#watched.size === 0) return undefined;
    const problems = [...this.#watched.values()].flatMap(({ outage: { cause }, connection }) =>
      cause === null || connection.incoming !== undefined
        ? []
        : [{ node: connection.node, text: cause.text, isMistake: cause.isMistake }],
    );
    return problems.length === 0 ? undefined : { problems };
  }

  close(): void {
    clearInterval(this.#timer);
    this.#watched.clear();
  }

  #look(): void {
    const now = performance.now();
    const missing = new Map(this.#missing().map((each) => [keyOf(each), each]));
    for (const [key, { outage, connection }] of this.#watched) {
      if (missing.has(key)) continue;
      this.#watched.delete(key);
      if (outage.hasWarned)
        this.#log('info', 'connection problem is over', { peer: connection.name });
    }
    for (const [key, connection] of missing) {
      const watched = this.#watched.get(key);
      if (watched === undefined) {
        const dueAt = now + (connection.incoming === undefined ? 0 : INCOMING_MS_MAX);
        this.#watched.set(key, { outage: new Outage(now), connection, dueAt });
      } else if (now >= watched.dueAt) void this.#examine(watched, connection);
    }
  }

  async #examine(watched: Watched, connection: MissingConnection): Promise<void> {
    const { name, destinations } = connection;
    const { outage } = watched;
    watched.dueAt = Infinity;
    const causes = await Promise.all(destinations.map((to) => probeCause(to, this.#names)));
    const now = performance.now();
    watched.dueAt = now + PROBE_PAUSE_MS;
    const key = keyOf(connection);
    if (this.#watched.get(key) !== watched) return;
    const current = this.#missing().find((each) => keyOf(each) === key);
    if (current === undefined) return;
    const probed = causes.includes(null) ? null : (causes[0] ?? null);
    const cause = bestCause(current, probed);
    const level =
      cause === null ? outage.portIsOpen(current.failure, now) : outage.found(cause, now);
    if (level === null) return;
    const event = level === 'warn' ? 'no connection' : 'waits for a node';
    this.#log(level, event, { peer: name, message: outage.cause?.text });
  }
}

function bestCause(
  { incoming, rejection = '' }: MissingConnection,
  probed: Cause | null,
): Cause | null {
  if (incoming !== undefined) return { text: incoming, isMistake: true };
  if (probed === null || probed.isMistake || rejection === '') return probed;
  return { text: `it does not run. Its last answer was: ${rejection}`, isMistake: true };
}

const keyOf = ({ node, incoming }: MissingConnection): string =>
  `${incoming === undefined ? 'to' : 'from'} ${node}`;
