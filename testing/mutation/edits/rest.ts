/** Mutants that only the last phases of a run notice: something stays, or a duty is not done again. */
import type { PlanOverrides } from '#simulator/cluster/index.js';
import type { Edit } from './edit.js';

const SMALL: PlanOverrides['fixed'] = {
  faultsMs: 1_500,
  electionTimeoutMsMin: 300,
  clients: 2,
  thinkMs: 100,
  readersPerNode: 0,
  leaseHolders: 0,
  watchers: 0,
  large: false,
  capacity: 0,
  historyRevisions: 10,
  snapshotEntries: 10,
  sessionTimeoutMs: 2_000,
  hasEpochs: true,
};
const CALM: PlanOverrides = { nodes: 3, kinds: [], fixed: SMALL };

export const REST_EDITS: readonly Edit[] = [
  {
    name: 'a leader proposes only one snapshot',
    file: 'services/leader/snapshot-schedule.ts',
    right: ' && growth.markerIndex <= previousMarker',
    wrong: '',
    symptom: 'each node writes another snapshot',
    course: CALM,
  },
  {
    name: 'a leader compacts only once',
    file: 'services/leader/compaction-schedule.ts',
    right: 'if (target <= Math.max(this.#proposedRevision, compactedRevision)) return null;',
    wrong: 'if (target <= compactedRevision || this.#proposedRevision > 0) return null;',
    symptom: 'the history is compacted',
    course: CALM,
  },
  {
    name: 'a leader waits for ever for its last expiry of keys',
    file: 'services/leader/key-expiry.ts',
    right: 'if (this.#hasProposed) this.#proposedUpToIndex = lastIndex;',
    wrong: 'this.#proposedUpToIndex = lastIndex + 1;',
    symptom: 'a key expires',
    course: CALM,
  },
  {
    name: 'the session of a vanished client stays',
    file: 'services/leader/expiry.ts',
    right: 'lastActivity: view.lastActivity }',
    wrong: 'lastActivity: view.lastActivity - 1 }',
    symptom: 'only proxies keep a session',
    course: CALM,
  },
  {
    name: 'a proxy keeps a watch that its client has ended',
    file: 'services/proxy/requests/dispatcher.ts',
    right: 'this.#cancel(client, id, now);',
    wrong: 'continue;',
    symptom: 'the nodes serve only the living watches',
    course: { ...CALM, fixed: { ...SMALL, watchers: 2 } },
  },
  {
    name: 'a session never closes',
    file: 'library/session/session.ts',
    right: "if (this.#phase.kind === 'open') this.#phase = { kind: 'draining' };",
    wrong: '',
    symptom: 'a session that was closed ends',
    course: CALM,
  },
  {
    name: 'a proxy never trusts a stalled node again',
    file: 'services/proxy/health.ts',
    right: 'else this.hasStalledReads = false;',
    wrong: '',
    symptom: 'counts as healthy again',
    course: { nodes: 3, kinds: ['freeze-node'], fixed: SMALL },
  },
];
