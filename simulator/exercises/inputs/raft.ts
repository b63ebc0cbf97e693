/** The inputs for the rules of Raft, smallest first. Each can occur in a cluster whose members do not change. */
import { isQuorum, quorumSize } from '#core/raft/quorum.js';
import { mayReturnEither, mustReturn, pairs, range, smallestFirst, type Trial } from './trial.js';

/** The starting files promise these sizes. */
const CLUSTER_SIZES = range(1, 7);
const SMALL_MAX = 20;
const NODE_IDS = [1, 2, 3, 10, 11, 6787, 6788, 65_535];

export function majority(): Trial[] {
  return CLUSTER_SIZES.flatMap((size) =>
    range(1, size).map((count) => {
      const isEnough = isQuorum(count, size);
      const harm = isEnough
        ? 'No rival can get as many, but your rule refuses. The cluster has no leader, although it could work.'
        : `Your rule elects it. The other ${size - count} could elect a second leader in the same term.`;
      const votes = count === 1 ? 'only its own vote' : `${count} votes`;
      return mustReturn(
        isEnough,
        [count, size],
        `In a cluster of ${size}, a candidate has ${votes}. ${harm}`,
      );
    }),
  );
}

export function oneVote(): Trial[] {
  return [null, ...NODE_IDS].flatMap((votedFor) =>
    NODE_IDS.map((candidate) => {
      const args = [votedFor, candidate];
      if (votedFor === candidate) return mayReturnEither(args);
      return votedFor === null
        ? mustReturn(
            true,
            args,
            `This node has not voted in this term, but your rule refuses node ${candidate}. If only that node can win, the cluster gets no leader.`,
          )
        : mustReturn(
            false,
            args,
            `This node has voted for node ${votedFor}, and your rule also votes for node ${candidate}. Both could become the leader of this term.`,
          );
    }),
  );
}

export function newerLog(): Trial[] {
  const numbers = pairs(6);
  const ends = smallestFirst<readonly [number, number, number, number]>([
    [0, 0, 0, 0],
    ...numbers.map(([term, index]) => [term, 0, index, 0] as const),
    ...numbers.map(([term, index]) => [0, term, 0, index] as const),
    ...numbers.flatMap((terms) => numbers.map((indexes) => [...terms, ...indexes] as const)),
  ]);
  const describe = (index: number, term: number): string =>
    index === 0 ? 'is empty' : `ends with entry ${index} of term ${term}`;
  return ends.map(([term, voterTerm, index, voterIndex]) => {
    const isUpToDate = term === voterTerm ? index >= voterIndex : term > voterTerm;
    const harm = isUpToDate
      ? 'Your rule refuses the vote. If only these two of three nodes run, no safe leader can be elected.'
      : "Your rule gives the vote. The voter's last entry may be committed, and the new leader would not have it.";
    return mustReturn(
      isUpToDate,
      [
        { index, term },
        { index: voterIndex, term: voterTerm },
      ],
      `The candidate's log ${describe(index, term)}. The voter's log ${describe(voterIndex, voterTerm)}. ${harm}`,
    );
  });
}

export function oldLeader(): Trial[] {
  // A new node has term 0, but no leader has.
  const atNewNode = range(1, SMALL_MAX).map((leader) => [leader, 0] as const);
  return smallestFirst([...atNewNode, ...pairs(SMALL_MAX)]).map(([leader, current]) => {
    const mustFollow = leader >= current;
    const harm = mustFollow
      ? 'Your rule refuses it. A leader that needs this node for its majority cannot commit.'
      : 'Your rule follows it. That leader may have been replaced, and could overwrite committed entries.';
    return mustReturn(
      mustFollow,
      [leader, current],
      `A node in term ${current} gets entries from the leader of term ${leader}. ${harm}`,
    );
  });
}

export function matchingLogs(): Trial[] {
  const refusal = 'Your rule refuses the new entries, so the follower cannot catch up.';
  return [
    mustReturn(true, [0, 0], `The leader sends its log from the beginning. ${refusal}`),
    ...pairs(SMALL_MAX).flatMap(([own, previous]) => {
      const leader = `The new entries follow an entry of term ${previous} in the leader's log.`;
      const both = `${leader} The follower has an entry of term ${own} there.`;
      if (own !== previous)
        return mustReturn(
          false,
          [own, previous],
          `${both} Your rule appends them, so the two logs stay different.`,
        );
      return [
        mustReturn(true, [own, previous], `${both} ${refusal}`),
        mustReturn(
          false,
          [null, previous],
          `${leader} The follower has no entry there. Your rule appends them, and leaves a gap.`,
        ),
      ];
    }),
  ];
}

export function commit(): Trial[] {
  const ofPreviousTerm = range(1, SMALL_MAX).map((entry) =>
    mustReturn(
      false,
      [entry, entry + 1],
      `The leader of term ${entry + 1} sees that a majority has an entry of term ${entry}. Your rule commits it. Figure 8 needs a term between the two, but Raft counts copies only for entries of the current term (section 5.4.2).`,
    ),
  );
  const others = pairs(SMALL_MAX)
    .filter(([entry, current]) => entry <= current && entry !== current - 1)
    .map(([entry, current]) => {
      const isOwn = entry === current;
      const harm = isOwn
        ? 'Your rule does not commit it, so no write succeeds in this term.'
        : `Your rule commits it. A node with an entry of term ${entry + 1} at that index could still win an election, and replace it.`;
      return mustReturn(
        isOwn,
        [entry, current],
        `The leader of term ${current} sees that a majority has an entry of term ${entry}. ${harm}`,
      );
    });
  // An input that loses data teaches more, so those come first.
  return [...others, ...ofPreviousTerm];
}

export function safeReads(): Trial[] {
  // Odd sizes come first, because a wrong answer there returns an old value.
  const sizes = [...CLUSTER_SIZES].sort((a, b) => (b % 2) - (a % 2));
  return sizes.flatMap((size) =>
    // The replies come one at a time, and the leader stops asking after the first yes.
    range(0, quorumSize(size) - 1).map((replies) => {
      const args = [replies, size];
      const silent = size - 1 - replies;
      const situation = `In a cluster of ${size}, the leader has ${replies} ${replies === 1 ? 'reply' : 'replies'}.`;
      if (isQuorum(silent, size))
        return mustReturn(
          false,
          args,
          `${situation} Your rule answers the read. The ${silent} silent nodes may have elected a new leader, and replaced the value.`,
        );
      if (isQuorum(replies + 1, size))
        return mustReturn(
          true,
          args,
          `${situation} Your rule still waits. If no other node runs, writes succeed, but reads wait forever.`,
        );
      return mustReturn(
        false,
        args,
        `${situation} Your rule answers the read. Together with the leader, that is exactly half of the nodes, but Raft demands a majority (section 8).`,
      );
    }),
  );
}
