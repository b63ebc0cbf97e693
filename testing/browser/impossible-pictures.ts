/** Finds states that Raft forbids in a picture of a cluster. It shares no code with the dashboard. */

export interface DrawnNode {
  readonly role: string;
  readonly term: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** According to the leader with the highest term; 0 if none is drawn. */
  readonly matchIndex: number;
  readonly cells: readonly {
    readonly index: number;
    readonly term: number;
    readonly isCommitted: boolean;
  }[];
}

const termAt = ({ cells }: DrawnNode, index: number): number | undefined =>
  cells.find((cell) => cell.index === index)?.term;

/** Null is a node that is drawn as unknown. It may be in any state. */
export function findImpossible(picture: readonly (DrawnNode | null)[]): readonly string[] {
  const nodes = picture.filter((node) => node !== null);
  const leaders = nodes.filter(({ role }) => role === 'leader');
  const committed = nodes.flatMap(({ cells }) => cells.filter(({ isCommitted }) => isCommitted));
  const isMajority = (matches: (node: DrawnNode) => boolean): boolean =>
    2 * nodes.filter(matches).length > picture.length;
  const findings = {
    'a majority lacks a committed entry':
      nodes.some(({ commitIndex }) => isMajority(({ lastIndex }) => lastIndex < commitIndex)) ||
      committed.some(({ index, term }) =>
        isMajority((node) => node.lastIndex < index || (termAt(node, index) ?? term) !== term),
      ),
    'two entries are committed at one index':
      new Set(committed.map(({ index, term }) => `${index} ${term}`)).size >
      new Set(committed.map(({ index }) => index)).size,
    'a node is ahead of its leader': leaders.some((leader) =>
      nodes.some((node) => isAhead(node, leader)),
    ),
    'a term has two leaders': new Set(leaders.map(({ term }) => term)).size < leaders.length,
    'a majority is in a term before that of a leader': leaders.some((leader) =>
      isMajority(({ term }) => term < leader.term),
    ),
    'a node lacks an entry that it has acknowledged': nodes.some(
      (node) => node.lastIndex < node.matchIndex && leaders.some(({ term }) => term >= node.term),
    ),
    'the numbers of a node contradict each other': nodes.some(
      (node) =>
        node.appliedIndex > node.commitIndex ||
        node.commitIndex > node.lastIndex ||
        node.cells.some(({ index, term }) => index > node.lastIndex || term > node.term),
    ),
  };
  return Object.entries(findings).flatMap(([problem, isFound]) => (isFound ? problem : []));
}

function isAhead(node: DrawnNode, leader: DrawnNode): boolean {
  const fromLeader = node.cells.filter(({ term }) => term === leader.term);
  if (fromLeader.some(({ index }) => index > leader.lastIndex)) return true;
  if (node.term > leader.term) return false;
  return (
    node.commitIndex > leader.lastIndex ||
    fromLeader.some(({ index, isCommitted }) => isCommitted && index > leader.commitIndex)
  );
}
