/** Mutants of the admission of a request, its retries and its answer. */
import {
  courseOf,
  CUT_OFF,
  RESENT,
  SENT_AND_GIVEN_UP,
} from '#simulator/mutants/catalogue/courses.js';
import { withoutInnerChecks, type Edit } from './edit.js';

export const REQUEST_EDITS: readonly Edit[] = [
  {
    // A node accepts every request of its clients, until its memory is full.
    name: 'everybody-let-in',
    source: 'CWE-770, allocation of resources without limits or throttling',
    file: 'services/node/requests/request-handler.ts',
    right: 'if (!hasMemory)',
    wrong: 'if (false)',
    symptom: 'bounded load',
    // A smaller flood seldom exceeds the limit on reads.
    course: courseOf(['flood'], { faultsMs: 1_500, floodScale: 1 }),
  },
  {
    // A deposed leader answers its callers with the results of the entries that replaced theirs.
    name: 'answers-who-asked-before',
    source: 'dissertation, 6.3; etcd, "apply wait by index"',
    file: 'services/node/raft-driver.ts',
    right: "else this.#endLeader({ type: 'stepped-down', successor: leader });",
    wrong: '',
    symptom: 'acknowledged means committed',
    course: withoutInnerChecks(CUT_OFF),
  },
  {
    // A client confirms the answers to all its earlier writes, even those that it still awaits.
    name: 'everything-confirmed',
    source: 'dissertation, 6.3 (the lowest sequence number awaited)',
    file: 'library/session/write-session.ts',
    right: 'call.session === this.id ? this.#lowestAwaited : call.lowestAwaited',
    wrong: 'call.sequence',
    symptom: 'exactly once',
    course: RESENT,
  },
  {
    // A client calls a write "not done" because its last attempt failed, although an earlier one may have succeeded.
    name: 'done-and-told-undone',
    source: 'Jepsen, "indeterminate operations"; design, "Errors tell three things apart"',
    file: 'library/session/settlements.ts',
    right: "call.mayBeApplied ? 'unknown' : 'not-done'",
    wrong: "'not-done'",
    symptom: 'history',
    course: SENT_AND_GIVEN_UP,
  },
  {
    // A write that an expired session refused is sent in a new session, although the old one may have applied it.
    name: 'moved-after-expiry',
    source: 'reliability, faults ("expired session: error, never re-apply"); dissertation, 6.3',
    file: 'library/session/session.ts',
    right: 'Outcome.refused && !call.mayBeApplied',
    wrong: 'Outcome.refused',
    symptom: 'history',
    course: courseOf(['partition', 'crash-proxy', 'break-streams'], {
      sessionTimeoutMs: 500,
      callTimeoutMs: 10_000,
      diskMsMean: 20,
      callersPerClient: 4,
      thinkMs: 30,
    }),
  },
];
