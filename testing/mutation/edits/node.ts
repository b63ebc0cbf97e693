/** Mutants of the bookkeeping of a node, which `Replica.checkInvariants` and `Replica.checkAtRest` notice. */
import type { PlanOverrides } from '#simulator/cluster/index.js';
import type { Edit } from './edit.js';

const SMALL: PlanOverrides['fixed'] = {
  faultsMs: 2_000,
  electionTimeoutMsMin: 300,
  clients: 2,
  thinkMs: 30,
  readersPerNode: 0,
  large: false,
  snapshotEntries: 10,
  trailingEntries: 0,
};
const CALM: PlanOverrides = { nodes: 3, kinds: [], fixed: SMALL };

export const NODE_EDITS: readonly Edit[] = [
  {
    name: 'no snapshot follows an abandoned one',
    file: 'services/node/apply/snapshots.ts',
    right: 'this.#waitingSnapshot = null;\n    this.#endWriting();',
    wrong: 'this.#waitingSnapshot = null;',
    symptom: 'agree on whether a snapshot is being written',
    // It has no course, because the default seeds must keep reaching an abandoned snapshot.
  },
  {
    name: 'an answered request stays among the forwarded ones',
    file: 'services/follower/forwarding.ts',
    right: 'this.#pending.delete(id);\n    this.#replies.forwarded',
    wrong: 'this.#replies.forwarded',
    symptom: 'each open request of a node is in exactly one place',
    course: { ...CALM, fixed: { ...SMALL, directChance: 1 } },
  },
  {
    name: 'a closed request keeps its memory',
    file: 'services/replica/open-requests.ts',
    right: 'request.reservation.release();',
    wrong: '',
    symptom: 'the sum of the living reservations',
    course: CALM,
  },
  {
    name: 'a long command continues only when something else wakes the leader',
    file: 'services/leader/leader.ts',
    right: ', passwords.deadline, proposals.deadline);',
    wrong: ', passwords.deadline);',
    symptom: 'a leader wakes for the deadlines of its parts',
    course: { ...CALM, fixed: { ...SMALL, largeValueBytes: 2_000, longCommandBytes: 1_500 } },
  },
  {
    name: 'a snapshot continues only when something else wakes the node',
    file: 'services/node/replica.ts',
    right: 'this.#snapshots.deadline,',
    wrong: '',
    symptom: 'a node wakes for the deadline of each module',
    course: CALM,
  },
  {
    name: 'a leader never records the members',
    file: 'services/leader/leader.ts',
    right: '[...memberCommands, ...commands]',
    wrong: 'commands',
    symptom: 'each connected member is recorded',
    course: CALM,
  },
];
