/** Mutants that end a lease before the time that its client was promised. */
import { LATE_KEEP_ALIVES, LEASES, WRONG_CLOCKS } from '#simulator/mutants/catalogue/courses.js';
import type { Edit } from './edit.js';

export const LEASE_EDITS: readonly Edit[] = [
  {
    // A lease ends at a date, so a leader whose wall clock is ahead ends it early.
    name: 'lease-by-wall-clock',
    source: 'Kleppmann, "How to do distributed locking"',
    file: 'services/leader/duties.ts',
    right: 'this.leases.poll(expiring, now)',
    wrong:
      'this.leases.poll(expiring, view.wallClockMs - (this.offsetMs ??= view.wallClockMs - now))',
    symptom: 'before the time that its client was promised',
    course: WRONG_CLOCKS,
  },
  {
    // A new leader counts the time from before its election, when it knew of no keep-alive.
    name: 'old-lease-deadlines',
    source: 'etcd, "lessor: extend leases on promote"',
    file: 'services/leader/duties.ts',
    right: 'this.leases.poll(expiring, now)',
    wrong: 'this.leases.poll(expiring, now === (this.firstPollAt ??= now) ? 0 : now)',
    symptom: 'before the time that its client was promised',
    course: LEASES,
  },
  {
    // A keep-alive is answered although the end of its lease is already in the log.
    name: 'late-keep-alive-ignored',
    source: 'etcd, lessor.Renew waits for a revoke in progress',
    file: 'services/leader/duties.ts',
    right: 'if (leases.isEnding(lease)) return false;',
    wrong: '',
    symptom: 'before the time that its client was promised',
    course: LATE_KEEP_ALIVES,
  },
];
