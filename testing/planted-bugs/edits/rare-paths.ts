/** Bugs on paths that only aimed faults and loads reach. */
import type { Edit } from './edit.js';

export const RARE_PATH_EDITS: readonly Edit[] = [
  {
    name: 'a watch outlasts its right',
    file: 'services/follower/reads/read-handler.ts',
    right: 'first === undefined ? null : this.#checkPermissions(first, store)',
    wrong: 'null',
    symptom: 'after the right was revoked',
    course: {
      nodes: 3,
      kinds: [],
      fixed: {
        electionTimeoutMsMin: 300,
        faultsMs: 3_000,
        clients: 1,
        thinkMs: 200,
        diskMsMean: 1,
        capacity: 0,
        sliceUnits: 1_000,
        hasUsers: true,
        revokesRights: true,
      },
    },
  },
];
