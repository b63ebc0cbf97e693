/**
 * The exercises, in the order of a course. Each connects the function in a student's file (exercises/NAME.ts) to rules
 * of production. The function gets only plain data, in the terms of the Raft paper.
 */
import { NodeRole, RequestKind } from '#core/envelope/frames.js';
import type { TrackedNode } from '#services/proxy/health.js';
import type { Mutation } from '../mutants/catalogue/mutation.js';

export type Answer = boolean | number | null;

/** Calls the student's function with `args`, which must be JSON. Throws unless it returns one of `allowed`. */
export type Ask = <Allowed extends Answer>(
  allowed: readonly Allowed[],
  ...args: unknown[]
) => Allowed;

export interface Exercise {
  readonly title: string;
  /** The function that the student's file must export. */
  readonly functionName: string;
  /** Returns only the rules that the function replaces. `worldRules` adds the others. */
  readonly rules: (ask: Ask) => Mutation;
}

const BOOLEAN = [true, false];

export const EXERCISES = {
  majority: {
    title: 'The majority',
    functionName: 'isMajority',
    rules: (ask) => ({ core: { isQuorum: (count, voters) => ask(BOOLEAN, count, voters) } }),
  },
  'one-vote': {
    title: 'One vote in a term',
    functionName: 'mayVote',
    rules: (ask) => ({
      core: { mayVote: (vote, candidate) => ask(BOOLEAN, vote.votedFor, candidate) },
    }),
  },
  'newer-log': {
    title: 'Whose log is newer',
    functionName: 'isUpToDate',
    rules: (ask) => ({
      core: {
        isUpToDate: (...ends) => ask(BOOLEAN, ...ends.map(({ index, term }) => ({ index, term }))),
      },
    }),
  },
  'old-leader': {
    title: 'Old leaders',
    functionName: 'acceptsLeader',
    rules: (ask) => ({
      core: { acceptsLeader: (leader, current) => ask(BOOLEAN, leader, current) },
    }),
  },
  'matching-logs': {
    title: 'Matching logs',
    functionName: 'logsMatch',
    rules: (ask) => ({ core: { logsMatch: (own, leader) => ask(BOOLEAN, own, leader) } }),
  },
  commit: {
    title: 'When an entry is committed',
    functionName: 'mayCommit',
    rules: (ask) => ({
      core: {
        mayCommitByCount: (entry, current) => entry !== null && ask(BOOLEAN, entry, current),
      },
    }),
  },
  'safe-reads': {
    title: 'Safe reads',
    functionName: 'mayAnswerRead',
    rules: (ask) => ({
      core: { confirmsRead: (count, voters) => count > 0 && ask(BOOLEAN, count - 1, voters) },
    }),
  },
  'round-robin': {
    title: 'Round-robin over healthy followers',
    functionName: 'pickNode',
    rules: (ask) => ({
      router: {
        readsOnlyFromHealthy: (node) => node.state !== null,
        nextReader: (candidates, lastId) => {
          const nodes = candidates.filter((node) => node.hasRoom);
          if (nodes.length === 0) return undefined;
          const picked = ask([...nodes.map(({ id }) => id), null], nodes.map(describeNode), lastId);
          return nodes.find(({ id }) => id === picked);
        },
      },
    }),
  },
  'election-queue': {
    title: 'What waits during an election',
    functionName: 'shouldWait',
    rules: (ask) => {
      const shouldWait = (wasSent: boolean) => (kind: number, session: number) => {
        const isWrite = kind === RequestKind.write;
        // The exercise does not cover watches, or the requests that keep a session.
        if (!isWrite && kind !== RequestKind.read) return true;
        return ask(BOOLEAN, { isWrite, wasSent, hasSerialNumber: isWrite && session > 0 });
      };
      return { router: { mayQueue: shouldWait(false), mayRetry: shouldWait(true) } };
    },
  },
  'repeated-write': {
    title: 'A repeated write',
    functionName: 'isRepeat',
    rules: (ask) => ({
      state: {
        recognisesDuplicates: (answers, sequence) => ask(BOOLEAN, sequence, [...answers.keys()]),
      },
    }),
  },
} satisfies Record<string, Exercise>;

export type ExerciseName = keyof typeof EXERCISES;

export const EXERCISE_NAMES = Object.keys(EXERCISES) as readonly ExerciseName[];

export const isExerciseName = (name: string): name is ExerciseName =>
  Object.hasOwn(EXERCISES, name);

function describeNode(node: TrackedNode) {
  const isLeader = node.state?.role === NodeRole.leader;
  const role = isLeader ? NodeRole.leader : NodeRole.follower;
  return { id: node.id, isLeader, isHealthy: node.isHealthyAs(role) && node.state.leader !== 0 };
}
