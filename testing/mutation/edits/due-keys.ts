/** Mutants that show a key after its deadline. */
import { courseOf } from '#simulator/mutants/catalogue/courses.js';
import type { Edit } from './edit.js';

const CLIENTS = { counterClients: 1, tokenClients: 4 };
const TOKENS = courseOf([], CLIENTS);
const SEEN = 'ms after its deadline';

export const DUE_KEY_EDITS: readonly Edit[] = [
  {
    name: 'a follower does not learn the time of the leader',
    file: 'core/raft/read-index.ts',
    right: 'id: read, index, timeMs }',
    wrong: 'id: read, index, timeMs: 0 }',
    symptom: SEEN,
    course: TOKENS,
  },
  {
    name: 'a follower decides by its own clock which keys are due',
    file: 'services/node/raft-driver.ts',
    right: 'effect.timeMs ?? clock.readTimeMs',
    wrong: 'clock.readTimeMs',
    symptom: SEEN,
    course: courseOf([], { ...CLIENTS, wallClockErrorMsMax: 1_000 }),
  },
  {
    name: 'a parallel read returns a due key',
    file: 'services/proxy/requests/parallel-reads.ts',
    right: 'return !hasDueKey && ',
    wrong: 'return ',
    symptom: SEEN,
    course: TOKENS,
  },
  {
    name: 'a parallel transaction compares a due key',
    file: 'services/follower/reads/read-answers.ts',
    right: 'of listKeyRanges(read.operation))',
    wrong: "of read.operation.kind === 'txn' ? [] : listKeyRanges(read.operation))",
    symptom: SEEN,
    course: TOKENS,
  },
  {
    name: 'a write with a range does not wait for its due keys',
    file: 'services/leader/key-expiry.ts',
    right: 'if (due !== null || arrivedMs >= unknownFromMs) return null;',
    wrong: 'if (arrivedMs >= unknownFromMs) return null;',
    symptom: SEEN,
    course: TOKENS,
  },
  {
    name: 'a write with a range overlooks the deadlines of unapplied writes',
    file: 'services/leader/key-expiry.ts',
    right: 'if (due !== null || arrivedMs >= unknownFromMs) return null;',
    wrong: 'if (due !== null) return null;',
    symptom: SEEN,
    course: courseOf([], { ...CLIENTS, diskMsMean: 10 }),
  },
  {
    name: 'a new leader overlooks the deadlines in its log',
    file: 'services/leader/parts.ts',
    right: 'new KeyExpiry(findInherited(raft, store.appliedIndex, setsDeadline))',
    wrong: 'new KeyExpiry()',
    symptom: 'has expired without a deletion',
    course: courseOf(['crash-leader'], { ...CLIENTS, tokenClients: 12, diskMsMean: 10 }),
  },
];
