/** Explains the nodes' log lines for people who watch a scenario. */
import { LogReader, type ClusterNode, type LogLine } from '../../cluster/index.js';
import type { Remark } from '../../../simulator/scenarios/language/index.js';

export class NodeRemarks {
  readonly #logs: readonly { readonly id: number; readonly log: LogReader }[];
  readonly #remarks: Remark[] = [];
  /** The wall-clock time when the scenario began. */
  beganMs = 0;

  /** Create it before the nodes start, because it skips what is in their logs already. */
  constructor(nodes: readonly ClusterNode[]) {
    this.#logs = nodes.map(({ id, process }) => {
      return { id, log: new LogReader(process.settings.logFile) };
    });
  }

  /** Returns the remarks from position `from` on. Those that are read together are sorted by time. */
  since(from: number): readonly Remark[] {
    const fresh = this.#logs.flatMap(({ id, log }) =>
      log.lines().flatMap((line) => this.#remarkOf(id, line)),
    );
    this.#remarks.push(...fresh.sort((a, b) => a.atMs - b.atMs));
    return this.#remarks.slice(from);
  }

  #remarkOf(node: number, line: LogLine): readonly Remark[] {
    const text = describeLine(line);
    return text === null ? [] : [{ atMs: Math.max(0, line.timeMs - this.beganMs), node, text }];
  }
}

function describeLine({ event, fields }: LogLine): string | null {
  switch (event) {
    case 'role':
      return `is ${word(fields['role'])} in term ${word(fields['term'])}, leader ${word(fields['leader'])}`;
    case 'decision':
      return word(fields['text']);
    case 'snapshot':
      return `snapshot of index ${word(fields['index'])} ${word(fields['how'])}`;
    case 'recovered':
      return `recovered the log up to ${word(fields['last'])}, applied up to ${word(fields['applied'])}`;
    case 'refused by peer':
    case 'disk failed':
    case 'disk full':
      return `${event}: ${word(fields['message'])}`;
    default:
      return null;
  }
}

function word(value: unknown): string {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : 'none';
}
