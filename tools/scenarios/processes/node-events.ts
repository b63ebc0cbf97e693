/**
 * Collects the events of real nodes and proxies from their log files. A scenario prints them after
 * each step, and searches them for its condition `reported`.
 */
import type { NodeEvent } from '#simulator/scenarios/index.js';
import { LogReader, type Cluster, type LogLine } from '../../cluster/index.js';

export class NodeEvents {
  readonly #logs: readonly { readonly id: number; readonly log: LogReader }[];
  readonly #events: NodeEvent[] = [];
  /** The wall-clock time when the scenario began. */
  beganMs = 0;

  /** Create it before the nodes start, because it skips what is in their logs already. */
  constructor({ nodes, proxies }: Cluster) {
    // As in the simulator, the events of a proxy have the node 0.
    const processes = [...nodes, ...proxies.map(({ process }) => ({ id: 0, process }))];
    this.#logs = processes.map(({ id, process }) => {
      return { id, log: new LogReader(process.settings.logFile) };
    });
  }

  /** Returns the events without the first `from`. Those that are read together are sorted by time. */
  since(from: number): readonly NodeEvent[] {
    const newEvents = this.#logs.flatMap(({ id, log }) =>
      log.lines().flatMap((line) => this.#toEvents(id, line)),
    );
    this.#events.push(...newEvents.sort((a, b) => a.atMs - b.atMs));
    return this.#events.slice(from);
  }

  #toEvents(node: number, { event, timeMs, fields }: LogLine): readonly NodeEvent[] {
    // The lines with a kind are those that a simulated cluster has too.
    if (fields['kind'] === undefined && event !== 'refused-by-peer') return [];
    const text = (node === 0 ? 'proxy: ' : '') + String(fields['message']);
    return [{ atMs: Math.max(0, timeMs - this.beganMs), node, text }];
  }
}
