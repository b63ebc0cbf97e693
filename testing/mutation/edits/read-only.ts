/** Mutants that change a read-only cluster. */
import { courseOf } from '#simulator/mutants/catalogue/courses.js';
import type { Edit } from './edit.js';

const CLOSED = { closesCluster: true, diskMsMean: 10 };
const EXPIRING = courseOf([], { ...CLOSED, counterClients: 1, tokenClients: 4, leaseHolders: 4 });
const CHANGED = 'a read-only cluster has changed';

export const READ_ONLY_EDITS: readonly Edit[] = [
  {
    name: 'a leader accepts writes until it has applied the entry that closes the cluster',
    file: 'services/leader/read-only.ts',
    right: '!proposals.hasReadOnlyChange && ',
    wrong: '',
    symptom: CHANGED,
    course: EXPIRING,
  },
  {
    name: 'leases expire in a read-only cluster',
    file: 'services/leader/duties.ts',
    right: 'view.isReadOnly === true ? [] : this.leases.poll(expiring, now)',
    wrong: 'this.leases.poll(expiring, now)',
    symptom: CHANGED,
    course: EXPIRING,
  },
  {
    name: 'a read deletes a due key of a read-only cluster',
    file: 'services/leader/leader.ts',
    right: 'if (!this.#parts.readOnly.isOpen) return;',
    wrong: '',
    symptom: CHANGED,
    course: EXPIRING,
  },
  {
    name: 'a read-only cluster answers the read of a due key',
    file: 'services/follower/reads/read-answers.ts',
    right: 'if (keys === null) return null;',
    wrong: 'if (keys === null || store.isReadOnly) return null;',
    symptom: 'ms after its deadline',
    course: EXPIRING,
  },
  {
    name: 'the read of a due key waits in a read-only cluster',
    file: 'services/follower/reads/read-answers.ts',
    right: 'else if (isHopeless) ',
    wrong: 'else if (false) ',
    symptom: 'closer',
    course: EXPIRING,
  },
];
