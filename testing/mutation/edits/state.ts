/** Mutants of the replicated state and its snapshots. */
import { courseOf, RESTARTS } from '#simulator/mutants/catalogue/courses.js';
import { withoutInnerChecks, type Edit } from './edit.js';

export const STATE_EDITS: readonly Edit[] = [
  {
    // A state that is restored from a snapshot has lost its sessions and their answers.
    name: 'sessions-not-in-snapshot',
    source: 'reliability 15 bugs, no. 10; dissertation, 6.3',
    file: 'core/kv/store.ts',
    right: 'restorer.takeState()',
    wrong: '{ ...restorer.takeState(), sessions: new SessionTable() }',
    symptom: 'equal state',
    course: withoutInnerChecks(RESTARTS),
  },
  {
    // The applied index that comes with a snapshot is one more than its data.
    name: 'applied-index-ahead-of-data',
    source: 'reliability 15 bugs, no. 11; etcd 3.5 post-mortem',
    file: 'core/kv/store.ts',
    right: 'restorer.takeState(), appliedIndex',
    wrong: 'restorer.takeState(), appliedIndex + 1',
    symptom: 'equal state',
    course: withoutInnerChecks(RESTARTS),
  },
  {
    // The record of a removed member stays, so the node can never return with an empty disk.
    name: 'removed-not-forgotten',
    source: 'docs/operate.md#change-the-members',
    file: 'core/kv/store.ts',
    right: 'state.members.delete(node);',
    wrong: 'continue;',
    symptom: 'NotConverged',
    course: courseOf(['new-disk'], { thinkMs: 500, electionTimeoutMsMin: 1_000 }),
  },
  {
    // An operation on many keys is done in one event, and the node handles no messages meanwhile.
    name: 'all-keys-in-one-event',
    source: 'etcd, "apply request took too long"',
    file: 'core/kv/store.ts',
    right: 'beginSlice(phase.sliceUnits)',
    wrong: 'beginSlice(Infinity)',
    symptom: 'bounded work',
    course: courseOf([], { large: true, sliceUnits: 10, faultsMs: 1_500 }),
  },
  {
    name: 'a node restores a received snapshot in one event',
    file: 'services/node/recovery.ts',
    right: 'unitsPerSlice(config)',
    wrong: 'Infinity',
    symptom: 'to put a received state together',
    course: courseOf(['crash-node'], {
      large: true,
      sliceUnits: 10,
      snapshotEntries: 10,
      trailingEntries: 0,
      faultsMs: 2_000,
    }),
  },
];
