/**
 * Collects the events of real nodes from their log files, and turns them into sentences. A scenario prints them after
 * each step, and searches them for its condition `reported`.
 */
import type { NodeEvent } from '../../../simulator/scenarios/index.js';
import { LogReader, type ClusterNode, type LogLine } from '../../cluster/index.js';

export class NodeEvents {
  readonly #logs: readonly { readonly id: number; readonly log: LogReader }[];
  readonly #events: NodeEvent[] = [];
  /** The wall-clock time when the scenario began. */
  beganMs = 0;

  /** Create it before the nodes start, because it skips what is in their logs already. */
  constructor(nodes: readonly ClusterNode[]) {
    this.#logs = nodes.map(({ id, process }) => {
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

  #toEvents(node: number, line: LogLine): readonly NodeEvent[] {
    const text = describeLine(line);
    return text === null ? [] : [{ atMs: Math.max(0, line.timeMs - this.beganMs), node, text }];
  }
}

function describeLine({ event, fields }: LogLine): string | null {
  switch (event) {
    case 'role':
      return `is ${formatField(fields['role'])} in term ${formatField(fields['term'])}, leader ${formatField(fields['leader'])}`;
    case 'decision':
      return formatField(fields['text']);
    case 'snapshot':
      return `snapshot of index ${formatField(fields['index'])} ${formatField(fields['how'])}`;
    case 'recovered':
      return `recovered the log up to ${formatField(fields['last'])}, applied up to ${formatField(fields['applied'])}`;
    case 'refused by peer':
    case 'disk failed':
    case 'disk full':
      return `${event}: ${formatField(fields['message'])}`;
    default:
      return null;
  }
}

function formatField(value: unknown): string {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : 'none';
}
