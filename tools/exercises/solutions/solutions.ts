/** Right and wrong solutions of each exercise, as expressions. A teacher may delete this folder: nothing else needs it. */
import { EXERCISES, type ExerciseName } from '../../../simulator/exercises/catalogue.js';

interface Solutions {
  readonly parameters: string;
  readonly right: readonly [string, string, ...string[]];
  readonly wrong: readonly [string, string, string, ...string[]];
}

const FOLLOWERS = 'nodes.filter((node) => node.isHealthy && !node.isLeader)';
const LEADER = 'nodes.find((node) => node.isHealthy && node.isLeader)';
const nextOf = (list: string, fallback = LEADER): string =>
  `(${list}.find(({ id }) => id > previous) ?? ${list}[0] ?? ${fallback})?.id ?? null`;

export const SOLUTIONS: Record<ExerciseName, Solutions> = {
  majority: {
    parameters: 'count, size',
    right: ['count >= Math.floor(size / 2) + 1', 'count > size - count'],
    wrong: [
      'count >= 2',
      'count === size',
      'count >= size / 2 + 1',
      'count === Math.floor(size / 2) + 1',
      'count >= size * 2 / 3',
    ],
  },
  'one-vote': {
    parameters: 'votedFor, id',
    // To refuse a repeated request costs at most another election.
    right: ['votedFor === null || votedFor === id', '!votedFor'],
    wrong: [
      'votedFor === id',
      'votedFor !== id',
      'votedFor === null || id >= votedFor',
      'votedFor === null || id <= votedFor',
    ],
  },
  'newer-log': {
    parameters: 'a, b',
    right: [
      'a.term === b.term ? a.index >= b.index : a.term > b.term',
      '(BigInt(a.term - b.term) << 64n) + BigInt(a.index - b.index) >= 0n',
    ],
    wrong: [
      'a.term >= b.term',
      'a.term >= b.term && a.index >= b.index',
      'a.term > b.term || a.index >= b.index',
      'a.term === b.term ? a.index > b.index : a.term > b.term',
      'a.term + a.index >= b.term + b.index',
      'a.index === b.index || (a.term === b.term ? a.index > b.index : a.term > b.term)',
    ],
  },
  'old-leader': {
    parameters: 'leader, current',
    right: ['leader >= current', 'Math.max(leader, current) === leader'],
    wrong: [
      'leader > current',
      'leader === current',
      'leader >= current - 1',
      'leader === current || leader === current + 1',
    ],
  },
  'matching-logs': {
    parameters: 'own, previous',
    right: ['own === previous', 'previous === 0 || new Set([own, previous]).size === 1'],
    wrong: [
      'own !== null && own <= previous',
      'own !== null && own >= previous',
      'own === null || own === previous',
      '!!own && own === previous',
    ],
  },
  commit: {
    parameters: 'entry, current',
    // Figure 8 needs a leader in a term between the two.
    right: ['entry === current', 'current - entry <= 1'],
    wrong: ['entry <= current', 'entry < current', 'current - entry <= 2'],
  },
  'safe-reads': {
    parameters: 'replies, size',
    // Half of the nodes overlap with every majority that could elect another leader.
    right: ['replies + 1 > size / 2', 'replies + 1 >= size / 2'],
    wrong: ['replies > 0 || size === 1', 'replies > size / 2', 'replies === size - 1'],
  },
  'round-robin': {
    parameters: 'nodes, previous',
    right: [
      nextOf(FOLLOWERS),
      `(${FOLLOWERS}.reverse()[turn++ % ${FOLLOWERS}.length] ?? ${LEADER})?.id ?? null`,
    ],
    wrong: [
      nextOf('nodes.filter((node) => node.isHealthy)'),
      nextOf('nodes.filter((node) => !node.isLeader)'),
      nextOf(FOLLOWERS, 'null'),
      nextOf(FOLLOWERS, 'nodes[0]'),
      nextOf(FOLLOWERS, 'nodes.find((node) => node.isLeader)'),
      `(${FOLLOWERS}.find(({ id }) => id !== previous) ?? ${LEADER}).id`,
      'nodes[turn++ % 3 % 2].id',
    ],
  },
  'election-queue': {
    parameters: '{ isWrite, wasSent, hasSerialNumber }',
    right: [
      '!isWrite || !wasSent || hasSerialNumber',
      '(isWrite ? (hasSerialNumber ? 1 : 1 + Number(wasSent)) : 0) <= 1',
    ],
    wrong: [
      '!wasSent',
      '!isWrite || hasSerialNumber',
      '!wasSent || hasSerialNumber',
      '!isWrite || !wasSent',
      'isWrite ? !wasSent || hasSerialNumber : wasSent',
    ],
  },
  'repeated-write': {
    parameters: 'serial, applied',
    right: ['applied.includes(serial)', 'new Set([...applied, serial]).size === applied.length'],
    wrong: [
      'serial === applied.at(-1)',
      'serial < Math.max(...applied)',
      'serial <= Math.max(...applied)',
      'applied.length > 0',
      'serial in applied',
      'true',
    ],
  },
};

/** Returns the code that `compileExercise` would make of a file with this solution. */
export const toCode = (name: ExerciseName, expression: string): string =>
  `let turn = 0; module.exports.${EXERCISES[name].functionName} = (${SOLUTIONS[name].parameters}) => ${expression}`;
