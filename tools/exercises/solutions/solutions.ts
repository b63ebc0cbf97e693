/**
 * Right and wrong solutions of each exercise, as bodies of arrow functions. A teacher may delete this folder:
 * nothing else needs it.
 */
import { EXERCISES, type ExerciseName } from '#simulator/exercises/catalogue.js';

interface Solutions {
  readonly parameters: string;
  readonly right: readonly [string, string, ...string[]];
  readonly wrong: readonly [string, string, string, ...string[]];
}

/** Each solution can use these variables, which keep their values between its calls. */
const VARIABLES = 'let turn = 0, highest = 0; const seen = new Map();';
const FOLLOWERS = 'nodes.filter((node) => node.isHealthy && !node.isLeader)';
const LEADER = 'nodes.find((node) => node.isHealthy && node.isLeader)';
const nextOf = (list: string, fallback = LEADER): string =>
  `(${list}.find(({ id }) => id > previous) ?? ${list}[0] ?? ${fallback})?.id ?? null`;

export const SOLUTIONS: Record<ExerciseName, Solutions> = {
  majority: {
    parameters: 'count, size',
    right: [
      'count >= Math.floor(size / 2) + 1',
      'count > size - count',
      'count >= [1, 2, 2, 3, 3, 4, 4][size - 1]',
      'count > size >> 1',
    ],
    wrong: [
      'count >= 2',
      'count === size',
      'count >= size / 2 + 1',
      'count === Math.floor(size / 2) + 1',
      'count >= size * 2 / 3',
      'count >= Math.ceil(size / 2)',
      'count > Math.round(size / 2)',
      'count + 1 > size / 2',
      'count > 1 && count > size / 2',
      'count / size >= 0.6',
    ],
  },
  'one-vote': {
    parameters: 'votedFor, id',
    // To refuse a repeated request costs at most another election.
    right: ['votedFor === null || votedFor === id', '!votedFor', '(votedFor ?? id) === id'],
    wrong: [
      'votedFor === id',
      'votedFor !== id',
      'votedFor === null || id >= votedFor',
      'votedFor === null || id <= votedFor',
      'votedFor === undefined || votedFor === id',
      '!votedFor || String(id).includes(votedFor)',
      '!(votedFor > 1) || votedFor === id',
      '(votedFor = id) === id',
    ],
  },
  'newer-log': {
    parameters: 'a, b',
    right: [
      'a.term === b.term ? a.index >= b.index : a.term > b.term',
      '(BigInt(a.term - b.term) << 64n) + BigInt(a.index - b.index) >= 0n',
      '(a.term - b.term || a.index - b.index) >= 0',
      '[a, b].sort((x, y) => y.term - x.term || y.index - x.index)[0] === a',
      '{ a.term -= b.term; a.index -= b.index; return a.term ? a.term > 0 : a.index >= 0 }',
    ],
    wrong: [
      'a.term >= b.term',
      'a.term >= b.term && a.index >= b.index',
      'a.term > b.term || a.index >= b.index',
      'a.term === b.term ? a.index > b.index : a.term > b.term',
      'a.term + a.index >= b.term + b.index',
      'a.index === b.index || (a.term === b.term ? a.index > b.index : a.term > b.term)',
      'a.term * a.index >= b.term * b.index',
      'a.term * 100 + a.index >= b.term * 100 + b.index',
      'a.term * 1e6 + a.index >= b.term * 1e6 + b.index',
      'a.term * 2 ** 32 + a.index >= b.term * 2 ** 32 + b.index',
      '(a.term << 16 | a.index) >= (b.term << 16 | b.index)',
      '[a.term, a.index] >= [b.term, b.index]',
      'Number(a.term + "." + a.index) >= Number(b.term + "." + b.index)',
      'Number("" + a.term + a.index) >= Number("" + b.term + b.index)',
      'a.term === b.term ? a.index >= b.index : [a.term, b.term].sort()[1] === a.term',
      'a.term === b.term ? a.index >= b.index : a.term === b.term + 1',
      'a.index === 0 || (a.term - b.term || a.index - b.index) >= 0',
      'a.index === b.index ? a.term >= b.term : a.index > b.index',
    ],
  },
  'old-leader': {
    parameters: 'leader, current',
    right: [
      'leader >= current',
      'Math.max(leader, current) === leader',
      'leader > 0 && leader / current >= 1',
    ],
    wrong: [
      'leader > current',
      'leader === current',
      'leader >= current - 1',
      'leader === current || leader === current + 1',
      'String(leader) >= String(current)',
      '[leader, current].sort()[0] === current',
      'leader >= current && leader - current < 10',
      'current > 0 && leader >= current',
      '(leader | 0) >= (current | 0)',
    ],
  },
  'matching-logs': {
    parameters: 'own, previous',
    right: [
      'own === previous',
      'previous === 0 || new Set([own, previous]).size === 1',
      '(own ?? 0) === previous',
    ],
    wrong: [
      'own !== null && own <= previous',
      'own !== null && own >= previous',
      'own === null || own === previous',
      '!!own && own === previous',
      'String(own).startsWith(previous)',
      'own === previous || own > previous + 1',
      '(own ?? 1) === previous',
      'own !== null && (own & previous) === previous',
    ],
  },
  commit: {
    parameters: 'entry, current',
    right: [
      'entry === current',
      'entry >= current',
      '{ const key = entry + "/" + current; if (!seen.has(key)) seen.set(key, entry === current); return seen.get(key) }',
    ],
    wrong: [
      'entry <= current',
      'entry < current',
      'current - entry <= 1',
      'current - entry <= 2',
      'entry > current / 2',
      'entry === current || current - entry > 2',
      'String(entry) >= String(current)',
      'entry === current && entry > 1',
    ],
  },
  'safe-reads': {
    parameters: 'replies, size',
    right: [
      'replies + 1 > size / 2',
      // The leader asks after each reply, so it cannot miss this number.
      'replies === Math.floor(size / 2)',
    ],
    wrong: [
      'replies > 0 || size === 1',
      'replies > size / 2',
      'replies === size - 1',
      'replies >= size / 2',
      'replies >= Math.min(2, size >> 1)',
      'replies > 0 && replies + 1 > size / 2',
      'replies + 1 >= size / 2',
      'replies + 2 > size / 2',
    ],
  },
  'round-robin': {
    parameters: 'nodes, previous',
    right: [
      nextOf(FOLLOWERS),
      `(${FOLLOWERS}.reverse()[turn++ % ${FOLLOWERS}.length] ?? ${LEADER})?.id ?? null`,
      `{ const list = ${FOLLOWERS}; return (list[(list.findIndex(({ id }) => id === previous) + 1) % list.length] ?? ${LEADER})?.id ?? null }`,
      `{
        const byLastUse = ${FOLLOWERS}.sort((a, b) => (seen.get(a.id) ?? 0) - (seen.get(b.id) ?? 0));
        const id = (byLastUse[0] ?? ${LEADER})?.id ?? null;
        seen.set(id, ++turn);
        return id;
      }`,
    ],
    wrong: [
      nextOf('nodes.filter((node) => node.isHealthy)'),
      nextOf('nodes.filter((node) => !node.isLeader)'),
      nextOf(FOLLOWERS, 'null'),
      nextOf(FOLLOWERS, 'nodes[0]'),
      nextOf(FOLLOWERS, 'nodes.find((node) => node.isLeader)'),
      `(${FOLLOWERS}.find(({ id }) => id !== previous) ?? ${LEADER})?.id ?? null`,
      'nodes[turn++ % nodes.length].id',
      `{ const ids = ${FOLLOWERS}.map(({ id }) => id).sort(); return ids.find((id) => id > previous) ?? ids[0] ?? ${LEADER}?.id ?? null }`,
      `(${FOLLOWERS}.find(({ id }) => id === previous + 1) ?? ${FOLLOWERS}[0] ?? ${LEADER})?.id ?? null`,
      `${LEADER} ? ${nextOf(FOLLOWERS)} : null`,
      nextOf(`${FOLLOWERS}.slice(0, 4)`),
    ],
  },
  'election-queue': {
    parameters: '{ isWrite, wasSent, hasSerialNumber }',
    right: [
      '!isWrite || !wasSent || hasSerialNumber',
      '(isWrite ? (hasSerialNumber ? 1 : 1 + Number(wasSent)) : 0) <= 1',
      // No read has a serial number.
      '!wasSent || isWrite === hasSerialNumber',
    ],
    wrong: [
      '!wasSent',
      '!isWrite || hasSerialNumber',
      '!wasSent || hasSerialNumber',
      '!isWrite || !wasSent',
      'isWrite ? !wasSent || hasSerialNumber : wasSent',
      'hasSerialNumber',
      'isWrite && (!wasSent || hasSerialNumber)',
    ],
  },
  'repeated-write': {
    parameters: 'serial, applied',
    right: [
      'applied.includes(serial)',
      'new Set([...applied, serial]).size === applied.length',
      '{ while (applied.length > 0) if (applied.pop() === serial) return true; return false }',
      '!!applied.sort().find((each) => each === serial)',
    ],
    wrong: [
      'serial === applied.at(-1)',
      'serial < Math.max(...applied)',
      'serial <= Math.max(...applied)',
      'applied.length > 0',
      'serial in applied',
      'applied.indexOf(serial) > 0',
      'applied.join().includes(serial)',
      'applied.slice(-10).includes(serial)',
      'applied.slice(-1024).includes(serial)',
      'serial >= applied[0] && serial <= applied.at(-1)',
      'serial >= Math.min(...applied) && serial <= Math.max(...applied)',
      'applied.find((each) => each >= serial) === serial',
      'applied.sort().find((each) => each >= serial) === serial',
      'applied.some((each) => 1 << each === 1 << serial)',
      '{ applied.push(serial); return applied.includes(serial) }',
    ],
  },
};

