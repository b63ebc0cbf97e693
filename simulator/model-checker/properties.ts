/** The properties by name, and the error for a violation. */
export const PROPERTIES = [
  /** There is at most one leader in a term (paper, figure 3). */
  'election safety',
  /** A leader only appends to its log (figure 3). */
  'leader append-only',
  /** If two logs have an entry with the same index and term, they are identical up to there (figure 3). */
  'log matching',
  /** An entry that was committed in a term is in the logs of the leaders of all later terms (figure 3). */
  'leader completeness',
  /** All nodes agree on the committed entry at an index (figure 3). */
  'state machine safety',
  /** The commit index of a process never decreases. */
  'commit never back',
  /** A durable vote never changes within its term, even after a crash. */
  'one vote a term',
  /** A message is sent only after the data that it depends on is durable (core/raft/raft.ts, items 1 and 2). */
  'durable before sent',
  /** When an entry is committed, a majority has it on disk (item 3). */
  'committed on a majority',
  /** The index of a read includes all entries that were committed when the read was requested (dissertation, 6.4). */
  'reads are fresh',
  /** The core's own checks succeed (core/raft/invariants.ts). Otherwise the node would stop. */
  'the core goes on',
] as const;

export type Property = (typeof PROPERTIES)[number];

export class Violation extends Error {
  override readonly name = 'Violation';
  constructor(
    readonly property: Property,
    text: string,
  ) {
    super(`${property}: ${text}`);
  }
}