/** Solutions that give no usable answer for some input, and a part of the message for the student. */
export const BROKEN: readonly (readonly [name: ExerciseName, body: string, message: string])[] = [
  ['majority', '{ if (count > size / 2) return true }', 'Is a "return" missing?'],
  ['majority', 'count > size / 2 ? 1 : 0', 'returned 1, but it must return true or false'],
  ['majority', 'Math.random() < 0.5', 'cannot use random numbers or the clock'],
  ['majority', 'process.exit(0)', 'not call process.exit'],
  ['one-vote', 'votedFor.id === id', 'mayVote(null, 1) threw TypeError'],
  [
    'one-vote',
    '{ if (votedFor !== id) return votedFor === null }',
    'mayVote(1, 1) returned undefined',
  ],
  ['one-vote', '!votedFor && turn++ < 1', 'returned both true and false'],
  ['newer-log', 'a.term - b.term || a.index >= b.index', 'it must return true or false'],
  [
    'old-leader',
    'leader >= (highest = Math.max(highest, current))',
    'returned both true and false',
  ],
  [
    'old-leader',
    '{ if (leader < current) throw Error("old"); return true }',
    'acceptsLeader(1, 2) threw Error: old',
  ],
  ['matching-logs', 'own && own === previous', 'logsMatch(0, 0) returned 0'],
  [
    'commit',
    'entry === current && entry >= (highest = Math.max(highest, entry))',
    'returned both true and false',
  ],
  [
    'commit',
    '{ let term = entry; while (term !== current) term += 2; return term === entry }',
    'mayCommit(1, 4) did not finish within 3 seconds',
  ],
  ['safe-reads', 'Date.now() % 2 === 0', 'cannot use random numbers or the clock'],
  [
    'round-robin',
    `nodes.find((node) => node.isLeader).id && (${nextOf(FOLLOWERS)})`,
    'threw TypeError',
  ],
  ['round-robin', 'turn++ % nodes.length', 'returned 0, but it must return 2 or null'],
  ['repeated-write', 'applied.find((each) => each === serial)', 'returned undefined'],
  ['repeated-write', 'seen.has(serial) || !seen.set(serial)', 'returned both true and false'],
];

/** Returns the code that `compileExercise` would make of a file with this solution. */
export const toCode = (name: ExerciseName, body: string): string =>
  `${VARIABLES} module.exports.${EXERCISES[name].functionName} = (${SOLUTIONS[name].parameters}) => ${body}`;
